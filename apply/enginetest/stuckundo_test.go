package enginetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// failsAfter is a leaf with a file and with a check that fails.
func failsAfter(path string) *scrolls.Leaf {
	leaf := applytest.LeafOf("one", applytest.FileGlyph(path, "x"))
	leaf.Checks = []*scrolls.Glyph{applytest.CommandCheck("false")}
	leaf.Policy = scrolls.BuiltinPolicy
	leaf.Policy.Retry.MaxAttempts = 3
	leaf.Policy.Retry.BaseDelay = 1
	return leaf
}

// sticks fails the removals of /etc/x, as often as it is told to.
func sticks(h *applytest.TempHost, times int, err error) (fault func(op, path string) error, tried *int) {
	tried = new(int)
	return func(op, path string) error {
		if _, gone := os.Lstat(h.RootDir + "/etc/x"); gone != nil || path != "/etc/x" || op != "rename" {
			return nil
		}
		if *tried++; *tried > times {
			return nil
		}
		return err
	}, tried
}

func TestAnUndoIsTriedAgain(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	fault, tried := sticks(h, 2, unix.EBUSY)
	r, err := h.ApplyWith(applytest.ScrollOf(failsAfter("/etc/x")), "run", fault)
	if err != nil || *tried != 3 || strings.Contains(fmt.Sprint(applytest.Failures(r)), "take back") {
		t.Errorf("%v after %d tries: %v", err, *tried, applytest.Failures(r))
	}
	h.Content(t, "etc/x", "")
	if snap := h.Snapshot(t); len(snap.Owed) > 0 {
		t.Errorf("%d steps are owed", len(snap.Owed))
	}
}

// What one scroll could not undo is no failure of another one's run, and neither of a run that undoes what nobody
// confirmed.
func TestOnlyTheScrollThatCouldNotUndoIsPartial(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	stuck, _ := sticks(h, 100, unix.EPERM)
	if r, err := h.ApplyWith(applytest.ScrollOf(failsAfter("/etc/x")), "run", stuck); err != nil || !strings.Contains(fmt.Sprint(applytest.Failures(r)), "undo /etc/x") {
		t.Fatalf("%v %v", err, applytest.Failures(r))
	}
	other := applytest.ScrollOf(applytest.LeafOf("two", applytest.FileGlyph("/etc/y", "y")))
	if r, err := h.ApplyWith(other, "other", stuck); err != nil || r.Partial() {
		t.Errorf("another scroll: %v %v", err, applytest.Failures(r))
	}
	if r, err := h.ApplyWith(other, "other", stuck); err != nil || r.Partial() || !r.Plan.Empty() {
		t.Errorf("another scroll with nothing to do: %v %v", err, applytest.Failures(r))
	}
	if r, err := h.ApplyWith(nil, "run", stuck); err != nil || !r.Partial() {
		t.Errorf("the scroll itself: %v %v", err, applytest.Failures(r))
	}
	h.MustApply(t, nil)
	h.Content(t, "etc/x", "")
}
