package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// TestRollbackUndoesStepsNewestFirst: what a leaf did is taken back in reverse order, across the
// batches it was done in, and the leaf is then what it was.
func TestRollbackUndoesStepsNewestFirst(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/one": "1", "/etc/two": "2", "/etc/three": "3", "/dir/in": "4"})
	was := h.Fingerprint(t, true)
	s := applytest.ScrollOf(applytest.LeafOf("a",
		applytest.FileGlyph("/etc/two", "new 2"), applytest.FileGlyph("/etc/one", "new 1"), applytest.FileGlyph("/etc/three", "new 3"),
		applytest.FileGlyph("/dir/in", "new 4"),
		applytest.Glyph("directory", scrolls.Attrs{"path": "/dir", "mode": "0700"}), // around what was changed: a batch of its own
	))
	var order []string
	last, failed := false, false
	report, err := h.ApplyWith(s, "run", func(op, path string) error {
		last = last || op == "chmod" && path == "/dir"
		if last && !failed && op == "sync" {
			failed = true
			return faults[1]
		}
		if failed && path != "" && strings.HasPrefix(path, "/") && !slices.Contains(order, path) {
			order = append(order, path)
		}
		return nil
	})
	if err != nil || report.Outcome != apply.RolledBack {
		t.Fatalf("%v, outcome %s", err, report.Outcome)
	}
	want := []string{"/dir", "/dir/in", "/etc/three", "/etc/one", "/etc/two"}
	if !slices.Equal(order, want) {
		t.Errorf("taken back in the order %v, want %v", order, want)
	}
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the leaf is not what it was:\n%s", diff)
	}
	for _, g := range report.Leaves[0].Glyphs {
		if g.Outcome == "applied" || g.Changed {
			t.Errorf("%s is reported as %s, changed %v", g.Key, g.Outcome, g.Changed)
		}
	}
	h.NoTemps(t)
}

// TestInterruptAtEveryCall stops a run before every single change in turn: the leaf in
// flight is what it was, later leaves are not begun, what is done is a revision, and
// the next run has nothing to recover.
func TestInterruptAtEveryCall(t *testing.T) {
	t.Parallel()
	for _, a := range acts {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, calls := settledHost(t, a.before, a.act)
			seen := map[state.Outcome]bool{}
			for _, n := range applytest.SomeOf(t, calls, 16) {
				interruptAt(t, a.before, a.act, n, want, seen)
			}
			for _, outcome := range []state.Outcome{apply.RolledBack, apply.Skipped, apply.Settled} {
				if !seen[outcome] {
					t.Errorf("no interrupt ever left a leaf %s", outcome)
				}
			}
		})
	}
}

// The step that golem finishes after an interrupt may be the leaf's last.
func TestAnInterruptInALeafsLastStepRollsTheLeafBack(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/a": "old"})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	report, err := h.ApplyAs(ctx, apply.Options{
		Scroll: applytest.ScrollOf(applytest.LeafOf("done", applytest.FileGlyph("/etc/b", "new")), applytest.LeafOf("last", applytest.FileGlyph("/etc/a", "new"))), Lineage: "run",
		Tell: func(ev apply.Event) {
			if ev.Type == "enacted" && ev.Leaf == "last" {
				cancel()
			}
		},
	}, nil)
	if !errors.Is(err, context.Canceled) || applytest.OutcomesOf(report) != "done settled, last rolled_back" {
		t.Errorf("%v, %s", err, applytest.OutcomesOf(report))
	}
	if a, b := h.ReadFile(t, "/etc/a"), h.ReadFile(t, "/etc/b"); a != "old" || b != "new" {
		t.Errorf("/etc/a is %q, and /etc/b %q", a, b)
	}
}

