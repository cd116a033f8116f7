package enginetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/e2e/steady"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// The laws of keys that several leaves share. A host lives through drawn scrolls, in runs that fail, die, leave leaves out or go
// back. After each of them the leaves that settled have what they declared. At the end the host is like a twin on which one leaf has
// declared the last scroll's sum, a second plan is empty, and destroy is exact.

func TestLawLeavesShareFilesAndDirectories(t *testing.T) {
	applytest.TryLawIn(t, 12, sharedPaths().law)
}

func TestLawLeavesShareServices(t *testing.T) { applytest.TryLawIn(t, 8, sharedUnits().law) }

func TestLawLeavesSharePackages(t *testing.T) { applytest.TryLawIn(t, 4, sharedPackages().law) }

func TestLawLeavesShareUsersAndGroups(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	applytest.TryLawIn(t, 4, sharedAccounts().law)
}

// A sharedWorld is a sort of host, with the things that leaves may share on it.
type sharedWorld struct {
	things []sharedThing // a leaf declares them in this order
	// boot makes a host. look tells all that a scroll can decide of it.
	boot func(t *rapid.T, found bool) (h *applytest.TempHost, look func() map[string]string)
}

// A sharedThing is a key, with the values that a scroll may give its arguments.
type sharedThing struct {
	kind    string
	always  scrolls.Attrs    // every leaf writes these
	equal   map[string][]any // every leaf writes the same one
	some    map[string][]any // the leaves that write one agree on it
	members map[string][]any // each leaf lists some
	// hasGroup says that a leaf may add a group that only it declares to the thing's groups.
	hasGroup bool
}

var sharingLeaves = []string{"a", "b", "c", "d"}

// markerOf is a file that only one leaf declares. A run fails or dies there.
func markerOf(leaf string) string { return "/marker-" + leaf }

// draw returns a scroll of some leaves in any order, and one leaf that declares their sum.
func (w sharedWorld) draw(t *rapid.T, round int) (s, sum *scrolls.Scroll) {
	names := rapid.Permutation(sharingLeaves).Draw(t, "leaves")[:rapid.IntRange(1, 3).Draw(t, "how many")]
	own, whole := map[string][]*scrolls.Glyph{}, applytest.LeafOf("sum")
	for _, thing := range w.things {
		values, added := maps.Clone(thing.always), maps.Clone(thing.always)
		for _, choices := range []map[string][]any{thing.equal, thing.some} {
			for _, name := range slices.Sorted(maps.Keys(choices)) {
				values[name] = rapid.SampledFrom(choices[name]).Draw(t, name)
			}
		}
		declared := false
		for _, leaf := range names {
			if rapid.IntRange(0, 3).Draw(t, "declares") == 3 {
				continue
			}
			attrs := thing.drawShare(t, values)
			if thing.hasGroup && rapid.Bool().Draw(t, "own group") {
				group := scrolls.Attrs{"name": "of-" + leaf, "gid": json.Number(fmt.Sprint(710 + slices.Index(sharingLeaves, leaf)))}
				own[leaf], whole.Glyphs = append(own[leaf], applytest.Glyph("group", group)), append(whole.Glyphs, applytest.Glyph("group", group))
				attrs["groups"] = port.AnyList(append(port.Strings(attrs, "groups"), "of-"+leaf))
			}
			own[leaf], declared = append(own[leaf], applytest.Glyph(thing.kind, attrs)), true
			for name, value := range attrs {
				if list, isList := value.([]any); isList && added[name] != nil {
					value = append(slices.Clone(added[name].([]any)), slices.DeleteFunc(slices.Clone(list), func(m any) bool { return slices.Contains(added[name].([]any), m) })...)
				}
				added[name] = value
			}
		}
		if declared {
			whole.Glyphs = append(whole.Glyphs, applytest.Glyph(thing.kind, added))
		}
	}
	s = applytest.ScrollOf()
	for _, name := range names {
		at := len(own[name]) * rapid.IntRange(0, 1).Draw(t, "marker first")
		text := fmt.Sprintln(round)
		leaf := applytest.LeafOf(name, slices.Insert(own[name], len(own[name])-at, applytest.FileGlyph(markerOf(name), text))...)
		leaf.Policy.Retry.MaxAttempts = 1
		leaf.Policy.OnExhaust = rapid.SampledFrom([]string{"rollback", "rollback", "keep"}).Draw(t, "on_exhaust")
		s.Leaves, whole.Glyphs = append(s.Leaves, leaf), append(whole.Glyphs, applytest.FileGlyph(markerOf(name), text))
	}
	return s, applytest.ScrollOf(applytest.LeafOf("sum", whole.Glyphs...))
}

