package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golem/apply/revisions"
	"golem/commands/fleet/notes"
)

// A rollback that misses a host leaves a note on the other hosts, for a colleague or another CI runner. It leaves the
// same note on this machine, for a second attempt that names only the missed hosts.

// findMissedRollbacks returns the earlier rollbacks that missed a host of this one.
func (c *releaseChooser) findMissedRollbacks() (found []notes.MissedRollback) {
	all := notes.OfUser().MissedRollbacks()
	for _, t := range c.fleet.targets {
		all = append(all, t.missedRollbacks...)
	}
	for _, r := range all {
		isListed := slices.ContainsFunc(found, func(other notes.MissedRollback) bool { return other.Started.Equal(r.Started) })
		isOfTheseHosts := slices.ContainsFunc(c.fleet.targets, func(t *target) bool { return t.wasMissedBy(r) })
		if !isListed && isOfTheseHosts && slices.Equal(r.Flags, c.fleet.Command.Selection.Flags()) {
			found = append(found, r)
		}
	}
	return found
}

func (t *target) wasMissedBy(r notes.MissedRollback) bool {
	return slices.Contains(r.Missed, t.Name) && (t.hasSeveralScrolls() || cmp.Or(t.command.Name, r.Scroll) == r.Scroll)
}

// hostsWaitingFor returns the hosts that r missed, except those that somebody has rolled back since.
func (c *releaseChooser) hostsWaitingFor(r notes.MissedRollback) []*target {
	isLaterRollback := func(run revisions.PastRun) bool {
		return run.Lineage == r.Scroll && run.IsRollback && run.Started.After(r.Started)
	}
	return c.fleet.filterTargets(func(t *target) bool {
		return t.wasMissedBy(r) && (t.past == nil || !slices.ContainsFunc(t.past.Newest, isLaterRollback))
	})
}

// goesBeyond reports whether undoing a release would go further back than the rollback r did.
func (c *releaseChooser) goesBeyond(r notes.MissedRollback, release []*revisions.PastRun) bool {
	for i, run := range release {
		if run == nil {
			continue
		}
		isWaiting, limit := c.fleet.targets[i].wasMissedBy(r), r.Started
		if isWaiting {
			limit = r.Released
		}
		isUndoneRelease := (isCommitID(r.Commit) && run.Commit == r.Commit) || run.Digest == r.Digest
		if isWaiting && isUndoneRelease {
			continue
		}
		if run.Started.Before(limit) || run.HasWrongClock {
			return true
		}
	}
	return false
}

// recordMissedHosts updates the notes after a rollback. Hosts that are done leave the notes of earlier rollbacks, and
// the other hosts get a new note if this rollback has begun to undo a release.
func (c *releaseChooser) recordMissedHosts(ctx context.Context) {
	isDone := func(h *hostRun) bool { return !h.hasFailed() && !h.wasSkipped() }
	nameOf := func(h *hostRun) string { return h.Name }
	done, missed := filter(c.fleet.hosts, isDone), filter(c.fleet.hosts, func(h *hostRun) bool { return !isDone(h) })
	var updates []notes.MissedRollback
	for _, r := range c.finishes {
		r.Missed = slices.DeleteFunc(r.Missed, func(name string) bool { return slices.Contains(convertEach(done, nameOf), name) })
		updates = append(updates, r)
	}
	if c.undoes != nil && len(missed) > 0 && c.fleet.hasStarted() {
		updates = append(updates, notes.MissedRollback{
			Scroll: c.undoes.Lineage, Flags: c.fleet.Command.Selection.Flags(), Started: time.Now(), Missed: convertEach(missed, nameOf),
			Released: c.undoes.Started, Commit: c.undoes.Commit, Digest: c.undoes.Digest,
		})
	}
	for _, r := range updates {
		if err := notes.OfUser().RecordRollback(r); err != nil {
			c.fleet.Screen.PrintError(fmt.Errorf("note which hosts the rollback missed: %w", err))
		}
		c.fleet.forEachParallel(ctx, convertEach(done, (*hostRun).first), nil, func(t *target) {
			if _, err := c.fleet.query(ctx, t, request{RecordRollback: &r}); err != nil {
				t.postRunErrors = append(t.postRunErrors, fmt.Errorf("note which hosts the rollback missed: %w", err))
			}
		})
	}
}
