package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A checkpointTaker takes the checkpoints of one apply: at most one for each glyph.
type checkpointTaker struct {
	x      *executor
	scroll *scrolls.Scroll
	store  reconcilers.CheckpointStore
	taken  []*reconcilers.Checkpoint
}

// take is port.World.Checkpoint.
func (ct *checkpointTaker) take(ctx context.Context, set port.DataSet) error {
	x := ct.x
	isTaken := slices.ContainsFunc(ct.taken, func(c *reconcilers.Checkpoint) bool { return c.Key == set.Key })
	if isTaken || x.isRefiring || len(set.Items) == 0 {
		return nil
	}
	if err := x.ensureBegun(); err != nil { // the checkpoint is known by the run's revision
		return &journalError{err}
	}
	leaf := x.retrier.leaf
	set.Services = reconcilers.ServicesFor(set.Key, plan.GlyphsOfLeaf(ct.scroll, leaf))
	x.changes.recordProgram()
	defer x.beginHostWrite()()
	c, err := ct.store.Survey(ctx, set)
	var notes []string
	if err == nil {
		c.Scroll, c.Leaf, c.Revision, c.TakenAt = x.record.Lineage, leaf, x.plan.Revision+1, x.record.now()
		notes, err = ct.store.Take(ctx, c)
	}
	if err != nil {
		return &checkpointError{set.Key, err}
	}
	if !set.IsTakenInStep {
		ct.store.TryStart(ctx)
	}
	ct.taken, x.report.Notes = append(ct.taken, c), append(x.report.Notes, notes...)
	return nil
}

// A checkpointError fails a leaf before anything has migrated.
type checkpointError struct {
	key scrolls.Key
	err error
}

func (e *checkpointError) Error() string {
	return fmt.Sprintf("take a checkpoint for %s: %v", e.key, e.err)
}
func (e *checkpointError) Unwrap() error { return e.err }

// Retryable returns false: each attempt would stop the services again.
func (*checkpointError) Retryable() bool { return false }

// Hint returns advice for the user.
func (*checkpointError) Hint() string {
	return "nothing has migrated; mend that and apply again, or go on without a way back: golem apply --no-checkpoint"
}

// takeCheckpointsBefore takes the checkpoints of the turns whose kinds leave that to the engine.
func (x *executor) takeCheckpointsBefore(ctx context.Context, turns []*port.Turn) error {
	if x.world.Checkpoint == nil {
		return nil
	}
	for _, t := range turns {
		set, mayMigrate, err := reconcilers.DataOf(ctx, x.world, t)
		if err == nil && mayMigrate && !set.IsTakenInStep {
			err = x.world.Checkpoint(ctx, set)
		}
		if err != nil {
			return &stepError{keyOfTurn(t), err}
		}
	}
	return nil
}

// startStopped starts the services that a checkpoint has stopped, and that do not run again yet.
func (x *executor) startStopped(ctx context.Context) error {
	if x.world.Checkpoint == nil || !x.checkpoints.store.HasPending() {
		return nil
	}
	if err := x.checkpoints.store.StartStopped(ctx); err != nil {
		return fmt.Errorf("start the services after the checkpoint: %w", err)
	}
	return nil
}

// startStoppedAfter is startStopped for a leaf that has ended, perhaps by its undo.
func (x *executor) startStoppedAfter(ctx context.Context, leaf string) {
	if err := x.startStopped(ctx); err != nil {
		x.report.addFailure(leaf, err)
	}
}

// startRest runs after the last leaf, and starts all services that are still stopped for a checkpoint or a move.
func (x *executor) startRest(ctx context.Context) {
	if x.mover != nil {
		x.mover.startRest(ctx, x.report)
	} else if err := x.startStopped(ctx); err != nil {
		x.failFinishedLeaf(plan.WaveLeaf, err)
	}
}

// startServices runs between a leaf's triggers and its checks. It starts the services that a checkpoint or a move has stopped.
func (x *executor) startServices(ctx context.Context, leaf string) error {
	if x.mover != nil {
		return x.mover.startAfter(ctx, leaf)
	}
	return x.startStopped(ctx)
}

