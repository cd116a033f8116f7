package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// withJournal gives the host's journal to do.
func withJournal(h *applytest.TempHost, t applytest.Tester, do func(*state.Journal) error) error {
	j, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	err = do(j)
	if closed := j.Close(); closed != nil {
		t.Fatal(closed)
	}
	return err
}

func mustPrune(h *applytest.TempHost, t applytest.Tester, before time.Time) *admin.Pruned {
	var did *admin.Pruned
	err := withJournal(h, t, func(j *state.Journal) (err error) {
		did, err = admin.Prune(j, before, 1)
		return err
	})
	if err != nil {
		t.Fatalf("prune: %v", err)
	}
	return did
}

// revisionNumbers are those of a lineage's revisions that there are.
func revisionNumbers(h *applytest.TempHost, t applytest.Tester, lineage string) []int {
	r := h.Reader(t)
	defer r.Close()
	all, err := r.Revisions(lineage)
	if err != nil {
		t.Fatal(err)
	}
	var numbers []int
	for _, rev := range all {
		numbers = append(numbers, rev.Number)
	}
	return numbers
}

// TestLawPruningPreservesRollbackAndDestroy: pruning changes nothing that is in force; a revision that is left can be
// gone back to as without it; and destroy gives the host back.
func TestLawPruningPreservesRollbackAndDestroy(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ dropsTheRunOfAnAppliedKey bool }) {
		h, twin := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer h.Remove()
		defer twin.Remove()
		found := h.Fingerprint(t, true)
		moments := []time.Time{time.Now()}
		for range rapid.IntRange(2, 4).Draw(t, "scrolls") {
			s := applytest.WithLeaf(applytest.DrawScroll(t, "law", applytest.Everything), applytest.FileGlyph("/etc/since-the-first", ""))
			h.RunChecked(t, s, "law")
			twin.RunChecked(t, s, "law")
			time.Sleep(time.Millisecond)
			moments = append(moments, time.Now())
		}
		was, before := h.Snapshot(t), h.Fingerprint(t, true)
		slices.Reverse(moments) // rapid prefers the first
		met.dropsTheRunOfAnAppliedKey = mustPrune(h, t, rapid.SampledFrom(moments).Draw(t, "moment")).Revisions > 0
		is := h.Snapshot(t)
		if !reflect.DeepEqual(was.Applied, is.Applied) || !reflect.DeepEqual(was.Records, is.Records) || !reflect.DeepEqual(was.Ledger, is.Ledger) {
			t.Fatalf("in force was\n%+v\nand is\n%+v", was.Applied, is.Applied)
		}
		if diff := applytest.Compare(before, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("pruning changed the host:\n%s", diff)
		}
		h.CheckJournal(t)
		if numbers := revisionNumbers(h, t, "law"); len(numbers) > 0 {
			to := rapid.SampledFrom(numbers).Draw(t, "back to")
			backTo(h, t, to)
			backTo(twin, t, to)
			if diff := applytest.Compare(twin.Fingerprint(t, false), h.Fingerprint(t, false)); diff != "" {
				t.Fatalf("back to %d of %v it ends elsewhere:\n%s", to, numbers, diff)
			}
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		mustPrune(h, t, time.Now())
		h.CheckJournal(t)
	})
}