// interruptAt cancels an act at its n-th change.
func interruptAt(t *testing.T, before []string, act string, n int, want map[string]string, seen map[state.Outcome]bool) {
	h, found := stage(t, before)
	defer h.Remove()
	was, wasTimed, revision := h.Fingerprint(t, false), h.Fingerprint(t, true), h.Revision(t, "crash")
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	calls, where := 0, ""
	report, err := h.ApplyAs(ctx, apply.Options{Scroll: crashScroll(act), Lineage: "crash"}, func(op, path string) error {
		if calls++; calls == n {
			where = op + " " + path
			cancel()
		}
		return nil
	})
	if where == "" {
		t.Fatalf("%s has no change %d", act, n)
	}
	at := fmt.Sprintf("interrupted at call %d, %s", n, where)
	if !errors.Is(err, context.Canceled) && (err != nil || report.Partial()) {
		t.Fatalf("%s: %v, outcome %s: %+v", at, err, report.Outcome, applytest.Failures(report))
	}
	if err != nil && errors.As(err, new(*apply.TouchedError)) {
		t.Fatalf("%s: %v is told as an error of the journal", at, err)
	}
	leafByLeaf(h, t, at, report, was, want)
	exactlyBack(h, t, at, report, wasTimed)
	inOrder(t, at, report)
	for _, outcome := range applytest.Outcomes(report) {
		seen[outcome] = true
	}
	snap := h.Snapshot(t)
	if snap.Dead != nil {
		t.Fatalf("%s: the next run has to recover", at)
	}
	changed := applytest.Compare(wasTimed, h.Fingerprint(t, true)) != ""
	if next := h.Revision(t, "crash"); changed && next != revision+1 {
		t.Fatalf("%s: revision %d after %d, and the host was changed", at, next, revision)
	}
	if n%3 == 0 { // the other walks do this at every call
		mustSettle(h, t, act, want, found)
	}
}

// inOrder fails if a leaf did something though one before it did not settle. What leaves undo they undo before
// that one: so a leaf that only undoes may have settled, and one that undoes among other things is rolled back.
func inOrder(t *testing.T, at string, report *apply.Report) {
	var ended state.Outcome
	for _, leaf := range report.Leaves {
		if len(leaf.Glyphs) == 0 {
			continue
		}
		removes := 0
		for _, g := range leaf.Glyphs {
			if g.Op == state.Remove {
				removes++
			}
		}
		may := leaf.Outcome == apply.Skipped || leaf.Outcome == apply.RolledBack && removes > 0 || removes == len(leaf.Glyphs)
		if ended != "" && ended != apply.Settled && !may {
			t.Fatalf("%s: leaf %s is %s, after one that was %s", at, leaf.Leaf, leaf.Outcome, ended)
		}
		ended = leaf.Outcome
	}
}

// journalFiles are the journal's files with their content.
func journalFiles(h *applytest.TempHost, t applytest.Tester) map[string]string {
	files := map[string]string{}
	entries, err := os.ReadDir(h.Dir + "/journal")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		data, err := os.ReadFile(h.Dir + "/journal/" + e.Name())
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(data)
	}
	return files
}

// TestNoopWritesNoRow: an apply with nothing to do leaves the journal as it is, to the
// byte, asks nobody and tells nothing.
func TestNoopWritesNoRow(t *testing.T) {
	h, _ := stage(t, nil)
	defer h.Remove()
	if report, err := h.Apply(crashScroll("one"), "crash"); err != nil || report.Partial() {
		t.Fatalf("%v %+v", err, applytest.Failures(report))
	}
	journal, tree := journalFiles(h, t), h.Fingerprint(t, true)
	var events []apply.Event
	for _, blind := range []bool{false, true} {
		report, err := h.ApplyAs(context.Background(), apply.Options{
			Scroll: crashScroll("one"), Lineage: "crash", NoObserve: blind,
			Approve: func(*plan.Plan) (bool, error) { return false, errors.New("somebody was asked") },
			Tell:    func(ev apply.Event) { events = append(events, ev) },
		}, func(op, path string) error {
			if op != "journal lock" {
				return fmt.Errorf("%s %s", op, path)
			}
			return nil
		})
		if err != nil || report.Outcome != apply.Settled || !report.Plan.Empty() || report.Ran() {
			t.Fatalf("%v, outcome %s, ran %v", err, report.Outcome, report.Ran())
		}
	}
	if len(events) > 0 {
		t.Errorf("told: %+v", events)
	}
	if now := journalFiles(h, t); fmt.Sprint(now) != fmt.Sprint(journal) {
		t.Errorf("the journal's files are not what they were")
	}
	if diff := applytest.Compare(tree, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the host is not what it was:\n%s", diff)
	}
}

