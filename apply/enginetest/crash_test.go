package enginetest

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	applytest.Main(m, func(_ *applytest.TempHost, act string) *scrolls.Scroll { return crashScroll(act) })
}

// crashTree is a host with one of everything that golem gives back.
func crashTree(root string) error {
	old := time.Unix(1_000_000_000, 123456789)
	files := map[string]string{
		"/etc/motd": "found, without a newline", "/etc/hosts": "127.0.0.1 localhost\n", "/etc/twin": "two names\n",
		"/etc/aside": "a link takes its place\n", "/etc/base": "base\r\n", "/etc/drift": "found drift\n",
	}
	err := errors.Join(os.MkdirAll(root+"/etc/conf.d", 0o755), os.MkdirAll(root+"/srv/found", 0o750))
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(root+name, []byte(text), 0o640))
	}
	err = errors.Join(err, os.Link(root+"/etc/twin", root+"/etc/twin.other"), os.Symlink("hosts", root+"/etc/alias"),
		unix.Setxattr(root+"/etc/motd", "user.law", []byte("kept"), 0))
	noDump(root + "/etc/motd")
	for name := range files {
		err = errors.Join(err, os.Chtimes(root+name, old, old))
	}
	return err
}

// noDump gives a file an inode flag, where the file system has them: the fingerprint
// tells whether it comes back.
func noDump(name string) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, 0x40)
		unix.Close(fd)
	}
}

// crashScroll is what an act of the story declares: "one", then "two", then "none".
func crashScroll(act string) *scrolls.Scroll {
	file := func(path, content string, more ...string) *scrolls.Glyph {
		attrs := scrolls.Attrs{"path": path, "content": content}
		for i := 0; i+1 < len(more); i += 2 {
			attrs[more[i]] = more[i+1]
		}
		return applytest.Glyph("file", attrs)
	}
	line := func(path, text string) *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": path, "line": text})
	}
	edit := func(kind, path string, more ...any) *scrolls.Glyph {
		attrs := scrolls.Attrs{"path": path, "validate": []any{"test", "-s", "%s"}}
		for i := 0; i+1 < len(more); i += 2 {
			attrs[more[i].(string)] = more[i+1]
		}
		return applytest.Glyph(kind, attrs)
	}
	link := func(path, target string) *scrolls.Glyph {
		return applytest.Glyph("link", scrolls.Attrs{"path": path, "target": target})
	}
	dir := func(path, mode string) *scrolls.Glyph {
		return applytest.Glyph("directory", scrolls.Attrs{"path": path, "mode": mode})
	}
	s := &scrolls.Scroll{Name: "crash", Dir: "/crash", Policies: map[string]scrolls.Policy{}}
	leaf := func(name string, glyphs ...*scrolls.Glyph) {
		for _, g := range glyphs {
			g.Leaf = name
		}
		s.Leaves = append(s.Leaves, &scrolls.Leaf{Path: name, Policy: scrolls.BuiltinPolicy, Glyphs: glyphs})
	}
	switch act {
	case "one":
		leaf("files", file("/etc/motd", "one\n", "mode", "0600"), file("/new/made/deep", "deep\n"), file("/etc/twin", "both names\n"), file("/etc/drift", "declared\n"))
		leaf("links", link("/etc/aside", "motd"), file("/etc/alias", "a file for a link\n"), dir("/srv/own", "0711"), dir("/srv/found", "0700"), file("/srv/own/inside", "x"))
		leaf("lines", line("/etc/hosts", "10.0.0.5 db"), line("/etc/hosts", "10.0.0.6 cache"), file("/etc/base", "new base\n"), line("/etc/base", "on top"), line("/etc/made", "only line"),
			edit("line", "/etc/hosts", "match", "localhost$", "line", "127.0.0.1 here localhost"), edit("region", "/etc/hosts", "name", "web", "content", "one\n", "before", "^10"),
			edit("line", "/etc/base", "ensure", "absent", "match", "^new"))
	case "two":
		leaf("files", file("/etc/motd", "two, longer than one\n"), link("/new/made/deep", "/etc/motd"), file("/etc/twin", "again\n"), file("/etc/drift", "declared\n"))
		leaf("lines", line("/etc/hosts", "10.0.0.7 web"), line("/etc/hosts", "10.0.0.6 cache"), line("/etc/base", "on top"), line("/etc/base", "and more"),
			edit("region", "/etc/hosts", "name", "web", "content", "two\nmore\n", "before", "^10"), edit("line", "/etc/base", "ensure", "absent", "line", "base"))
	case "none":
		return nil
	}
	return s
}

// acts are the story: what is applied before, and what is interrupted.
var acts = []struct {
	name   string
	before []string
	act    string
}{
	{"FreshApply", nil, "one"},
	{"ReplaceRepairRemove", []string{"one"}, "two"},
	{"Destroy", []string{"one", "two"}, "none"},
}