// TestLawPruneBetweenRuns: on a host that is pruned between the runs of two lineages, with a
// stranger's edits in between, each run ends where it ends without pruning; what golem kept
// stays kept; and undeclaring gives back the very same, in whatever order.
func TestLawPruneBetweenRuns(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ hasBackups bool }) {
		h, twin := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer h.Remove()
		defer twin.Remove()
		names := []string{"even", "odd"}
		moments := []time.Time{time.Now()}
		both := func(s *scrolls.Scroll, who int) {
			if h.RunChecked(t, s, names[who]) != twin.RunChecked(t, s, names[who]) {
				t.Fatalf("it is refused on one of the two alone")
			}
			if diff := applytest.Compare(twin.Fingerprint(t, false), h.Fingerprint(t, false)); diff != "" {
				t.Fatalf("with pruning it ends elsewhere:\n%s", diff)
			}
		}
		for i := range rapid.IntRange(2, 5).Draw(t, "runs") {
			who := rapid.IntRange(0, 1).Draw(t, "lineage")
			own := "/etc/of-" + names[who]
			both(applytest.WithLeaf(applytest.DrawScroll(t, names[who], func(i int) bool { return i%2 == who }), applytest.FileGlyph(own, "")), who)
			if rapid.Bool().Draw(t, "stranger") {
				text := []byte(fmt.Sprintf("by hand %d\n", i))
				name := rapid.SampledFrom(append([]string{own}, filesIn(t, h)...)).Draw(t, "file")
				if err := errors.Join(appendTo(h.RootDir+name, text), appendTo(twin.RootDir+name, text)); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Millisecond)
			moments = append(moments, time.Now())
			if rapid.Bool().Draw(t, "prune") {
				mustPrune(h, t, rapid.SampledFrom(moments).Draw(t, "moment"))
				h.CheckJournal(t)
			}
		}
		for _, who := range rapid.Permutation([]int{0, 1}).Draw(t, "last") {
			both(nil, who)
			mustPrune(h, t, time.Now())
		}
		h.CheckJournal(t)
		kept, without := h.Backups(t), twin.Backups(t)
		met.hasBackups = len(without) > 0
		slices.Sort(kept)
		slices.Sort(without)
		if !slices.Equal(kept, without) {
			t.Fatalf("kept is %q, and without pruning %q", kept, without)
		}
	})
}

// filesIn are the regular files beneath a host's root; of none, one that is made.
func filesIn(t *rapid.T, h *applytest.TempHost) []string {
	var names []string
	err := filepath.WalkDir(h.RootDir, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			names = append(names, strings.TrimPrefix(path, h.RootDir))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return append(names, "/by-hand")
}

func appendTo(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// backTo rolls back. What is in the way of that is in the way of any.
func backTo(h *applytest.TempHost, t *rapid.T, to int) {
	_, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "law", Back: &revisions.Back{To: to}}, nil)
	if err != nil && !errors.As(err, new(*scrolls.Diagnostics)) {
		t.Fatalf("back to %d: %v", to, err)
	}
}

// After pruning, what cannot be gone back to is told so, and the rest can.
func TestARollbackToAPrunedRevisionIsRefused(t *testing.T) {
	h := applytest.HostWith(t, nil)
	var moments []time.Time
	for _, text := range []string{"one", "two", "three", "four"} {
		time.Sleep(2 * time.Millisecond)
		moments = append(moments, time.Now())
		time.Sleep(2 * time.Millisecond)
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", text))))
	}
	if did := mustPrune(h, t, moments[3]); did.Revisions != 2 {
		t.Errorf("it dropped %+v", *did.Pruned)
	}
	_, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil)
	if none := new(revisions.NoTargetError); !errors.As(err, &none) || none.Why != "revision 1 was pruned" {
		t.Errorf("back to 1: %v", err)
	}
	for range 2 {
		_, err = h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
		if err == nil && h.ReadFile(t, "/etc/a") != "three" {
			t.Errorf("a rollback leads to %q", h.ReadFile(t, "/etc/a"))
		}
	}
	if none := new(revisions.NoTargetError); !errors.As(err, &none) {
		t.Errorf("a second rollback: %v", err)
	}
	h.MustApply(t, nil)
}

