package apply

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A checkpointHistory has one scroll's checkpoints and revisions, both oldest first. It chooses the data of a rollback.
type checkpointHistory struct {
	revisionList
	lineage     string
	checkpoints []*reconcilers.Checkpoint
	hasOthers   bool // the journal has other scrolls, so a command needs --name
}

type checkpointReader interface {
	historyReader
	Outline() (*state.Snapshot, error)
}

// readCheckpointHistory reads no revisions for a scroll without checkpoints.
func readCheckpointHistory(journal checkpointReader, on *host.Host, lineage string) (checkpointHistory, error) {
	all, err := reconcilers.CheckpointsOn(on).List()
	h := checkpointHistory{revisionList: revisionList{historyReader: journal}, lineage: lineage}
	h.checkpoints = slices.DeleteFunc(all, func(c *reconcilers.Checkpoint) bool { return c.Scroll != lineage })
	if err != nil || len(h.checkpoints) == 0 {
		return h, err
	}
	snap, err := journal.Outline()
	if err != nil {
		return h, err
	}
	_, severalErr := OnlyLineage(snap)
	h.hasOthers = severalErr != nil
	h.all, err = journal.Revisions(lineage)
	if snap.Dead != nil && snap.Dead.Run.Lineage == lineage {
		h.all = append(h.all, revisionAfterRecovery(snap.Dead, h.newest()+1))
	}
	return h, err
}

func (h checkpointHistory) matching(keep func(*reconcilers.Checkpoint) bool) []*reconcilers.Checkpoint {
	return slices.DeleteFunc(slices.Clone(h.checkpoints), func(c *reconcilers.Checkpoint) bool { return !keep(c) })
}

func (h checkpointHistory) takenBy(revision int) []*reconcilers.Checkpoint {
	return h.matching(func(c *reconcilers.Checkpoint) bool { return c.Revision == revision })
}

// takenAfter returns the checkpoints of the releases that a rollback from one revision to an earlier one undoes, unless
// their data is restored already.
func (h checkpointHistory) takenAfter(earlier, from int) []*reconcilers.Checkpoint {
	return h.matching(func(c *reconcilers.Checkpoint) bool {
		isOfUndoneRelease := !c.IsDisplaced && c.Revision > earlier && c.Revision <= from
		return isOfUndoneRelease && h.lastMoveOf(c) < c.Revision
	})
}

// lastMoveOf returns the newest revision that has restored any data of a checkpoint's glyph, or 0.
func (h checkpointHistory) lastMoveOf(of *reconcilers.Checkpoint) (revision int) {
	for _, c := range h.checkpoints {
		if c.Key == of.Key {
			revision = max(revision, c.RestoredBy)
		}
		if c.Key == of.Key && c.IsDisplaced {
			revision = max(revision, c.Revision)
		}
	}
	return revision
}

// hasSucceeded reports whether the leaf that took a checkpoint succeeded, and golem did not roll its run back by itself.
// A pruned revision counts as a success.
func (h checkpointHistory) hasSucceeded(c *reconcilers.Checkpoint) bool {
	rev := h.get(c.Revision)
	if next := h.get(c.Revision + 1); rev == nil || (next != nil && isAutoRollback(next)) {
		return rev == nil
	}
	return slices.ContainsFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == c.Leaf && l.Outcome == Settled && len(l.Worse) == 0 })
}

// firstAttempt follows a checkpoint back through the earlier ones of its glyph whose migration may still be in its data:
// their release failed or was undone, and nobody has restored data since.
func (h checkpointHistory) firstAttempt(c *reconcilers.Checkpoint) *reconcilers.Checkpoint {
	own := h.matching(func(other *reconcilers.Checkpoint) bool { return other.Key == c.Key && other.Revision < c.Revision })
	for _, earlier := range slices.Backward(own) {
		isBetween := func(revision int) bool { return revision > earlier.Revision && revision < c.Revision }
		wasUndone := slices.ContainsFunc(h.all, func(rev *state.Revision) bool {
			undoesEarlier := rev.Run.GoesBack() && rev.Run.Target < earlier.Revision
			return isBetween(rev.Number) && undoesEarlier && !failedEntirely(rev)
		})
		wasRestored := earlier.IsDisplaced || slices.ContainsFunc(own, func(other *reconcilers.Checkpoint) bool { return isBetween(other.RestoredBy) })
		if wasRestored || (h.hasSucceeded(earlier) && !wasUndone) {
			break
		}
		c = earlier
	}
	return c
}

// firstRevision returns the revision of the earliest first attempt of some checkpoints.
func (h checkpointHistory) firstRevision(of []*reconcilers.Checkpoint) int {
	first := of[0].Revision
	for _, c := range of {
		first = min(first, h.firstAttempt(c).Revision)
	}
	return first
}