// stage makes a host that stands right before an act.
func stage(t applytest.Tester, before []string) (h *applytest.TempHost, found map[string]string) {
	h = applytest.NewTempHost(t)
	if err := crashTree(h.RootDir); err != nil {
		t.Fatal(err)
	}
	found = h.Fingerprint(t, true)
	for _, act := range before {
		report, err := h.Apply(crashScroll(act), "crash")
		if err != nil || report.Partial() {
			t.Fatalf("stage %s: %v %+v", act, err, applytest.Failures(report))
		}
		if act == "one" { // a stranger's edit, for a repair
			if err := os.WriteFile(h.RootDir+"/etc/drift", []byte(applytest.StrangersEdit), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	return h, found
}

// mustSettle fails unless the act, run again, comes to its end, and destroy then gives
// the host back.
func mustSettle(h *applytest.TempHost, t applytest.Tester, act string, want, found map[string]string) {
	report, err := h.Apply(crashScroll(act), "crash")
	if err != nil || report.Partial() {
		t.Fatalf("the next run does not settle: %v %+v", err, applytest.Failures(report))
	}
	if diff := applytest.Compare(want, h.Fingerprint(t, false)); diff != "" {
		t.Fatalf("the next run leaves another host:\n%s", diff)
	}
	if report, err = h.Apply(crashScroll(act), "crash"); err != nil || !report.Plan.Empty() {
		t.Fatalf("the run after that finds something to do: %v", err)
	}
	h.NoTemps(t)
	if report, err = h.Apply(nil, "crash"); err != nil || report.Partial() {
		t.Fatalf("destroy: %v %+v", err, applytest.Failures(report))
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("destroy does not give the host back:\n%s", diff)
	}
	h.NoTemps(t)
	h.CheckJournal(t)
	if act != "one" && !slices.Contains(h.Backups(t), applytest.StrangersEdit) {
		t.Fatalf("%q is neither on the host nor kept", applytest.StrangersEdit)
	}
}

// settledHost is the host after an act that nothing disturbed, times aside, and how many
// changes that took.
func settledHost(t applytest.Tester, before []string, act string) (want map[string]string, calls int) {
	h, _ := stage(t, before)
	defer h.Remove()
	calls = h.CallsOf(t, crashScroll(act), nil)
	return h.Fingerprint(t, false), calls
}

// TestCrashAtEveryCall kills golem at every single change to the host or the journal:
// the next run settles, and destroy gives back the fingerprint.
func TestCrashAtEveryCall(t *testing.T) {
	t.Parallel()
	for _, a := range acts {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, calls := settledHost(t, a.before, a.act)
			if calls < 19 {
				t.Fatalf("only %d changes were counted", calls)
			}
			for _, n := range applytest.SomeOf(t, calls, 20) {
				h, found := stage(t, a.before)
				h.MustDie(t, a.act, n)
				mustSettle(h, t, a.act, want, found)
				h.Remove()
			}
		})
	}
}

// TestCrashInRecovery kills the run that recovers a killed run, too: where the most is to be
// taken back, and elsewhere.
func TestCrashInRecovery(t *testing.T) {
	t.Parallel()
	for _, a := range acts {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, calls := settledHost(t, a.before, a.act)
			most := heaviest(t, a.before, a.act)
			if again := crashTwice(t, a.before, a.act, most, 34, want); again < 20 {
				t.Fatalf("killed at %d, the recovery could be killed at %d of its calls only", most, again)
			}
			for _, n := range applytest.SomeOf(t, calls, 100) {
				crashTwice(t, a.before, a.act, n, applytest.HowMuch(60, 1), want) // the first kill is sharded, so the second is not
			}
		})
	}
}

// crashTwice kills an act at its n-th change, and the run after that at one of every so many
// of its changes. It returns how many of them there are.
func crashTwice(t *testing.T, before []string, act string, n, every int, want map[string]string) int {
	h, _ := stage(t, before)
	h.MustDie(t, act, n)
	calls := h.CallsOf(t, crashScroll(act), nil)
	h.Remove()
	for _, m := range applytest.SomeOf(t, calls, every) {
		h, found := stage(t, before)
		h.MustDie(t, act, n)
		h.MustDie(t, act, m)
		mustSettle(h, t, act, want, found)
		h.Remove()
	}
	return calls
}

// heaviest is the change of an act at which the most of the host is in flight: the
// last one before the journal is written to again.
func heaviest(t *testing.T, before []string, act string) int {
	h, _ := stage(t, before)
	defer h.Remove()
	calls, length, longest, at := 0, 0, 0, 0
	_, err := h.ApplyWith(crashScroll(act), "crash", func(op, _ string) error {
		calls++
		if length++; strings.HasPrefix(op, "journal") {
			length = 0
		}
		if length > longest {
			longest, at = length, calls
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return at
}