// drawShare returns what one leaf writes of a thing.
func (thing sharedThing) drawShare(t *rapid.T, values scrolls.Attrs) scrolls.Attrs {
	attrs := maps.Clone(values)
	for _, name := range slices.Sorted(maps.Keys(thing.some)) {
		if !rapid.Bool().Draw(t, "writes "+name) {
			delete(attrs, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(thing.members)) {
		if n := rapid.IntRange(0, 2).Draw(t, "members"); n > 0 {
			attrs[name] = rapid.Permutation(thing.members[name]).Draw(t, name)[:n]
		}
	}
	return attrs
}

// laterLeafAdds reports whether a leaf sets an argument of a shared key that the key's first leaf lacks. It ignores lists and
// false, which may leave no trace on the host.
func laterLeafAdds(s *scrolls.Scroll) bool {
	first := map[scrolls.Key]scrolls.Attrs{}
	for _, g := range s.Glyphs() {
		if first[g.Key] == nil {
			first[g.Key] = g.Attrs
		}
		for name, value := range g.Attrs {
			if _, isList := value.([]any); !isList && value != false && first[g.Key][name] == nil {
				return true
			}
		}
	}
	return false
}

func (w sharedWorld) law(t *rapid.T, met *struct{ laterLeafAdds bool }) {
	found := rapid.Bool().Draw(t, "found")
	h, look := w.boot(t, found)
	before := look()
	for round := range rapid.IntRange(1, 4).Draw(t, "runs") {
		s, _ := w.draw(t, round)
		if round > 0 && rapid.IntRange(0, 5).Draw(t, "destroy") == 5 {
			s = nil
		}
		disturbSharing(t, h, s)
	}
	s, sum := w.draw(t, -1)
	met.laterLeafAdds = !found && laterLeafAdds(s) // a found host may have the argument's value already
	t.Logf("at last: %s", applytest.Describe(s))
	t.Log(applytest.Changes(h.MustApply(t, s)))
	twin, lookAtTwin := w.boot(t, found)
	twin.MustApply(t, sum)
	if diff := applytest.Compare(lookAtTwin(), look()); diff != "" {
		t.Fatalf("the host is not as if one leaf had declared the sum:\n%s", diff)
	}
	if p, _, err := h.Planned(s, "run"); err != nil || !p.Empty() || len(p.Updates) > 0 || p.Reordered() != nil {
		t.Fatalf("a second plan is not empty: %v\n%s", err, applytest.PlanText(t, p))
	} else if n := p.Summary().Unchanged; n != len(sum.Glyphs()) {
		t.Fatalf("a second plan counts %d glyphs of %d", n, len(sum.Glyphs()))
	}
	for _, a := range h.Snapshot(t).Applied {
		var want []string
		for _, g := range s.Glyphs() {
			if g.Key == a.Key {
				want = append(want, g.Leaf)
			}
		}
		if !slices.Equal(a.Leaves(), want) || a.Leaf != want[0] {
			t.Fatalf("%s is in force in %s of %v, want %v", a.Key, a.Leaf, a.Leaves(), want)
		}
	}
	t.Log(applytest.Changes(h.MustApply(t, nil)))
	if diff := applytest.Compare(before, look()); diff != "" {
		t.Fatalf("destroy is not exact:\n%s", diff)
	}
	h.InForce(t, nil, "run")
	h.CheckJournal(t)
}

// disturbSharing applies a scroll while something happens to one leaf, and looks at what the others have then.
func disturbSharing(t *rapid.T, h *applytest.TempHost, s *scrolls.Scroll) {
	what := rapid.SampledFrom([]string{"nothing", "fails", "fails", "is killed", "is excluded", "is the target", "goes back"}).Draw(t, "what")
	victim := rapid.SampledFrom(sharingLeaves).Draw(t, "victim")
	isKnown := slices.ContainsFunc(h.Snapshot(t).Applied, func(a state.Applied) bool { return a.Leaf == victim })
	if s != nil && !isKnown && !slices.ContainsFunc(s.Leaves, func(l *scrolls.Leaf) bool { return l.Path == victim }) {
		victim, isKnown = s.Leaves[0].Path, true
	} else if s != nil {
		isKnown = true
	}
	t.Logf("%s %s: %s", victim, what, applytest.Describe(s))
	o, settled := apply.Options{Scroll: s, Lineage: "run"}, map[string]bool{}
	o.Tell = func(e apply.Event) {
		if e.Type == "leaf_ended" {
			settled[e.Leaf] = e.Outcome == apply.Settled
		}
	}
	switch {
	case what == "is excluded" && isKnown:
		o.Choice = plan.MakeChoice(nil, []string{victim})
	case what == "is the target" && isKnown:
		o.Choice = plan.MakeChoice([]string{victim}, nil)
	case what == "goes back" && h.Revision(t, "run") > 0:
		o.Scroll, o.Back = nil, &revisions.Back{To: rapid.IntRange(1, h.Revision(t, "run")).Draw(t, "to")}
		o.Loaded = func(loaded *scrolls.Scroll) { s = loaded }
	}
	struck := false
	report, err := applyOrDie(h, o, func(_, path string) error {
		if struck || path != markerOf(victim) || (what != "fails" && what != "is killed") {
			return nil
		}
		if struck = true; what == "is killed" {
			panic(applytest.Death{At: path})
		}
		return syscall.EIO
	})
	if err != nil && !errors.Is(err, syscall.EIO) && !strings.Contains(err.Error(), "they leave out everything") {
		t.Fatal(err)
	}
	if report != nil && report.Plan != nil {
		t.Log(applytest.Changes(report), applytest.OutcomesOf(report))
		for _, l := range report.Leaves {
			if l.Outcome != apply.Settled && (l.Leaf != victim || !struck) {
				t.Fatalf("%s is %s, though only %s %s: %+v", l.Leaf, l.Outcome, victim, what, applytest.Failures(report))
			}
			settled[l.Leaf] = l.Outcome == apply.Settled && report.Plan.Whole(l.Leaf)
		}
	}
	if report == nil { // the next run recovers first
		if _, err := applyOrDie(h, apply.Options{Lineage: "nothing"}, nil); err != nil {
			t.Fatal(err)
		}
	}
	for i := 0; s != nil && i < len(s.Leaves); i++ {
		if settled[s.Leaves[i].Path] {
			hasWhatItDeclared(t, h, s.Leaves[i])
		}
	}
}

// hasWhatItDeclared plans a leaf alone and without the journal, so that nothing of the code for shared keys has a say.
func hasWhatItDeclared(t *rapid.T, h *applytest.TempHost, leaf *scrolls.Leaf) {
	alone := *h
	alone.Dir = filepath.Join(h.Dir, "none")
	p, _, err := alone.Planned(applytest.ScrollOf(leaf), "alone")
	if err != nil {
		t.Fatalf("plan %s alone: %v", leaf.Path, err)
	}
	for _, c := range p.Changes() {
		if c.Effect != port.EffectRecord {
			t.Fatalf("%s has settled, but lacks %s: %s", leaf.Path, c.Key, c.Reason)
		}
	}
}

// applyOrDie is ApplyAs with a fault that may panic with a Death. Then there is no report.
func applyOrDie(h *applytest.TempHost, o apply.Options, fault func(op, path string) error) (report *apply.Report, err error) {
	own, err := host.OpenHost(h.RootDir)
	if err != nil {
		return nil, err
	}
	if own.Fault = fault; h.Arrange != nil {
		h.Arrange(own)
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
	if err != nil {
		return nil, errors.Join(err, own.Close())
	}
	defer func() {
		if why := recover(); why != nil {
			if _, ours := why.(applytest.Death); !ours {
				panic(why)
			}
		}
		err = errors.Join(err, journal.Close(), own.Close())
	}()
	o.Journal, o.Host, o.HostName, o.Destroy = journal, own, "law", o.Scroll == nil && o.Back == nil
	o.Approve = func(*plan.Plan) (bool, error) { return true, nil }
	return apply.Run(context.Background(), o)
}

func sharedPaths() sharedWorld {
	return sharedWorld{
		things: []sharedThing{
			{kind: "directory", always: scrolls.Attrs{"path": "/srv/www"}, some: map[string][]any{"mode": {"0750", "0700"}}},
			{kind: "file", always: scrolls.Attrs{"path": "/srv/www/index"}, equal: map[string][]any{"content": {"one\n", "two\n"}}},
			{kind: "line", always: scrolls.Attrs{"path": "/etc/list", "match": "^x="}, equal: map[string][]any{"line": {"x=1", "x=2"}}},
			{kind: "line", always: scrolls.Attrs{"path": "/etc/list", "match": "^y="}, equal: map[string][]any{"line": {"y=1", "y=2"}}},
			{kind: "link", always: scrolls.Attrs{"path": "/etc/current"}, equal: map[string][]any{"target": {"/srv/www", "/srv"}}},
		},
		boot: func(t *rapid.T, found bool) (*applytest.TempHost, func() map[string]string) {
			h := applytest.NewTempHost(t)
			t.Cleanup(h.Remove)
			if h.WriteFile(t, "/etc/list", "x=0\ny=0\n"); found {
				h.WriteFile(t, "/srv/www/index", "found\n")
			}
			return h, func() map[string]string { return h.Fingerprint(t, false) }
		},
	}
}

func sharedUnits() sharedWorld {
	watches := map[string][]any{"reload_on": {"file:" + markerOf("a"), "file:" + markerOf("b"), "file:/marker-*"}}
	some := map[string][]any{"state": {"running"}, "enabled": {true, false}}
	return sharedWorld{
		things: []sharedThing{
			{kind: "service", always: scrolls.Attrs{"unit": "docker.service"}, some: some, members: watches},
			{kind: "service", always: scrolls.Attrs{"unit": "filter.service"}, some: some, members: watches},
		},
		boot: func(t *rapid.T, found bool) (*applytest.TempHost, func() map[string]string) {
			h := applytest.NewUnitHost(t)
			if found {
				h.Ctl("enable", "docker.service")
				h.Ctl("start", "docker.service")
			}
			return h.TempHost, func() map[string]string { return map[string]string{"units": h.Print()} }
		},
	}
}

func sharedPackages() sharedWorld {
	return sharedWorld{
		things: []sharedThing{
			{kind: "apt", always: scrolls.Attrs{"name": "web"}, some: map[string][]any{"hold": {true, false}}},
			{kind: "apt", always: scrolls.Attrs{"name": "tool"}, some: map[string][]any{"hold": {true}, "version": {"1"}}},
		},
		boot: func(t *rapid.T, found bool) (*applytest.TempHost, func() map[string]string) {
			h := applytest.NewPkgHost(t)
			t.Cleanup(h.Remove)
			h.Machine.Archive = append(h.Machine.Archive, applytest.Pkg("tool", "1", "depends lib"), applytest.Pkg("web", "1", "depends lib"), applytest.Pkg("lib", "1"))
			if found {
				h.Machine.Install(h.Machine.Archive[2], true)
				h.Machine.Install(h.Machine.Archive[0], true)
			}
			if err := h.Machine.Save(); err != nil {
				t.Fatal(err)
			}
			return h.TempHost, func() map[string]string { return h.Print(t) }
		},
	}
}

func sharedAccounts() sharedWorld {
	keys := []any{applytest.LawKeyText + "one", strings.Replace(applytest.LawKeyText, "Hk2", "Hk3", 1) + "two", strings.Replace(applytest.LawKeyText, "Hk2", "Hk4", 1) + "three"}
	return sharedWorld{
		things: []sharedThing{
			{kind: "group", always: scrolls.Attrs{"name": "crew", "gid": json.Number("700")}, some: map[string][]any{"system": {true}}},
			{
				kind: "user", always: scrolls.Attrs{"name": "ada", "uid": json.Number("600")},
				some:    map[string][]any{"shell": {"/bin/sh", "/bin/bash"}, "comment": {"Ada", "Lovelace"}},
				members: map[string][]any{"groups": {"sudo", "users"}, "authorized_keys": keys}, hasGroup: true,
			},
		},
		boot: func(t *rapid.T, found bool) (*applytest.TempHost, func() map[string]string) {
			h := applytest.NewUserHost(t)
			t.Cleanup(h.Remove)
			if found {
				h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("before", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "uid": json.Number("600"), "groups": []any{"users"}}))))
				if err := os.RemoveAll(filepath.Join(h.Dir, "journal")); err != nil {
					t.Fatal(err)
				}
			}
			return h.TempHost, func() map[string]string {
				all := map[string]string{}
				for _, name := range []string{"/etc/passwd", "/etc/group", "/home/ada/.ssh/authorized_keys"} {
					if text, err := os.ReadFile(h.RootDir + name); err == nil { // lines stand in the order in which they came
						all[name] = strings.Join(slices.Sorted(strings.Lines(string(text))), "")
					}
				}
				return all
			}
		},
	}
}