// Nothing is arranged while a run is to be settled.
func TestJournalMaintenanceIsRefusedDuringAnUnfinishedRun(t *testing.T) {
	h := applytest.HostWith(t, nil)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "a"))))
	diesIn(h, t, applytest.ScrollOf(applytest.LeafOf("x", applytest.FileGlyph("/etc/x", "x"))))
	for name, do := range map[string]func(*state.Journal) error{
		"prune":  func(j *state.Journal) error { _, err := admin.Prune(j, time.Now(), 1); return err },
		"rename": func(j *state.Journal) error { return admin.Rename(j, "run", "other") },
		"move": func(j *state.Journal) error {
			_, err := admin.Move(apply.Options{Journal: j}, "file:/etc/a", "other")
			return err
		},
	} {
		err := withJournal(h, t, do)
		if unsettled := new(admin.UnsettledError); !errors.As(err, &unsettled) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A key that moves to another lineage is that one's from then on, with its layer and what
// it made due; both say so, and each undoes its own.
func TestAKeyCanBeMovedToAnotherScroll(t *testing.T) {
	line := func(text string) *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "line": text})
	}
	h := applytest.HostWith(t, map[string]string{"/etc/hosts": "found\n", "/etc/a": "found a"})
	found := h.Fingerprint(t, true)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("base", applytest.FileGlyph("/etc/a", "a"), line("one"), line("two"))))
	for _, key := range []scrolls.Key{"file:/etc/a", "line:/etc/hosts:one"} {
		err := withJournal(h, t, func(j *state.Journal) error {
			moved, err := admin.Move(apply.Options{Journal: j, Run: state.Run{Command: "state move"}}, key, "other")
			if err == nil && (moved.From.Lineage != "run" || moved.To.Lineage != "other") {
				t.Errorf("it moved from %s to %s", moved.From.Lineage, moved.To.Lineage)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	h.CheckJournal(t)
	if got := strings.Join(declaredKeys(h, t, "other"), "; "); !strings.Contains(got, "file:/etc/a") || !strings.Contains(got, "line:/etc/hosts:one") {
		t.Errorf("other declares %s", got)
	}
	if report := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("base", line("two")))); !report.Plan.Empty() {
		t.Errorf("run has something to do: %s", applytest.Changes(report))
	}
	other := applytest.ScrollOf(applytest.LeafOf("base", applytest.FileGlyph("/etc/a", "a"), line("one")))
	if report, err := h.Apply(other, "other"); err != nil || !report.Plan.Empty() {
		t.Errorf("other has something to do: %v %s", err, applytest.Changes(report))
	}
	if _, err := h.Apply(nil, "run"); err != nil || h.ReadFile(t, "/etc/hosts") != "found\none\n" || h.ReadFile(t, "/etc/a") != "a" {
		t.Errorf("without run: %v, hosts %q", err, h.ReadFile(t, "/etc/hosts"))
	}
	if _, err := h.Apply(nil, "other"); err != nil {
		t.Fatal(err)
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("it was not given back:\n%s", diff)
	}
}

// A file and the edits on it are one lineage's: neither moves alone.
func TestAFileAndItsEditsMoveTogetherOrNotAtAll(t *testing.T) {
	h := applytest.HostWith(t, nil)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("base", applytest.FileGlyph("/etc/a", "a\n"), applytest.Glyph("line", scrolls.Attrs{"path": "/etc/a", "line": "one"}))))
	for _, key := range []scrolls.Key{"file:/etc/a", "line:/etc/a:one"} {
		err := withJournal(h, t, func(j *state.Journal) error {
			_, err := admin.Move(apply.Options{Journal: j}, key, "other")
			return err
		})
		if err == nil || !strings.Contains(err.Error(), "both must stay in one scroll") {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// What a run could not undo does not keep the history from being pruned, and can still be undone after that.
func TestPruneKeepsTheDataForAPendingUndo(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/hosts": "found\n"})
	found := h.Fingerprint(t, true)
	for _, text := range []string{"one", "two", "three"} {
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", text), applytest.FileGlyph("/etc/hosts", text))))
	}
	stuck, _ := sticks(h, 100, unix.EPERM)
	leaf := failsAfter("/etc/x")
	if _, err := h.ApplyWith(applytest.ScrollOf(leaf), "other", stuck); err != nil || len(h.Snapshot(t).Owed) == 0 {
		t.Fatalf("nothing is owed: %v", err)
	}
	if _, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "four"))), "run", stuck); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Millisecond)
	for range 2 {
		did := mustPrune(h, t, time.Now())
		if did.Owed != len(h.Snapshot(t).Owed) || did.Owed == 0 || !strings.Contains(did.Sentence(), "an undo still needs them") {
			t.Errorf("it says %s", did.Sentence())
		}
		h.CheckJournal(t)
	}
	if numbers := revisionNumbers(h, t, "run"); len(numbers) != 1 {
		t.Errorf("of run, revisions %v are left", numbers)
	}
	for _, lineage := range []string{"other", "run"} {
		if r, err := h.Apply(nil, lineage); err != nil || r.Partial() {
			t.Fatalf("destroy %s: %v %v", lineage, err, applytest.Failures(r))
		}
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("it was not given back:\n%s", diff)
	}
	if did := mustPrune(h, t, time.Now()); did.Owed != 0 {
		t.Errorf("it is still owed: %s", did.Sentence())
	}
}
