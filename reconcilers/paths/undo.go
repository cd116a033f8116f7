package paths

import (
	"context"
	"encoding/json"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// readStep reads what was there before a step, and what it was to leave.
func readStep(s *state.Step) (before host.Node, exp expectation, err error) {
	if err := json.Unmarshal(s.Inverse, &before); err != nil {
		return before, exp, fmt.Errorf("read the inverse of %s: %w", host.Quoted(s.Resource), err)
	}
	if err := json.Unmarshal(s.Expect, &exp); err != nil {
		return before, exp, fmt.Errorf("read the step on %s: %w", host.Quoted(s.Resource), err)
	}
	return before.Whole(), exp, nil
}

// Undo implements port.Reconciler. A file that the step only edited may hold what others wrote since:
// then only golem's part is undone.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	before, exp, err := readStep(s)
	if err != nil {
		return err
	}
	if before.Type == exp.Node.Type && host.Differs(before, exp.Node) == "" && len(exp.Parents) == 0 {
		return nil // the step did not touch the host
	}
	u := swap.Reversal{Path: s.Resource, Before: before, After: exp.Node, Temp: exp.Temp, Around: w.Around}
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
	return swap.Undo(ctx, w.Host, w.Blobs, port.KeeperFor(store, s), u)
}

// Foresee implements port.Reconciler.
func (Reconciler) Foresee(w *port.World, s *state.Step) error {
	before, exp, err := readStep(s)
	if err != nil {
		return err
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
