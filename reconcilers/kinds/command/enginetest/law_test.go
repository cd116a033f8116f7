package enginetest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	if code, did := inside(); did {
		os.Exit(code)
	}
	applytest.Main(m, func(h *applytest.TempHost, act string) *scrolls.Scroll {
		if strings.HasPrefix(act, "commands ") {
			applytest.ProgramsAt(h)
			return commandStory(act)
		}
		capturedAt(h)
		return capturedStory(act)
	})
}

// drawCommands draws a scroll of commands, each of which makes a file that its undo
// removes, in two leaves with a file that may trigger some. What makes /found/a is guarded,
// since it may be there before golem, and then it is not golem's to remove.
func drawCommands(t *rapid.T) *scrolls.Scroll {
	leaves := []*scrolls.Leaf{applytest.LeafOf("one"), applytest.LeafOf("two")}
	add := func(g *scrolls.Glyph) {
		leaf := leaves[rapid.IntRange(0, 1).Draw(t, "leaf of "+string(g.Key))]
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	if text := rapid.SampledFrom([]string{"", "x", "y"}).Draw(t, "conf"); text != "" {
		add(applytest.FileGlyph("/conf", text))
	}
	for _, name := range []string{"a", "b", "c"} {
		text := rapid.SampledFrom([]string{"", "x", "y"}).Draw(t, name)
		if text == "" {
			continue
		}
		attrs := []any{"run", "put /found/" + name + " " + text, "undo", "take /found/" + name, "on_change", "replace"}
		switch name {
		case "a":
			attrs = append(attrs, "creates", "/found/a")
		case "c":
			attrs = append(attrs, "unless", "has /found/c "+text)
		}
		if name != "a" && rapid.Bool().Draw(t, name+" is triggered") {
			attrs = append(attrs, "triggered_by", "file:/conf")
		}
		add(applytest.Command(name, attrs...))
	}
	return applytest.ScrollOf(slices.DeleteFunc(leaves, func(l *scrolls.Leaf) bool { return len(l.Glyphs) == 0 })...)
}

// commandHost is a host on which what a guarded command makes may be there already.
func commandHost(t *rapid.T, found bool) *applytest.ProgramHost {
	h := applytest.ProgramsAt(applytest.NewTempHost(t))
	err := os.Mkdir(h.RootDir+"/found", 0o755)
	if found {
		err = errors.Join(err, os.WriteFile(h.RootDir+"/found/a", []byte("found"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// runCommands applies a scroll, and once more, which has to find nothing to do.
func runCommands(h *applytest.ProgramHost, t *rapid.T, s *scrolls.Scroll) {
	if s != nil && len(s.Leaves) == 0 {
		s = nil
	}
	h.MustApply(t, s)
	h.Ran = nil
	if r := h.MustApply(t, s); !r.Plan.Empty() || len(h.Ran) > 0 {
		t.Fatalf("a second run does %q:\n%s", h.Ran, applytest.PlanText(t, r.Plan))
	}
}

func TestLawRemovingAllCommandsRestoresTheHost(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := commandHost(t, rapid.Bool().Draw(t, "found"))
		defer h.Remove()
		found := h.Fingerprint(t, true)
		for range rapid.IntRange(1, 4).Draw(t, "runs") {
			runCommands(h, t, drawCommands(t))
		}
		runCommands(h, t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy does not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

func TestLawCommandsLeaveTheSameHostWhateverScrollsWereAppliedBefore(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		found := rapid.Bool().Draw(t, "found")
		a, b := commandHost(t, found), commandHost(t, found)
		defer a.Remove()
		defer b.Remove()
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			runCommands(a, t, drawCommands(t))
		}
		last := drawCommands(t)
		runCommands(a, t, last)
		runCommands(b, t, last)
		if diff := applytest.Compare(b.Fingerprint(t, false), a.Fingerprint(t, false)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// Somebody removes and changes between the runs what commands made: what a guard looks at is
// repaired, and the rest is undone all the same.
func TestLawACommandWithUnlessRepairsManualChanges(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ guardFails bool }) {
		h := commandHost(t, false)
		defer h.Remove()
		programs := fake.Programs{Root: h.RootDir}
		guardFails := func(g *scrolls.Glyph) bool {
			guard := wordsOf(g, "unless")
			if len(guard) == 0 {
				return false
			}
			a, _ := programs.Run(guard...)
			return a.Code != 0
		}
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			s := drawCommands(t)
			runCommands(h, t, s)
			for range rapid.IntRange(0, 3).Draw(t, "acts") {
				act := rapid.SampledFrom([]string{"take /found/a", "take /found/b", "take /found/c", "put /found/c his"}).Draw(t, "act")
				programs.Run(strings.Fields(act)...)
			}
			met.guardFails = met.guardFails || slices.ContainsFunc(s.Glyphs(), guardFails)
			runCommands(h, t, s)
			if at := slices.IndexFunc(s.Glyphs(), guardFails); at >= 0 {
				t.Fatalf("%s was not repaired", s.Glyphs()[at].Key)
			}
		}
		runCommands(h, t, nil)
		h.CheckJournal(t)
	})
}

func wordsOf(g *scrolls.Glyph, attr string) []string {
	var all []string
	list, _ := g.Attrs[attr].([]any)
	for _, word := range list {
		all = append(all, word.(string))
	}
	return all
}

// commandStory is what an act of the story declares: "commands one", "commands two", a version
// of a key, else nothing.
func commandStory(act string) *scrolls.Scroll {
	switch act {
	case "commands one":
		return applytest.ScrollOf(
			applytest.LeafOf("one", applytest.FileGlyph("/conf", "one"), applytest.Command("made", "run", "put /found/made one", "undo", "take /found/made", "creates", "/found/made", "triggered_by", "file:/conf"),
				applytest.Command("plain", "run", "put /found/plain one", "undo", "take /found/plain")),
			applytest.LeafOf("two", applytest.Command("rest", "run", "put /found/rest one", "undo", "take /found/rest", "creates", "/found/rest"),
				applytest.Command("more", "run", "put /found/more one", "undo", "take /found/more", "unless", "has /found/more one", "triggered_by", "file:/conf")))
	case "commands key one", "commands key two":
		return applytest.Once(keyCommand(strings.TrimPrefix(act, "commands key "), keyWays["with an undo"]...))
	case "commands two":
		return applytest.ScrollOf(
			applytest.LeafOf("one", applytest.FileGlyph("/conf", "two"), applytest.Command("made", "run", "put /found/made two", "undo", "take /found/made", "creates", "/found/made", "on_change", "replace")),
			applytest.LeafOf("two", applytest.Command("more", "run", "put /found/more two", "undo", "take /found/more", "unless", "has /found/more two", "triggered_by", "file:/conf"),
				applytest.Command("new", "run", "put /found/new two", "undo", "take /found/new")))
	}
	return nil
}

// stageCommands makes a host that stands right before an act.
func stageCommands(t *testing.T, before []string) (h *applytest.ProgramHost, found map[string]string) {
	h = applytest.ProgramsAt(applytest.NewTempHost(t))
	if err := errors.Join(os.Mkdir(h.RootDir+"/found", 0o755), os.WriteFile(h.RootDir+"/found/rest", []byte("found"), 0o600)); err != nil {
		t.Fatal(err)
	}
	found = h.Fingerprint(t, true)
	for _, act := range before {
		if r, err := h.Apply(commandStory(act), "crash"); err != nil || r.Partial() {
			t.Fatalf("%s: %v %+v", act, err, applytest.Failures(r))
		}
	}
	return h, found
}

var commandActs = []struct {
	name   string
	before []string
	act    string
	least  int // changes that are counted
}{
	{"FreshApply", nil, "commands one", 14},
	{"ReplaceAndRemove", []string{"commands one"}, "commands two", 16},
	{"Destroy", []string{"commands one", "commands two"}, "commands none", 10},
}

// settlesCommands fails unless the act comes to its end, and destroy then gives the host
// back.
func settlesCommands(h *applytest.ProgramHost, t *testing.T, when, act string, want, found map[string]string) {
	t.Helper()
	r, err := h.Apply(commandStory(act), "crash")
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

// TestApplyOfCommandsRecoversFromACrashAtAnyPoint kills golem before and after every single command and change.
func TestApplyOfCommandsRecoversFromACrashAtAnyPoint(t *testing.T) {
	t.Parallel()
	for _, a := range commandActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			done, _ := stageCommands(t, a.before)
			all := done.CallsOf(t, commandStory(a.act), nil)
			want := done.Fingerprint(t, false)
			done.Remove()
			if all < a.least {
				t.Fatalf("only %d changes were counted", all)
			}
			for _, n := range applytest.SomeOf(t, all, 16) {
				h, found := stageCommands(t, a.before)
				h.MustDie(t, a.act, n)
				settlesCommands(h, t, fmt.Sprintf("killed at %d", n), a.act, want, found)
				h.Remove()
			}
		})
	}
}

// TestApplyOfCommandsRecoversFromAnIOErrorAtAnyPoint lets every single command and change fail in turn: a leaf that
// fails is what it was, and the next run settles.
func TestApplyOfCommandsRecoversFromAnIOErrorAtAnyPoint(t *testing.T) {
	t.Parallel()
	for _, a := range commandActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			done, _ := stageCommands(t, a.before)
			all := done.CallsOf(t, commandStory(a.act), nil)
			want := done.Fingerprint(t, false)
			done.Remove()
			for _, n := range applytest.SomeOf(t, all, 16) {
				h, found := stageCommands(t, a.before)
				was := h.Fingerprint(t, false)
				calls := 0
				r, err := h.ApplyWith(commandStory(a.act), "crash", func(string, string) error {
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
				if calls < n {
					t.Fatalf("%s has no change %d", a.act, n)
				}
				settlesCommands(h, t, when, a.act, want, found)
				h.Remove()
			}
		})
	}
}

func TestAChangedCommandThatNeverRanIsStillSkippedIfItsCreatesPathExists(t *testing.T) {
	h := applytest.ProgramsAt(applytest.HostWith(t, map[string]string{"/found/a": "found"}))
	for _, text := range []string{"x", "y"} {
		r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Command("a", "run", "put /found/a "+text, "undo", "take /found/a", "creates", "/found/a"))))
		if said := applytest.PlanText(t, r.Plan); len(h.Ran) > 0 || !strings.Contains(said, "not run: /found/a is there") {
			t.Fatalf("it ran %q, and the plan said\n%s", h.Ran, said)
		}
	}
}

