package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Enact undoes what ran before, if that is no longer what is declared, and runs what is.
func (c commands) Enact(ctx context.Context, w *port.World, store port.Store, m change) error {
	old, next := parts(m)
	if m.Undo {
		return c.undo(ctx, w, store, m, old, next)
	}
	undone, ranUndo := m.From.Undone, false
	if old != nil && hasUndo(old) && mayHaveRun(m.From, old) && (next == nil || runID(old) != runID(next) && m.To.way == replacing) {
		if err := run(ctx, w, old, "undo"); err != nil {
			return &StuckUndoError{old.Key, err}
		}
		undone, ranUndo = true, true
	}
	if m.To.out != nil {
		return putCaptured(ctx, w, store, m, next)
	}
	if m.To.back != nil {
		if err := undoFiles(ctx, w, store, m, ranUndo); err != nil {
			return err
		}
	}
	if m.To.Ran == "" || m.To.way == restoring {
		return nil
	}
	err := runAndCheck(ctx, w, next)
	left := m.To
	if errors.Is(err, unix.ENOENT) { // it did not start: there is nothing to undo of it
		left = State{Undone: undone}
	}
	m.Step.Expect = host.Encode(left)
	return err
}

// putCaptured puts in place what a command changed in the copy of the host.
func putCaptured(ctx context.Context, w *port.World, store port.Store, m change, g *scrolls.Glyph) error {
	out := m.To.out
	err := systemctl(ctx, w, "stop", m.To.stops)
	if err == nil {
		err = capture.Put(ctx, w.Host, w.Blobs, port.KeeperFor(store, m.Step), out.Paths)
	}
	_ = out.Close() // what is left of the layers, the next run clears
	w.Host.ForgetNames()
	if err == nil && out.Libraries {
		err = changeset.Refresh(ctx, w.Host, w.Timeout)
	}
	if err != nil {
		return &PutError{err}
	}
	return checkGuards(ctx, w, g)
}

// undoFiles carries out the undo of a change set. ranUndo says that the command's own undo ran since it was worked out.
func undoFiles(ctx context.Context, w *port.World, store port.Store, m change, ranUndo bool) error {
	var before State
	if err := json.Unmarshal(m.Step.Inverse, &before); err != nil {
		return fmt.Errorf("read the step on %s: %w", m.Resource, err)
	}
	w.Forget()
	_, err := m.To.back.Finish(ctx, w, port.KeeperFor(store, m.Step), m.To.stops, ranUndo)
	if err != nil {
		return err
	}
	var stopped []string
	for _, step := range m.To.undoes {
		stopped = append(stopped, step.Stopped...)
	}
	return errors.Join(refresh(ctx, w, before.Held), startAgain(ctx, w, stopped))
}

// undoStep undoes the changes of a step to files, however far it came. ran says that the step ran a command: data that
// was born since goes to the backups.
func undoStep(ctx context.Context, w *port.World, store port.Store, m change, ran bool) error {
	held := m.To.Held
	if held == nil {
		return nil
	}
	if err := held.Paths.Open(w.Blobs); err != nil {
		return err
	}
	rules := changeset.Rules{Mode: changeset.Plain}
	if ran {
		rules = changeset.Rules{Mode: changeset.Evict, Explains: shippedFiles(w.Host)}
	}
	if err := changeset.Undo(ctx, w, port.KeeperFor(store, m.Step), held.paths(), rules); err != nil {
		return err
	}
	return errors.Join(refresh(ctx, w, held), startAgain(ctx, w, held.Stopped))
}

// refresh makes the cache of libraries anew, if a set calls for that.
func refresh(ctx context.Context, w *port.World, held *Held) error {
	if !held.Libraries {
		return nil
	}
	return changeset.Refresh(ctx, w.Host, w.Timeout)
}

// A StuckUndoError says that the undo of an earlier run fails. It will fail again on every try.
type StuckUndoError struct {
	Key scrolls.Key
	Err error
}

func (e *StuckUndoError) Error() string { return e.Err.Error() }

func (e *StuckUndoError) Unwrap() error { return e.Err }

// Hint says how to get past it.
func (e *StuckUndoError) Hint() string {
	return fmt.Sprintf("apply it once with an undo that works, and run as it was: that runs nothing; or let go of what it did: golem state forget %s", e.Key)
}

// undo undoes a step, however far it came. It undoes what the step ran or was about to run.
// Then it runs again what the step had undone, unless the guards say that this is not needed.
func (commands) undo(ctx context.Context, w *port.World, store port.Store, m change, old, next *scrolls.Glyph) error {
	if m.From.Ran != "" && hasUndo(next) && !m.To.Rerun {
		if err := run(ctx, w, next, "undo"); err != nil {
			return err
		}
	}
	if err := undoStep(ctx, w, store, m, captures(next)); err != nil {
		return err
	}
	if m.To.Ran == "" || m.To.Rerun || m.To.Ran == m.From.Ran || !hasUndo(old) || captures(old) {
		return nil
	}
	if hasGuards(old) {
		said, err := askGuards(ctx, w, old)
		if err != nil || said.unsure == "" && !said.runs {
			return err
		}
	}
	err := run(ctx, w, old, "run")
	if err == nil || next != nil {
		return err
	}
	// What it needs may have gone with another leaf. Half a run is undone again, as far as that can be.
	_ = run(ctx, w, old, "undo")
	return &port.StandsError{Err: err}
}

// Stays says what cannot be undone of a step.
func (commands) Stays(m change, whole bool) string {
	_, next := parts(m)
	switch {
	case next == nil || m.From.Ran == "" || captures(next):
		return ""
	case m.To.Rerun:
		return `on_change is "rerun", so its undo was not run: what this run of it did stays`
	case hasUndo(next):
		return ""
	case whole:
		return "it ran and has no undo: what it did stays"
	}
	return "it is not known whether it took effect: it was run, or was about to be, and has no undo"
}
