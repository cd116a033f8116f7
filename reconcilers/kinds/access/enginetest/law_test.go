package enginetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	applytest.Main(m, func(_ *applytest.TempHost, act string) *scrolls.Scroll { return grantStory(act) })
}

// access is a grant to a user by number.
func access(path, who, perms string, attrs ...any) *scrolls.Glyph {
	what, id, _ := strings.Cut(who, ":")
	a := scrolls.Attrs{"path": path, what: id, "perms": perms}
	for i := 0; i+1 < len(attrs); i += 2 {
		a[attrs[i].(string)] = attrs[i+1]
	}
	return applytest.Glyph("access", a)
}

// drawGrants draws a scroll of grants on /d, what is in it and what golem declares there, in
// any order and in two leaves.
func drawGrants(t *rapid.T) *scrolls.Scroll {
	leaves := []*scrolls.Leaf{applytest.LeafOf("one"), applytest.LeafOf("two")}
	var all []*scrolls.Glyph
	maybe := func(name string, g func() *scrolls.Glyph) {
		if rapid.Bool().Draw(t, name) {
			all = append(all, g())
		}
	}
	mode := func(name string, a scrolls.Attrs) scrolls.Attrs {
		if digits := rapid.SampledFrom([]string{"", "0700", "0640", "0775"}).Draw(t, name+" mode"); digits != "" {
			a["mode"] = digits
		}
		return a
	}
	perms := rapid.SampledFrom([]string{"r", "rx", "rwx", "w"})
	maybe("directory", func() *scrolls.Glyph { return applytest.Glyph("directory", mode("d", scrolls.Attrs{"path": "/d"})) })
	maybe("file", func() *scrolls.Glyph {
		return applytest.Glyph("file", mode("it", scrolls.Attrs{"path": "/d/it", "content": rapid.SampledFrom([]string{"it", "x", "y"}).Draw(t, "content")}))
	})
	maybe("line", func() *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": "/d/in/deep", "line": "more"})
	})
	for _, who := range []string{"user:1001", "user:1002", "group:1001"} {
		maybe(who+" on /d", func() *scrolls.Glyph {
			return access("/d", who, perms.Draw(t, "perms"), "default", rapid.Bool().Draw(t, "default"), "recursive", rapid.Bool().Draw(t, "recursive"))
		})
		maybe(who+" on /d/it", func() *scrolls.Glyph { return access("/d/it", who, perms.Draw(t, "perms")) })
	}
	all = slices.DeleteFunc(all, func(g *scrolls.Glyph) bool { // two grants must not be about one path
		return g.Kind == "access" && g.Attrs["path"] == "/d/it" && slices.ContainsFunc(all, func(o *scrolls.Glyph) bool {
			return o.Kind == "access" && o.Attrs["recursive"] == true && o.Attrs["user"] == g.Attrs["user"] && o.Attrs["group"] == g.Attrs["group"]
		})
	})
	if len(all) > 0 {
		all = rapid.Permutation(all).Draw(t, "order")
	}
	for _, g := range all {
		leaf := leaves[rapid.IntRange(0, 1).Draw(t, "leaf of "+string(g.Key))]
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	return applytest.ScrollOf(slices.DeleteFunc(leaves, func(l *scrolls.Leaf) bool { return len(l.Glyphs) == 0 })...)
}

// listOf is an ACL as its attribute has it: entries of tag, permissions and id.
func listOf(entries ...[3]uint32) []byte {
	data := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range entries {
		data = binary.LittleEndian.AppendUint16(data, uint16(e[0]))
		data = binary.LittleEndian.AppendUint16(data, uint16(e[1]))
		data = binary.LittleEndian.AppendUint32(data, e[2])
	}
	return data
}

const noOne = ^uint32(0)