// newestRelease returns the newest revision that changed the scroll, tried to, or took a checkpoint; 0 if there is none.
func (h checkpointHistory) newestRelease() (int, error) {
	for _, rev := range slices.Backward(h.all) {
		if rev.Run.GoesBack() {
			continue
		}
		isRelease, err := h.isRelease(rev)
		if err != nil || isRelease {
			return rev.Number, err
		}
	}
	return 0, nil
}

func (h checkpointHistory) isRelease(rev *state.Revision) (bool, error) {
	if rev.ChangesScroll() || len(h.takenBy(rev.Number)) > 0 {
		return true, nil
	}
	run, _, err := h.readChanges(rev)
	if err != nil || run.Changed {
		return run.Changed, err
	}
	steps, err := h.StepsOf(rev.Run.ID)
	isEdit := func(g state.StepGlyph) bool { return g.Op != state.Repair && g.Op != state.Noop }
	return slices.ContainsFunc(steps, func(s *state.Step) bool { return slices.ContainsFunc(s.Glyphs, isEdit) }), err
}

// isRestored reports whether some checkpoints were restored, and no release or other rollback has come since.
func (h checkpointHistory) isRestored(sources []*reconcilers.Checkpoint) (bool, error) {
	if len(sources) == 0 || slices.ContainsFunc(sources, func(c *reconcilers.Checkpoint) bool { return c.RestoredBy == 0 || c.RestoredBy < h.lastMoveOf(c) }) {
		return false, nil
	}
	for _, rev := range h.all {
		if rev.Number <= sources[0].RestoredBy {
			continue
		}
		if isRelease, err := h.isRelease(rev); err != nil || isRelease {
			return false, err
		}
	}
	return true, nil
}

// choose returns the checkpoints of a revision or, for 0, of the newest release. isDone is true if they are in place already.
func (h checkpointHistory) choose(revision int) (sources []*reconcilers.Checkpoint, isDone bool, err error) {
	if len(h.checkpoints) == 0 {
		return nil, false, &NoTargetError{h.lineage, "it has no checkpoint", "golem rollback restores the code alone; the argument checkpoint makes a copy at each update"}
	}
	isChosen := revision != 0
	if !isChosen {
		if revision, err = h.newestRelease(); err != nil {
			return nil, false, err
		}
	}
	switch sources = h.takenBy(revision); {
	case len(sources) == 0 && isChosen:
		return nil, false, h.listChoices(fmt.Sprintf("revision %d has no checkpoint, or it was deleted", revision))
	case len(sources) == 0:
		return nil, false, h.listChoices(fmt.Sprintf("the newest release, revision %d, has no checkpoint", revision))
	}
	first := revision
	if !isChosen {
		first = h.firstRevision(sources)
	}
	for attempt := first; attempt <= revision; attempt++ {
		if isDone, err = h.isRestored(h.takenBy(attempt)); err != nil || isDone {
			return h.takenBy(attempt), isDone, err
		}
	}
	if first < revision {
		return nil, false, h.listChoices(fmt.Sprintf("the newest release had several attempts, and the later ones may have copied damaged data; the first is revision %d", first))
	}
	return sources, false, nil
}

// listChoices returns an error that lists the scroll's checkpoints, newest first.
func (h checkpointHistory) listChoices(why string) error {
	lines := []string{why + ". The choices are:"}
	for _, c := range slices.Backward(h.checkpoints) {
		before := "a failed release"
		switch {
		case c.IsDisplaced:
			before = "a rollback"
		case h.hasSucceeded(c):
			before = "a release"
		}
		lines = append(lines, fmt.Sprintf("  --data-from %d  %s, before %s: %s, %s", c.Revision, plan.DescribeAge(c.TakenAt, time.Now()), before, c.Key, port.DescribeData(c.Data())))
	}
	return &NoTargetError{h.lineage, strings.Join(lines, "\n"), "choose one with " + h.command("--data-from REV") + ", or restore the code alone with golem rollback"}
}

func (h checkpointHistory) command(flag string) string {
	if h.hasOthers {
		flag += " " + host.CommandText([]string{"--name", h.lineage})
	}
	return "golem rollback " + flag
}

// commandFor returns the command that restores the data from before the first of some checkpoints.
func (h checkpointHistory) commandFor(of []*reconcilers.Checkpoint) string {
	first := h.firstRevision(of)
	if sources, _, err := h.choose(0); err == nil && sources[0].Revision == first {
		return h.command("--data")
	}
	return h.command(fmt.Sprint("--data-from ", first))
}

// describeWayBack returns a sentence with the result of commandFor, or "" for no checkpoints.
func (h checkpointHistory) describeWayBack(of []*reconcilers.Checkpoint) string {
	if len(of) == 0 {
		return ""
	}
	var keys []string
	for _, c := range of {
		keys = append(keys, string(c.Key))
	}
	slices.Sort(keys)
	return fmt.Sprintf("The data of %s stays as it is, and may be migrated. To restore the earlier code with its data, run: %s",
		port.AndList(slices.Compact(keys)), h.commandFor(of))
}
