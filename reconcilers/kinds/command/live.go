package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// This file implements `capture = "live"`. The command runs on the real host after its step is journaled, and package
// watch logs its changes. Until the changes are moved to the journal, an undo reads them from that log.

const captureLive = "live"

// isLive reports whether g, which may be nil, has `capture = "live"`.
func isLive(g *scrolls.Glyph) bool { return g != nil && argumentsOf(g.Attrs).isLive }

// liveLimits is the plan's warning about the effects of a live command that golem cannot record.
const liveLimits = "what it does beyond files and units stays, like SQL sent to a server that was there, containers, mounts, and the packet filter"

// sawNoFile is the text for a command with `capture = "live"` and no recorded file changes. It is worded cautiously, because
// a daemon may have changed files at the command's request.
const sawNoFile = "golem saw no change of a file"

// canWatch returns an error if golem cannot watch a live command on this host.
func canWatch(h *host.Host) error {
	if err := capture.CanWatch(h); err != nil {
		err = fmt.Errorf("golem cannot watch a command here: %w; run it on a copy of the host instead", err)
		return &port.AttrError{Attr: "capture", Summary: "Command's changes cannot be recorded", Err: err}
	}
	return nil
}

// runLive runs a command on the real host, and records its changes in the journal.
func runLive(ctx context.Context, w *port.World, store port.Store, m change) error {
	g := m.Glyph
	c, err := commandOf(ctx, w, g, "run")
	if err != nil {
		return err
	}
	if err := store.NoteUndo(m.Step.ID, ""); err != nil { // clear the changes of an earlier attempt
		return err
	}
	log, err := w.Logs().Begin(state.CommandLog(m.Step.ID))
	if err != nil {
		return err
	}
	left, said, ranErr := capture.RunLive(ctx, w.Host, attended(w.Host, c), log)
	w.Host.ForgetNames()
	w.Forget()
	out, step, err := recordLive(context.WithoutCancel(ctx), w, store, m.Step, m.To.baseline)
	if err != nil {
		return errors.Join(ranErr, err)
	}
	session := capture.SessionOf(w.Host)
	failed, ran := errors.AsType[*host.CommandError](ranErr)
	exitedNonZero := ran && failed.Code > 0
	switch {
	case exitedNonZero && session.Asks && len(out.Paths) > 0:
		out.Failed = failed.Err.Error()
	case ran:
		return retryIfSafe(g, true, commandError(g, "run", c, said, failed))
	case ranErr != nil:
		return ranErr
	}
	out.Ended = left
	if session.Keep != nil {
		listing, err := newLister(w, w.Host, out).list(true)
		if err == nil {
			err = session.Keep(changedText(out, true), listing)
		}
		if err != nil {
			return err
		}
	}
	if err := addLiveToRecord(w, store, m, out, step); err != nil {
		return err
	}
	return checkGuards(ctx, w, g)
}

// recordLive moves the changes of a live command from its log into the journal.
func recordLive(ctx context.Context, w *port.World, store port.Store, s *state.Step, before *capture.Baseline) (*capture.Outcome, *Held, error) {
	log := state.CommandLog(s.ID)
	if _, err := w.Logs().Verify(log); err != nil {
		return nil, nil, err
	}
	out, err := capture.ReadLive(ctx, w.Host, w.Logs().File(log), before)
	if err != nil {
		return nil, nil, err
	}
	set := out.Paths
	for i := range set {
		p := &set[i]
		if p.Before.Src != nil && !p.Before.SameContent(p.After) {
			if p.Before.Blob, err = storeStream(store, p.Before); err != nil {
				return nil, nil, host.Wrap(err, "keep", string(p.Path))
			}
		}
		p.Before.Src = nil
	}
	if err := changeset.Keep(w, store, set); err != nil {
		return nil, nil, err
	}
	for i := range set {
		set[i].After.Src = nil // the log is about to be deleted
	}
	step := &Held{Libraries: out.Libraries, Units: out.Actions, Packages: out.Versions, Kernel: out.Kernel, Ran: true, Since: out.Began}
	if step.Paths, err = changeset.Record(store, out.Paths); err != nil {
		return nil, nil, err
	}
	if err := store.NoteUndo(s.ID, string(host.Encode(step))); err != nil {
		return nil, nil, err
	}
	return out, step, w.Logs().Drop(log)
}

func storeStream(store port.Store, n host.Node) (string, error) {
	src, err := n.Src()
	if err != nil {
		return "", err
	}
	defer src.Close()
	return store.PutStream(src)
}

// addLiveToRecord adds the changes of a run on the real host to the command's undo data. It also backs up other people's
// edits and data that the run overwrote.
func addLiveToRecord(w *port.World, store port.Store, m change, out *capture.Outcome, step *Held) error {
	t, was := m.To.turn, m.To.was
	if found := m.To.found; found != nil {
		step.Data = dataOf(found)
		keep := port.KeeperFor(store, m.Step)
		for _, p := range overwritten(w, out.Paths, was, found) {
			if err := keep(string(p.path.Path), p.path.Before, p.reason, nil); err != nil {
				return err
			}
		}
	}
	out.Held = changeset.Compose(w.Host, w.Blobs, was.paths(), out.Paths)
	all, err := heldAfter(w, t.Resource, out)
	if err != nil {
		return err
	}
	t.Warnings = append(t.Warnings, rpmWarnings(w.Host, m.Glyph, out)...)
	t.Touches = append(t.Touches, changeset.Names(out.Paths)...)
	if t.Planned != nil { // the final report is built from the plan's entries, so add the systemctl calls there
		t.Planned.Units = askedEffects(m.Glyph, out.Actions)
	}
	return recordSet(w, store, t, was, all, step, step)
}

// liveChanges returns the changes of a command with `capture = "live"`, given the journal entry of its run. It also works for
// an interrupted run. It returns nil if the command never started.
func liveChanges(ctx context.Context, w *port.World, store port.Store, s *state.Step, before *capture.Baseline) (*Held, error) {
	note, err := store.UndoNote(s.ID)
	if err != nil {
		return nil, err
	}
	if note == "" {
		if isBegun, err := w.Logs().Verify(state.CommandLog(s.ID)); err != nil || !isBegun {
			return lastRun(s), err
		}
		_, step, err := recordLive(ctx, w, store, s, before)
		return step, err
	}
	var step Held
	if err := json.Unmarshal([]byte(note), &step); err != nil {
		return nil, fmt.Errorf("read what %s changed: %w", s.Resource, err)
	}
	return &step, w.Logs().Drop(state.CommandLog(s.ID))
}

// lastRun returns the changes that a finished command with `capture = "live"` stored in the given journal entry, or nil.
func lastRun(s *state.Step) *Held {
	var held Held
	if s.After == nil || len(s.After.Layers) == 0 || json.Unmarshal(s.After.Layers[0].Inverse, &held) != nil {
		return nil
	}
	return held.Last
}

// staysInKernel returns a warning about a live command's kernel changes that are still in effect, or nil.
func staysInKernel(ctx context.Context, h *host.Host, originals capture.Kernel) ([]string, error) {
	left, err := originals.Differing(ctx, h)
	if err != nil || len(left) == 0 {
		return nil, err
	}
	return []string{"its change of " + phrases.AndList(left.Names()) + " stays in the kernel; undo it yourself, or reboot"}, nil
}