// drawLists draws a found list, of the file system's own making, or with entries and any mask.
func drawLists(t *rapid.T) []byte {
	perm := rapid.Uint32Range(0, 7)
	list := [][3]uint32{{1, perm.Draw(t, "user"), noOne}}
	for _, id := range []uint32{1001, 1003} {
		if rapid.Bool().Draw(t, fmt.Sprint("entry of ", id)) {
			list = append(list, [3]uint32{2, perm.Draw(t, "perm"), id})
		}
	}
	group := perm.Draw(t, "group")
	list = append(list, [3]uint32{4, group, noOne})
	if len(list) > 2 {
		mask := group
		for _, e := range list[1:] {
			mask |= e[1]
		}
		if rapid.Bool().Draw(t, "odd mask") {
			mask = perm.Draw(t, "mask")
		}
		list = append(list, [3]uint32{16, mask, noOne})
	}
	return listOf(append(list, [3]uint32{32, rapid.SampledFrom([]uint32{0, 4, 5}).Draw(t, "other"), noOne})...)
}

// grantHost is a host with a tree whose lists are these.
func grantHost(t applytest.Tester, lists map[string][]byte) *applytest.TempHost {
	h := applytest.NewTempHost(t)
	err := errors.Join(os.MkdirAll(h.RootDir+"/d/in", 0o755), os.WriteFile(h.RootDir+"/d/it", []byte("it"), 0o644), os.WriteFile(h.RootDir+"/d/in/deep", []byte("deep\n"), 0o644))
	for _, path := range []string{"/d/in", "/d/it", "/d"} {
		if data := lists[path]; data != nil {
			err = errors.Join(err, unix.Setxattr(h.RootDir+path, "system.posix_acl_access", data, 0))
		}
	}
	if data := lists["default"]; data != nil {
		err = errors.Join(err, unix.Setxattr(h.RootDir+"/d", "system.posix_acl_default", data, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func drawGrantHost(t *rapid.T) map[string][]byte {
	lists := map[string][]byte{}
	for _, path := range []string{"/d", "/d/it", "/d/in"} {
		lists[path] = drawLists(t)
	}
	if rapid.Bool().Draw(t, "default") {
		lists["default"] = drawLists(t)
	}
	return lists
}

// lackingGrants lists a scroll's grants that the ACL of their path lacks. It reads the attribute by itself.
func lackingGrants(h *applytest.TempHost, t *rapid.T, s *scrolls.Scroll) (lacking []scrolls.Key) {
	for _, g := range s.Glyphs() {
		if g.Kind != "access" {
			continue
		}
		attribute, tag, id := "system.posix_acl_access", uint32(2), g.Attrs["user"]
		if g.Attrs["default"] == true {
			attribute = "system.posix_acl_default"
		}
		if id == nil {
			tag, id = 8, g.Attrs["group"]
		}
		list := make([]byte, 1024)
		n, err := unix.Getxattr(h.RootDir+g.Attrs["path"].(string), attribute, list)
		if err != nil && !errors.Is(err, unix.ENODATA) {
			t.Fatal(err)
		}
		number := map[any]uint32{"1001": 1001, "1002": 1002}[id]
		perm := map[any]uint32{"r": 4, "rx": 5, "rwx": 7, "w": 2}[g.Attrs["perms"]]
		if entry := listOf([3]uint32{tag, perm, number})[4:]; !bytes.Contains(list[:max(n, 0)], entry) {
			lacking = append(lacking, g.Key)
		}
	}
	return lacking
}

// grantsOn applies a scroll, whose grants must then be there, and once more, which has to find nothing to do.
func grantsOn(h *applytest.TempHost, t *rapid.T, s *scrolls.Scroll) {
	if s != nil && len(s.Leaves) == 0 {
		s = nil
	}
	t.Logf("apply %s", applytest.Describe(s))
	h.MustApply(t, s)
	if s != nil && len(lackingGrants(h, t, s)) > 0 {
		t.Fatalf("the host lacks %q", lackingGrants(h, t, s))
	}
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Fatalf("a second run finds something to do:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestLawGrantsAreUndoneExactly(t *testing.T) {
	steady.NeedRoot(t, "enter a directory of any mode")
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := grantHost(t, drawGrantHost(t))
		defer h.Remove()
		found := h.Fingerprint(t, true)
		for range rapid.IntRange(1, 4).Draw(t, "runs") {
			grantsOn(h, t, drawGrants(t))
		}
		grantsOn(h, t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy does not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

func TestLawACLsAreTheSameWhateverScrollsWereAppliedBefore(t *testing.T) {
	steady.NeedRoot(t, "enter a directory of any mode")
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		lists := drawGrantHost(t)
		a, b := grantHost(t, lists), grantHost(t, lists)
		defer a.Remove()
		defer b.Remove()
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			grantsOn(a, t, drawGrants(t))
		}
		last := drawGrants(t)
		grantsOn(a, t, last)
		grantsOn(b, t, last)
		if diff := applytest.Compare(b.Fingerprint(t, false), a.Fingerprint(t, false)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// Somebody changes modes and lists between the runs: what is declared is repaired, and the
// rest comes to its end.
func TestLawGrantsAreRepairedAfterManualChanges(t *testing.T) {
	steady.NeedRoot(t, "enter a directory of any mode")
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ losesAGrant bool }) {
		h := grantHost(t, drawGrantHost(t))
		defer h.Remove()
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			s := drawGrants(t)
			grantsOn(h, t, s)
			for range rapid.IntRange(0, 3).Draw(t, "acts") {
				path := h.RootDir + rapid.SampledFrom([]string{"/d", "/d/it", "/d/in"}).Draw(t, "path")
				var err error
				switch rapid.SampledFrom([]string{"chmod", "list", "none", "new"}).Draw(t, "act") {
				case "chmod":
					err = os.Chmod(path, os.FileMode(rapid.SampledFrom([]int{0o700, 0o750, 0o775, 0o640}).Draw(t, "to")))
				case "list":
					err = unix.Setxattr(path, "system.posix_acl_access", drawLists(t), 0)
				case "none":
					if err = unix.Removexattr(path, "system.posix_acl_access"); errors.Is(err, unix.ENODATA) {
						err = nil
					}
				default:
					err = os.WriteFile(h.RootDir+"/d/in/new", nil, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			met.losesAGrant = met.losesAGrant || len(lackingGrants(h, t, s)) > 0
			grantsOn(h, t, s)
		}
		grantsOn(h, t, nil)
		h.CheckJournal(t)
	})
}

// A file with a mode and a grant whose whole list somebody took away comes to rest.
func TestADeletedACLIsRepairedInOneApply(t *testing.T) {
	h := grantHost(t, map[string][]byte{"/d/it": listOf([3]uint32{1, 6, noOne}, [3]uint32{2, 0, 1003}, [3]uint32{4, 1, noOne}, [3]uint32{16, 1, noOne}, [3]uint32{32, 0, noOne})})
	defer h.Remove()
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("file", scrolls.Attrs{"path": "/d/it", "content": "it", "mode": "0700"}), access("/d/it", "user:1001", "rx")))
	h.MustApply(t, s)
	if err := unix.Removexattr(h.RootDir+"/d/it", "system.posix_acl_access"); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, s)
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Fatalf("it does not come to rest:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestAnInheritedACLEntryStaysEffectiveWhenAWiderEntryIsRemoved(t *testing.T) {
	h := grantHost(t, nil)
	defer h.Remove()
	narrow := func() *scrolls.Glyph { return access("/d", "group:1001", "w", "default", true, "recursive", true) }
	both := applytest.ScrollOf(applytest.LeafOf("one", access("/d", "user:1002", "rwx", "recursive", true), narrow()))
	h.MustApply(t, both)
	if err := os.WriteFile(h.RootDir+"/d/in/new", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, both)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", narrow())))
	if r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", narrow()))); !r.Plan.Empty() {
		t.Fatalf("it does not come to rest:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestRemovingAnACLEntryIsRolledBackIfWritingTheDefaultACLFails(t *testing.T) {
	h := grantHost(t, nil)
	defer h.Remove()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", access("/d", "user:1001", "rwx", "default", true))))
	was := h.Fingerprint(t, false)
	r, err := h.ApplyWith(nil, "run", func(op, _ string) error {
		if op == "default acl" {
			return unix.ENOSPC
		}
		return nil
	})
	if diff := applytest.Compare(was, h.Fingerprint(t, false)); err != nil || !r.Partial() || diff != "" {
		t.Fatalf("%v %+v\n%s", err, applytest.Failures(r), diff)
	}
}

// grantStory is what an act of the story declares: "access one", "access two", else nothing.
func grantStory(act string) *scrolls.Scroll {
	switch act {
	case "access one":
		return applytest.ScrollOf(
			applytest.LeafOf("one", access("/d", "user:1001", "rx", "default", true, "recursive", true), applytest.Glyph("file", scrolls.Attrs{"path": "/d/it", "content": "one", "mode": "0600"})),
			applytest.LeafOf("two", access("/d/it", "group:1002", "rw"), access("/d/in", "user:1003", "rwx", "default", true)))
	case "access two":
		return applytest.ScrollOf(
			applytest.LeafOf("one", access("/d", "user:1001", "r"), applytest.Glyph("directory", scrolls.Attrs{"path": "/d", "mode": "0750"})),
			applytest.LeafOf("two", access("/d/it", "group:1002", "r"), applytest.Glyph("line", scrolls.Attrs{"path": "/d/it", "line": "two"})))
	}
	return nil
}

var grantActs = []struct {
	name   string
	before []string
	act    string
	least  int
}{
	{"FreshApply", nil, "access one", 14},
	{"ReplaceAndRemove", []string{"access one"}, "access two", 14},
	{"Destroy", []string{"access one", "access two"}, "access none", 10},
}

func stageGrants(t *testing.T, before []string) (h *applytest.TempHost, found map[string]string) {
	h = grantHost(t, map[string][]byte{
		"/d":      listOf([3]uint32{1, 7, noOne}, [3]uint32{2, 6, 1001}, [3]uint32{4, 5, noOne}, [3]uint32{16, 4, noOne}, [3]uint32{32, 0, noOne}),
		"/d/in":   listOf([3]uint32{1, 7, noOne}, [3]uint32{4, 1, noOne}, [3]uint32{32, 0, noOne}),
		"default": listOf([3]uint32{1, 7, noOne}, [3]uint32{4, 0, noOne}, [3]uint32{32, 0, noOne}),
	})
	found = h.Fingerprint(t, true)
	for _, act := range before {
		if r, err := h.Apply(grantStory(act), "crash"); err != nil || r.Partial() {
			t.Fatalf("%s: %v %+v", act, err, applytest.Failures(r))
		}
	}
	return h, found
}

func settlesGrants(h *applytest.TempHost, t *testing.T, when, act string, want, found map[string]string) {
	t.Helper()
	r, err := h.Apply(grantStory(act), "crash")
	if err != nil || r.Partial() {
		t.Fatalf("%s, the next run does not settle: %v %+v", when, err, applytest.Failures(r))
	}
	if diff := applytest.Compare(want, h.Fingerprint(t, false)); diff != "" {
		t.Fatalf("%s, the next run leaves another host:\n%s", when, diff)
	}
	if r, err := h.Apply(nil, "crash"); err != nil || r.Partial() {
		t.Fatalf("%s, destroy: %v %+v", when, err, applytest.Failures(r))
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("%s, destroy does not give the host back:\n%s", when, diff)
	}
	h.CheckJournal(t)
}

// TestGrantsRecoverFromACrashOrFailureAtEveryCall kills golem before every single change, and lets every
// one fail: the next run settles, and destroy gives the lists back.
func TestGrantsRecoverFromACrashOrFailureAtEveryCall(t *testing.T) {
	t.Parallel()
	for _, a := range grantActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			done, _ := stageGrants(t, a.before)
			all := done.CallsOf(t, grantStory(a.act), nil)
			want := done.Fingerprint(t, false)
			done.Remove()
			if all < a.least {
				t.Fatalf("only %d changes were counted", all)
			}
			for _, n := range applytest.SomeOf(t, all, 20) {
				h, found := stageGrants(t, a.before)
				h.MustDie(t, a.act, n)
				settlesGrants(h, t, fmt.Sprintf("killed at %d", n), a.act, want, found)
				h.Remove()
				h, found = stageGrants(t, a.before)
				was, calls := h.Fingerprint(t, false), 0
				r, err := h.ApplyWith(grantStory(a.act), "crash", func(string, string) error {
					if calls++; calls == n {
						return unix.EIO
					}
					return nil
				})
				when := fmt.Sprintf("failed at %d", n)
				if err == nil && r.Outcome == "rolled_back" {
					if diff := applytest.Compare(was, h.Fingerprint(t, false)); diff != "" {
						t.Fatalf("%s, it is rolled back to another host:\n%s", when, diff)
					}
				}
				settlesGrants(h, t, when, a.act, want, found)
				h.Remove()
			}
		})
	}
}