// useCheckpoints lets the kinds take checkpoints, if the run is an apply.
func (e *engine) useCheckpoints(x *executor) error {
	if x.mover = e.mover; x.mover != nil {
		return x.ensureBegun() // the move needs a revision, even if the code is in place
	}
	if e.Back == nil && e.Scroll != nil {
		x.checkpoints = &checkpointTaker{x: x, scroll: e.Scroll, store: reconcilers.CheckpointsIn(x.world)}
		x.world.Checkpoint = x.checkpoints.take
	}
	return nil
}

// reviewCheckpoints runs after the commit. It names the way back for the checkpoints of failed leaves, and deletes the
// checkpoints that have expired.
func (e *engine) reviewCheckpoints() {
	if !e.record.hasBegun || e.mover != nil {
		return
	}
	h, err := readCheckpointHistory(e.Journal, e.Host, e.Lineage)
	if err == nil {
		e.report.addWayBack(h)
		for _, c := range reconcilers.ExpiredCheckpoints(h.checkpoints, h.hasSucceeded) {
			err = errors.Join(err, reconcilers.CheckpointsOn(e.Host).Delete(c))
		}
	}
	if err != nil {
		e.report.Notes = append(e.report.Notes, "golem could not delete old checkpoints: "+port.Sentence(err))
	}
}

// addWayBack prints the command that restores the data, if the run has undone a release that took a checkpoint, or is one
// and has failed.
func (r *Report) addWayBack(h checkpointHistory) {
	own := h.takenBy(r.Plan.Revision + 1)
	if r.Plan.Back != 0 {
		own = h.takenAfter(r.Plan.Back, r.Plan.Revision)
	} else {
		own = slices.DeleteFunc(own, h.hasSucceeded)
	}
	if len(own) == 0 {
		return
	}
	r.Notes = append(r.Notes, h.describeWayBack(own))
	for _, c := range own {
		if l := r.leafByPath[c.Leaf]; l != nil && len(l.Failures) > 0 { // a rollout shows a failure's hint, but no notes
			l.Failures[0].Hint = "to restore the earlier code with its data, run: " + h.commandFor(own)
		}
	}
}

// wayBackAfter returns the sentence of describeWayBack for a revision that a recovery or an automatic rollback has undone, or "".
func (rc *recoverer) wayBackAfter(lineage string, revision int) string {
	h, err := readCheckpointHistory(rc.journal, rc.host, lineage)
	if err != nil {
		return "golem could not read the checkpoints: " + port.Sentence(err)
	}
	return h.describeWayBack(slices.DeleteFunc(h.takenBy(revision), h.hasSucceeded))
}

// cleanUpCheckpoints deletes the unfinished copies of a killed run, and starts the services that it had stopped for them.
func (rc *recoverer) cleanUpCheckpoints(ctx context.Context) error {
	if store := reconcilers.CheckpointsOn(rc.host); !store.HasPending() {
		return store.CleanUp(ctx)
	}
	if err := withCheckpoints(rc.journal, rc.host, func(store reconcilers.CheckpointStore) error { return store.CleanUp(ctx) }); err != nil {
		return &TouchedError{fmt.Errorf("start the services after an interrupted checkpoint: %w", err)}
	}
	return nil
}

// isMovingData reports whether a killed rollback has left its move unfinished.
func (rc *recoverer) isMovingData() bool {
	m, err := reconcilers.CheckpointsOn(rc.host).PendingMove()
	return m != nil || err != nil // finishMove reports the error
}

// withCheckpoints calls use with a store that can start services, outside a plan.
func withCheckpoints(j *state.Journal, h *host.Host, use func(reconcilers.CheckpointStore) error) error {
	snap, err := j.Snapshot()
	if err != nil {
		return err
	}
	w := port.NewWorld(h, j)
	defer w.Close()
	w.SetRecords(snap.Records)
	return use(reconcilers.CheckpointsIn(w))
}