// manyGlyphs declares files from one number to another.
func manyGlyphs(from, to int) *scrolls.Scroll {
	var glyphs []*scrolls.Glyph
	for i := from; i < to; i++ {
		glyphs = append(glyphs, applytest.FileGlyph(fmt.Sprintf("/srv/f%d", i), "x"))
	}
	return applytest.ScrollOf(applytest.LeafOf("many", glyphs...))
}

// TestUnattendedRunDoesNotRemoveMany: more than half and more than twenty removes stop
// an unattended run before anything is touched, unless that many are allowed or meant.
func TestUnattendedRunDoesNotRemoveMany(t *testing.T) {
	allow := func(n int, s *scrolls.Scroll) *scrolls.Scroll {
		policy := scrolls.BuiltinPolicy
		policy.MaxRemoves = n
		s.Policies[""] = policy
		return s
	}
	for _, c := range []struct {
		name     string
		declared int
		next     *scrolls.Scroll
		attended bool
		stops    bool
	}{
		{"21 of 41", 41, manyGlyphs(21, 41), false, true},
		{"21 of 42 are half", 42, manyGlyphs(21, 42), false, false},
		{"20 of 21 are few", 21, manyGlyphs(20, 21), false, false},
		{"21 of 22", 22, manyGlyphs(21, 22), false, true},
		{"all replaced by others", 30, manyGlyphs(30, 60), false, true},
		{"somebody looked", 41, manyGlyphs(21, 41), true, false},
		{"as many as allowed", 41, allow(21, manyGlyphs(21, 41)), false, false},
		{"one more than allowed", 41, allow(20, manyGlyphs(21, 41)), false, true},
		{"a declared empty scroll", 41, applytest.ScrollOf(), false, false},
		{"a scroll whose fileset is empty", 41, &scrolls.Scroll{Name: "run", Policies: applytest.ScrollOf().Policies, Written: true}, false, true},
		{"destroy", 41, nil, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := applytest.HostWith(t, nil)
			h.MustApply(t, manyGlyphs(0, c.declared))
			tree, journal := h.Fingerprint(t, true), journalFiles(h, t)
			report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: c.next, Lineage: "run", Unattended: !c.attended}, nil)
			var many *apply.ManyRemovesError
			if !c.stops {
				if err != nil || report.Partial() {
					t.Fatalf("%v %+v", err, applytest.Failures(report))
				}
				return
			}
			if !errors.As(err, &many) || errors.As(err, new(*apply.TouchedError)) {
				t.Fatalf("not stopped: %v", err)
			}
			if many.InForce != c.declared || !strings.Contains(many.Hint(), fmt.Sprintf("max_removes = %d", many.Removes)) {
				t.Errorf("%+v: %v; %s", many, many, many.Hint())
			}
			if diff := applytest.Compare(tree, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("the host was touched:\n%s", diff)
			}
			if fmt.Sprint(journal) != fmt.Sprint(journalFiles(h, t)) {
				t.Error("the journal was written to")
			}
		})
	}
}

// TestAnUnapprovedRunChangesNothing: without a yes, neither host nor journal change.
func TestAnUnapprovedRunChangesNothing(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/motd": "found"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/motd", "one"))))
	tree, journal := h.Fingerprint(t, true), journalFiles(h, t)
	_, err := h.ApplyAs(context.Background(), apply.Options{
		Scroll: applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/motd", "two"))), Lineage: "run",
		Approve: func(*plan.Plan) (bool, error) { return false, nil },
	}, nil)
	if !errors.Is(err, apply.ErrDeclined) || errors.As(err, new(*apply.TouchedError)) {
		t.Fatalf("%v, want %v", err, apply.ErrDeclined)
	}
	if diff := applytest.Compare(tree, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the host was touched:\n%s", diff)
	}
	if fmt.Sprint(journal) != fmt.Sprint(journalFiles(h, t)) {
		t.Error("the journal was written to")
	}
}
