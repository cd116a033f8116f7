package file

import (
	"context"
	"encoding/json"
	"fmt"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// readStep decodes the path's state before a step, and the step's intended result.
func readStep(s *state.Step) (before host.Node, exp expectation, err error) {
	if err := json.Unmarshal(s.Inverse, &before); err != nil {
		return before, exp, fmt.Errorf("read the inverse of %s: %w", host.Quoted(s.Resource), err)
	}
	if err := json.Unmarshal(s.Expect, &exp); err != nil {
		return before, exp, fmt.Errorf("read the step on %s: %w", host.Quoted(s.Resource), err)
	}
	return before.Whole(), exp, nil
}

// Undo implements port.Reconciler. If the step only edited a file, later changes by others are preserved.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	before, exp, err := readStep(s)
	if err != nil {
		return err
	}
	if err := restoreDist(ctx, w, store, s, exp.Dist); err != nil {
		return err
	}
	if before.Type == exp.Node.Type && host.Differs(before, exp.Node) == "" && len(exp.Parents) == 0 {
		return nil // the step did not touch the host
	}
	u := replace.Reversal{Path: s.Resource, Before: before, After: exp.Node, Temp: exp.Temp, AsideWas: exp.AsideWas, Around: remakeParents(w, s)}
	for _, up := range exp.Parents {
		u.Made = append(u.Made, string(up.Path))
	}
	defer w.Forget()
	if editsOnly(s, before, exp.Node) {
		e := &unedit{w: w, step: s, before: before, after: exp.Node}
		if done, err := e.undo(ctx, store, u); done || err != nil {
			return err
		}
	}
	if createsDir(before, exp.Node) {
		return undoNewDir(ctx, w, store, s, u)
	}
	return replace.Undo(ctx, w.Host, w.Blobs, port.KeeperFor(store, s), u)
}

// createsDir reports whether a step puts a new directory at its path.
func createsDir(before, after host.Node) bool {
	return before.Type != host.Dir && after.Type == host.Dir && after.Aside == ""
}

// undoNewDir undoes a step that created a directory. A directory that programs have written into is kept, as in a
// destroy, or renamed if a file or link must be restored at its path.
func undoNewDir(ctx context.Context, w *port.World, store port.Store, s *state.Step, u replace.Reversal) error {
	keep := port.KeeperFor(store, s)
	b := replace.NewBatch(w.Host, w.Blobs, keep, 1)
	defer b.Close()
	if err := b.ClearTemp(u); err != nil { // an earlier attempt may have left the directory under its temporary name
		return err
	}
	w.Forget()
	switch why, err := whyDirStays(w, u.Path); {
	case err != nil:
		return err
	case why != "" && u.Before.Type == host.Absent:
		s.Stays = "the directory stays: " + why
		return nil
	case why != "":
		move := replace.Reversal{Path: u.Path, Before: host.Nothing(), After: u.After, Temp: u.Temp}
		if move.After.Aside, err = freeAsideName(w, u.Path); err != nil {
			return err
		}
		if err := replace.Undo(ctx, w.Host, w.Blobs, keep, move); err != nil {
			return err
		}
		s.Stays = "the directory moved to " + host.Quoted(path.Join(path.Dir(u.Path), move.After.Aside)) + ": " + why
	}
	return replace.Undo(ctx, w.Host, w.Blobs, keep, u)
}

// whyDirStays returns why an undo cannot remove the directory at a path; "" if it can, or if there is no directory.
func whyDirStays(w *port.World, dir string) (string, error) {
	now, err := w.Host.Observe(w.Dirs, dir, 0)
	if err != nil || now.Type != host.Dir {
		return "", err
	}
	if now.Mount {
		return "a file system is mounted on it", nil
	}
	names, err := w.Names(dir)
	if err != nil || len(names) == 0 {
		return "", err
	}
	return "it holds " + port.SomeNames(names), nil
}

// restoreDist recreates a file like app.conf.dpkg-dist, whose content s had moved into place. dist may be nil.
func restoreDist(ctx context.Context, w *port.World, store port.Store, s *state.Step, dist *removedFile) error {
	if dist == nil {
		return nil
	}
	defer w.Forget()
	u := replace.Reversal{
		Path: string(dist.Path), Before: dist.Node.Whole(), After: host.Nothing(),
		Temp: dist.Temp, Around: remakeParents(w, s),
	}
	return replace.Undo(ctx, w.Host, w.Blobs, port.KeeperFor(store, s), u)
}

// remakeParents returns a function that supplies the mode and owner for each missing parent directory that an undo
// recreates. A directory that the journal does not know, like the home of a removed user, is recorded as created by
// golem, so that a later cleanup removes it.
func remakeParents(w *port.World, s *state.Step) func(string, host.Node) host.Node {
	return func(dir string, above host.Node) host.Node {
		n := w.Around(dir, above)
		if _, known := w.MadeDir(dir); !known && !w.HasPathRecord(dir) {
			made := &state.Entry{Sort: port.PathSort, Resource: dir, Body: host.Encode(port.LedgerBody{Made: true, Node: n})}
			s.Ledger = append(s.Ledger, state.LedgerChange{Sort: port.PathSort, Resource: dir, Before: made}) // undoing s writes Before to the journal
		}
		return n
	}
}

// Foresee implements port.Reconciler. It records in w how undoing s would change the path, without touching the host.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	before, exp, err := readStep(s)
	if err != nil {
		return err
	}
	if exp.Dist != nil {
		w.SetPlanned(string(exp.Dist.Path), exp.Dist.Node.Whole())
	}
	if exp.Temp != "" {
		w.SetPlanned(path.Join(path.Dir(s.Resource), exp.Temp), host.Nothing())
	}
	if before.Type == host.Absent && createsDir(before, exp.Node) {
		if why, err := whyDirStays(w, s.Resource); err != nil || why != "" {
			return err
		}
	}
	if before.Type == host.File && before.Hash == exp.Node.Hash && exp.Node.Type == host.File {
		return nil // the file on the host has these bytes, and can be read there
	}
	if editsOnly(s, before, exp.Node) {
		if before, err = (&unedit{w: w, step: s, before: before, after: exp.Node}).foresee(); err != nil {
			return err
		}
	}
	w.SetPlanned(s.Resource, before)
	for _, up := range exp.Parents {
		w.SetPlanned(string(up.Path), host.Nothing())
	}
	return nil
}