func TestLawEveryKeyThatACommandMadeCanBeHadBack(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ refused, replaced, rolledBack bool }) {
		h := withRandomKeys(commandHost(t, false))
		defer h.Remove()
		key := func() string {
			text, _ := os.ReadFile(h.RootDir + "/key") // "" while there is none
			return string(text)
		}
		attrs := []any{"creates", "/key"}
		if rapid.Bool().Draw(t, "has an undo") {
			attrs = append(attrs, "undo", "take /key")
		}
		h.MustApply(t, applytest.Once(keyCommand("first", attrs...)))
		for i := range rapid.IntRange(1, 4).Draw(t, "runs") {
			before, revision := key(), h.Revision(t, "run")
			onChange := rapid.SampledFrom([]string{"", "keep", "rerun", "replace"}).Draw(t, "on_change")
			g := keyCommand(fmt.Sprint("v", i), attrs...)
			if onChange != "" {
				g.Attrs["on_change"] = onChange
			}
			_, err := h.Apply(applytest.Once(g), "run")
			isReplaced := key() != before
			if plan.IsRefusal(err) != (onChange == "") || isReplaced != strings.HasPrefix(onChange, "re") {
				t.Fatalf("the key %q is now %q: %v", before, key(), err)
			}
			if isReplaced && !slices.Contains(h.Backups(t), before) {
				t.Fatalf("%q is lost", before)
			}
			met.refused, met.replaced = met.refused || err != nil, met.replaced || isReplaced
			if err == nil && rapid.Bool().Draw(t, "rolls back") {
				_, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: revision}}, nil)
				if met.rolledBack = true; err != nil || key() != before {
					t.Fatalf("the rollback leaves %q, not %q: %v", key(), before, err)
				}
			}
		}
		h.CheckJournal(t)
	})
}
