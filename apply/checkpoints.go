package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A checkpointTaker takes the checkpoints of one apply: at most one for each glyph.
type checkpointTaker struct {
	x      *executor
	scroll *scrolls.Scroll
	store  checkpoint.Store
	taken  []*checkpoint.Checkpoint
	// isUnused has the packages whose latest download has failed, so that their checkpoints precede no migration.
	isUnused map[scrolls.Key]bool
}

func (ct *checkpointTaker) has(key scrolls.Key) bool {
	return slices.ContainsFunc(ct.taken, func(c *checkpoint.Checkpoint) bool { return c.Key == key })
}

// isMissingFor reports whether a glyph asks for a checkpoint, and has none of this run. ct may be nil.
func (ct *checkpointTaker) isMissingFor(g *scrolls.Glyph) bool {
	takesCheckpoints := ct != nil && !ct.x.world.Host.SkipsCheckpoints
	return takesCheckpoints && len(port.Strings(g.Attrs, "checkpoint")) > 0 && !ct.has(g.Key)
}

// recordDownload records the result of the capture in which a batch of packages downloads its files. ct may be nil.
func (ct *checkpointTaker) recordDownload(turns []*port.Turn, err error) {
	if ct == nil || turns[0].Sort != port.PackageSort {
		return
	}
	for _, t := range turns {
		ct.isUnused[keyOfTurn(t)] = err != nil
	}
}

// deleteUnused deletes the checkpoints that precede no migration. They would count as failed attempts, and golem would
// recommend restoring their older data. ct may be nil.
func (ct *checkpointTaker) deleteUnused() (err error) {
	if ct == nil {
		return nil
	}
	ct.taken = slices.DeleteFunc(ct.taken, func(c *checkpoint.Checkpoint) bool {
		if ct.isUnused[c.Key] {
			err = errors.Join(err, ct.store.Delete(c))
		}
		return ct.isUnused[c.Key]
	})
	return err
}

// take is port.World.Checkpoint.
func (ct *checkpointTaker) take(ctx context.Context, set port.DataSet) error {
	x := ct.x
	if ct.has(set.Key) || x.isRefiring || len(set.Items) == 0 {
		return nil
	}
	if err := x.ensureBegun(); err != nil { // the checkpoint is known by the run's revision
		return &journalError{err}
	}
	leaf := x.retrier.leaf
	set.Services = slices.Concat(set.Services, checkpoint.ServicesFor(set.Key, plan.GlyphsOfLeaf(ct.scroll, leaf)))
	x.changes.recordProgram()
	defer x.beginHostWrite()()
	c, notes, err := ct.copyData(ctx, set)
	for x.retrier.makeRoomAfter(err) {
		c, notes, err = ct.copyData(ctx, set)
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

func (ct *checkpointTaker) copyData(ctx context.Context, set port.DataSet) (c *checkpoint.Checkpoint, notes []string, err error) {
	x := ct.x
	if c, err = ct.store.Survey(ctx, set); err != nil {
		return nil, nil, err
	}
	c.Scroll, c.Leaf, c.Revision, c.RunStarted, c.TakenAt = x.record.Lineage, x.retrier.leaf, x.plan.Revision+1, x.record.Started, x.record.now()
	setVersions(x.plan, c)
	notes, err = ct.store.Take(ctx, c)
	return c, notes, err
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
	return "nothing has migrated; mend that and apply again, or go on without a way back: write " + checkpoint.OptOut +
		", or run golem apply --no-checkpoint"
}

// takeCheckpointsBefore takes the checkpoints of the turns whose kinds leave that to the engine.
func (x *executor) takeCheckpointsBefore(ctx context.Context, turns []*port.Turn) error {
	if x.world.Checkpoint == nil {
		return nil
	}
	for _, t := range turns {
		set, mayMigrate, err := plan.DataOf(ctx, x.world, t)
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

// startStoppedAfter is startStopped for a leaf that has ended, perhaps by its undo. It also deletes unused checkpoints.
func (x *executor) startStoppedAfter(ctx context.Context, leaf string) {
	if err := errors.Join(x.startStopped(ctx), x.checkpoints.deleteUnused()); err != nil {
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
		defer x.recordUnitStart()
		return x.mover.startAfter(ctx, x.world, leaf)
	}
	return x.startStopped(ctx)
}

// useCheckpoints lets the kinds take checkpoints, if the run is an apply.
func (e *engine) useCheckpoints(x *executor) error {
	if x.mover = e.mover; x.mover != nil {
		return x.ensureBegun() // the move needs a revision, even if the code is in place
	}
	x.retrier.makeRoom = e.sweeper().makeRoomAfter
	if e.Back == nil && e.Scroll != nil {
		x.checkpoints = &checkpointTaker{x: x, scroll: e.Scroll, store: backup.Checkpoints(x.world), isUnused: map[scrolls.Key]bool{}}
		x.world.Checkpoint = x.checkpoints.take
	}
	return nil
}

// reviewCheckpoints runs after the commit. It deletes the checkpoints that have expired, and names the way back for those of
// failed leaves.
func (e *engine) reviewCheckpoints() {
	if !e.record.hasBegun || e.mover != nil {
		return
	}
	e.sweeper().trim()
	if h, err := revisions.ReadCheckpointHistory(e.Journal, e.Host, e.Lineage); err != nil {
		e.report.Notes = append(e.report.Notes, "golem could not read the checkpoints: "+port.Sentence(err))
	} else {
		e.report.addWayBack(h)
	}
}

// cleanUpCheckpoints deletes the unfinished copies of a killed run, and starts the services that it had stopped for them.
func (rc *recoverer) cleanUpCheckpoints(ctx context.Context) error {
	if store := checkpoint.StoreOn(rc.host); !store.HasPending() {
		return store.CleanUp(ctx)
	}
	if err := withCheckpoints(rc.journal, rc.host, func(store checkpoint.Store) error { return store.CleanUp(ctx) }); err != nil {
		return &TouchedError{fmt.Errorf("start the services after an interrupted checkpoint: %w", err)}
	}
	return nil
}

// isMovingData reports whether a killed rollback has left its move unfinished.
func (rc *recoverer) isMovingData() bool {
	m, err := checkpoint.StoreOn(rc.host).PendingMove()
	return m != nil || err != nil // finishMove reports the error
}

// lacksCheckpoint reports whether a trigger runs a migration whose checkpoint a crashed apply has not finished.
func (rc *recoverer) lacksCheckpoint(snap *state.Snapshot, t plan.Trigger) (bool, error) {
	run := snap.Dead.Run
	isMigration := t.Action == "run" && len(port.Strings(t.Glyph.Attrs, "checkpoint")) > 0
	if !isMigration || run.GoesBack() {
		return false, nil
	}
	all, err := checkpoint.StoreOn(rc.host).List()
	isOwn := func(c *checkpoint.Checkpoint) bool {
		return c.Key == t.Glyph.Key && c.Revision == snap.Revision(run.Lineage)+1
	}
	return !slices.ContainsFunc(all, isOwn), err
}

// withCheckpoints calls use with a store that can start services, outside a plan.
func withCheckpoints(j *state.Journal, h *host.Host, use func(checkpoint.Store) error) error {
	snap, err := j.Snapshot()
	if err != nil {
		return err
	}
	w := port.NewWorld(h, j)
	defer w.Close()
	w.SetRecords(snap.Records)
	return use(backup.Checkpoints(w))
}
