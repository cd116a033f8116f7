package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// This file records the steps of captured commands. Such a command runs on a copy of the host before its step's intent,
// because only then is the step's inverse known.

// captureFiles finds out what a step changes, and stores every byte that its undo will need.
func captureFiles(ctx context.Context, w *port.World, store port.Store, t *port.Turn) error {
	work, ok := t.Work.(*single.Work[State])
	if !ok {
		return nil
	}
	was, err := heldBy(w, t.Step.Before)
	if err != nil {
		return err
	}
	c, declared := &work.Change, len(t.Set) > 0
	before := c.From
	before.Rerun = declared && (c.To.way == rerunning && c.From.Ran != "" || c.To.way == repairing && reruns(t.Set[0]))
	switch {
	case t.Acts && c.To.back != nil:
		before.Held, err = captureUndo(w, store, t, c.To, was)
	case t.Acts && c.To.runs && captures(t.Set[0]):
		before.Held, err = captureRun(ctx, w, store, t, c, was)
	case was != nil && declared:
		t.Step.After.Layers[0].Inverse = t.Step.Before.Layers[0].Inverse
	}
	if t.Acts {
		t.Step.Inverse = host.Encode(before)
	}
	return err
}

// captureUndo records a step that undoes a change set, or restores an earlier version. It returns the step's changes.
func captureUndo(w *port.World, store port.Store, t *port.Turn, s State, was *Held) (*Held, error) {
	step := &Held{Libraries: was != nil && was.Libraries, Stopped: s.stops, Data: dataOf(s.back)}
	if s.way == restoring {
		all := changeset.Compose(w.Host, w.Blobs, was.paths(), s.back.Paths)
		step.Libraries = step.Libraries || slices.ContainsFunc(s.undoes, func(h *Held) bool { return h.Libraries })
		if err := recordSet(w, store, t, was, all, step); err != nil {
			return nil, err
		}
	} else if err := s.back.Bequeath(w, store, t); err != nil {
		return nil, err
	}
	changeset.Disinherit(w, t, ownerOf(t.Resource))
	t.Touches = append(t.Touches, changeset.Names(s.back.Paths)...)
	var err error
	step.Paths, err = changeset.KeepBack(w, store, s.back)
	return step, err
}

// recordSet puts all that there is to undo after a step into the command's layer.
func recordSet(w *port.World, store port.Store, t *port.Turn, was *Held, all []changeset.Path, step *Held) error {
	const coarse = 50 * time.Millisecond // files get their times from a clock that lags
	held := Held{Libraries: step.Libraries, Data: step.Data, Since: time.Now().Add(-coarse).UnixNano()}
	if was != nil {
		held.Libraries, held.Since = held.Libraries || was.Libraries, was.Since
	}
	others, err := otherSets(w, t.Resource)
	if err != nil {
		return err
	}
	all = withParents(w, all)
	changeset.Sort(all)
	changeset.Stamp(all, was.paths(), others)
	if err := changeset.Keep(w, store, all); err != nil {
		return err
	}
	if held.Paths, err = changeset.Record(store, all); err != nil {
		return err
	}
	t.Step.After.Layers[0].Inverse = host.Encode(held)
	changeset.Disinherit(w, t, ownerOf(t.Resource))
	return nil
}

// captureRun runs a command on a copy of the host, unless it ran for the plan. It returns the step's changes.
func captureRun(ctx context.Context, w *port.World, store port.Store, t *port.Turn, c *change, was *Held) (step *Held, err error) {
	g := t.Set[0]
	out := tried(w.Host, g)
	if out == nil {
		if out, err = runOver(ctx, w, t.Resource, g, c.To, was, false); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, out.Close())
		}
	}()
	if err := checkOutcome(ctx, w, g, out); err != nil {
		return nil, err
	}
	if c.To.way == repairing && was != nil {
		keepOwners(out.Paths, was)
		out.Held = changeset.Compose(w.Host, w.Blobs, was.paths(), out.Paths)
	}
	step = &Held{Libraries: out.Libraries}
	if found := c.To.found; found != nil {
		step.Data = dataOf(found)
		backUpOverwritten(w, t, out.Paths, was, found)
		if step.Stopped, err = changeset.RunningUnits(ctx, w, changeset.UnitsThatGo(w, out.Paths)); err != nil {
			return nil, err
		}
	}
	if err := changeset.Keep(w, store, out.Paths); err != nil {
		return nil, err
	}
	if step.Paths, err = changeset.Record(store, out.Paths); err != nil {
		return nil, err
	}
	all, err := heldAfter(w, t.Resource, out)
	if err == nil {
		err = recordSet(w, store, t, was, all, step)
	}
	c.To.out, c.To.stops = out, step.Stopped
	t.Touches = append(t.Touches, changeset.Names(out.Paths)...)
	if t.Planned != nil { // the report tells of the plan's turns
		t.Planned.Units = slices.Concat(stopEffects(g.Key, step.Stopped), unitsToStart(g, out))
	}
	return step, err
}

