package dnf

import (
	"context"
	"errors"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
	"golem/state"
)

// Sweep is a part of the port.ResourceType. A removal takes its dependencies along by itself. So Sweep asks dnf only if a package
// had to stay for another one, which is gone now or never came, or for dnf's settings, which have changed.
func (Reconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	all, err := readOriginals(w)
	if err != nil {
		return nil, err
	}
	held := slices.DeleteFunc(all.packages(), func(name string) bool { return all.entries[name].HeldBy == "" })
	if len(held) == 0 || !w.Host.Booted || !rpm.Manages(w.Host) {
		return nil, nil
	}
	b, err := newBatch(ctx, w, nil)
	if err != nil {
		return nil, err
	}
	settings := settingsMark(w)
	freed := slices.DeleteFunc(held, func(name string) bool {
		by := all.entries[name].HeldBy
		return (by == settings && !b.expectsNoLock()) || len(b.before.packages[by]) > 0
	})
	if len(freed) == 0 || len(b.view.unresolved) > 0 {
		return nil, nil
	}
	err = b.restore(nil)
	if errors.As(err, new(*libdnf.Failure)) { // that must not stop the run's other work
		addNote(w, "A later run removes the packages that nothing needs any more. "+port.Sentence(err))
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	names := b.before.changedNames(b.after)
	if len(names) == 0 { // the journal must still learn of a new obstacle
		names = slices.DeleteFunc(freed, func(name string) bool {
			return b.originals.entries[name] != nil && b.originals.entries[name].HeldBy == all.entries[name].HeldBy
		})
	}
	var outs []*port.Turn
	for _, name := range names {
		awaitsUnlock := !w.Applying && all.entries[name] != nil && all.entries[name].HeldBy == settings
		hasRecord := w.Record(Sort, name) != nil && !awaitsUnlock // a plan still sees the record of a glyph that it removes
		if !hasRecord && w.Declares(Sort, name) == nil {          // the step would delete a glyph's record
			out := sweepTurn(name, b.before.packages[name], b.after.packages[name])
			turnOf(out).awaitsUnlock = awaitsUnlock
			outs = append(outs, out)
		}
	}
	return outs, nil
}

func sweepTurn(name string, now, to versions) *port.Turn {
	request := port.Request{Sort: Sort, Resource: name, LastWave: true}
	t := &turn{Request: request, glyph: &scrolls.Glyph{Key: keyOf(name)}, args: arguments{name: name}, name: name, now: now, to: to}
	out := &port.Turn{Request: request, Work: t}
	t.describe(out)
	return out
}

// TellByProduct is a part of the port.ResourceType.
func (Reconciler) TellByProduct(out *port.Turn) *port.ByProduct {
	t, ok := out.Work.(*turn)
	if !ok || t.now.same(t.to) {
		return nil
	}
	told := &port.ByProduct{Title: dependenciesTitle, Name: string(t.glyph.Key), Op: state.Remove}
	if len(t.to) > 0 {
		told.Op, told.Why = state.Replace, "version "+t.to.text()+", the original, comes back"
	}
	if t.awaitsUnlock {
		told.Why = port.JoinReasons(told.Why, "only if its lock is gone by then")
	}
	return told
}