// checkOutcome makes sure that the changes of a command can be put in place, and keeps it so until out is closed.
func checkOutcome(ctx context.Context, w *port.World, g *scrolls.Glyph, out *capture.Outcome) error {
	if out.Packages != nil {
		return &capture.PackagesError{Names: out.Packages}
	}
	if err := out.Hold(ctx, w.Host); err != nil {
		if tried(w.Host, g) != nil {
			return &PutError{err} // what was approved is not run again
		}
		return err
	}
	return managedElsewhere(w, out.Paths)
}

// heldAfter returns all that there is to undo once a command's changes are in place. Files of earlier versions that are
// gone leave the set. Files of another set that the command wrote again join it, so that they stay for it.
func heldAfter(w *port.World, resource string, out *capture.Outcome) ([]changeset.Path, error) {
	changed, dirs := changeset.Index(out.Paths), w.Host.NewDirs()
	defer dirs.Close()
	var all []changeset.Path
	for _, p := range out.Held {
		there, err := changed[string(p.Path)] != nil || !p.Made(), error(nil)
		if !there {
			there, err = changeset.IsThere(w.Host, dirs, string(p.Path))
		}
		if err != nil {
			return nil, err
		}
		if there {
			all = append(all, p)
		}
	}
	others, err := otherSets(w, resource)
	taken := changeset.Index(out.Held)
	for _, o := range others {
		theirs := changeset.Index(o.Paths)
		for i, p := range out.Rewritten {
			if at := string(p.Path); theirs[at] != nil && taken[at] == nil && !changeset.IsAccounts(at) {
				all, taken[at] = append(all, p), &out.Rewritten[i]
			}
		}
	}
	return all, err
}

// backUpOverwritten notes the backups of a new version: the bytes of others that it overwrites or removes, and the
// generated configuration of data that it makes anew.
func backUpOverwritten(w *port.World, t *port.Turn, changes []changeset.Path, was *Held, found *changeset.Return) {
	own, data, reasons := changeset.Index(was.paths()), found.DataPaths(), map[string]string{}
	for _, k := range found.Backups() {
		reasons[k.Path] = k.Reason
	}
	for i := range changes {
		p, at := &changes[i], string(changes[i].Path)
		reason := reasons[at]
		if reason == "" && (own[at] != nil || changeset.Within(at, data...)) && !changeset.IsCache(at) && changeset.Overwrites(w, own[at], p) {
			reason = "changed since the command ran, and overwritten by its new version"
		}
		if reason != "" && p.Before.Type != host.Absent && !p.Before.SameContent(p.After) {
			t.Displaces = append(t.Displaces, port.KeptNote(at, p.Before, reason))
		}
	}
}

// runOver runs a glyph's command on a copy of the host. s says how it meets the version that ran.
func runOver(ctx context.Context, w *port.World, resource string, g *scrolls.Glyph, s State, was *Held, packages bool) (*capture.Outcome, error) {
	c, err := commandOf(ctx, w, g, "run")
	if err != nil {
		return nil, err
	}
	o := capture.Options{
		Reach: port.Strings(g.Attrs, "reach"), Only: port.Strings(g.Attrs, "capture"), Blobs: w.Blobs, Packages: packages,
		Replaces: was.paths(), TakeOff: &changeset.Return{},
	}
	switch {
	case was == nil:
	case s.way == replacing:
		o.TakeOff = s.found
	case s.way == repairing:
		// The command finds the host as it was before its first run. Of its changes, only the missing ones count.
		rules, err := rulesFor(w, resource, was, changeset.Plain)
		if err == nil {
			o.TakeOff, err = changeset.Plan(w, was.paths(), rules)
		}
		if err != nil {
			return nil, err
		}
		o.Counts = repairs(w, g, was, s.found)
	}
	out, said, err := capture.Run(ctx, w.Host, c, o)
	failed, ran := errors.AsType[*host.CommandError](err)
	if over, ok := errors.AsType[*capture.FailedError](err); ok && ran {
		over.Err = ranBadly(g, "run", c, said, failed)
		return nil, over
	}
	return out, err
}

// managedElsewhere refuses a capture that changes a file which another glyph declares as a whole.
func managedElsewhere(w *port.World, paths []changeset.Path) error {
	for _, at := range changeset.Names(paths) {
		var holder scrolls.Key
		if rec := w.Record(port.PathSort, at); rec != nil {
			for _, l := range rec.Layers {
				if l.Glyph.Kind == "file" || l.Glyph.Kind == "link" {
					holder = l.Key
				}
			}
		}
		for _, h := range w.HoldersOf(at) {
			if h.Entry.Type != host.Dir {
				holder = h.Layer.Key
			}
		}
		if holder != "" {
			return &capture.RefusedError{Why: fmt.Sprintf("it changes %s, which %s manages", host.Quoted(at), holder)}
		}
	}
	return nil
}

// A PutError says that what a command changed could not be put in place. The layers are gone, so that only a new run
// can try again.
type PutError struct{ Err error }

func (e *PutError) Error() string { return "put what it changed in place: " + e.Err.Error() }

func (e *PutError) Unwrap() error { return e.Err }

// Retryable says that the next apply runs the command anew.
func (*PutError) Retryable() bool { return false }
