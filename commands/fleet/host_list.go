package fleet

import (
	"context"
	"errors"
	"slices"

	"golem/commands/fleet/hostlist"
)

// This file connects the hosts of --on with package hostlist.

// PlaceOf returns the name under which hosts record a path of this machine.
func PlaceOf(path string) string { return machineName() + ":" + path }

// openList prepares the loads of a host's scrolls, and adds a target for each scroll that has left the host's list.
func (f *Fleet) openList(ctx context.Context, h *hostRun) {
	if f.OpenList == nil {
		return
	}
	if h.List = f.OpenList(ctx, h.Host); h.List == nil {
		return
	}
	first := h.first()
	a, err := f.query(ctx, first, request{QueryHeld: new(convertEach(h.targets(), (*target).name))})
	var leavers []string
	if err == nil && len(a.Held) > 0 {
		err = f.withRemote(ctx, first, func(r RemoteSource) (err error) {
			leavers, err = f.FindLeavers(ctx, h.Host, r, a.Held)
			return err
		})
	}
	first.err = err
	for _, name := range slices.Backward(leavers) {
		t := &target{hostRun: h, command: f.Command, origin: f.origin, scrollName: name, isLeaving: true}
		h.sequence.Scrolls = slices.Insert(h.sequence.Scrolls, 0, t)
	}
}

// noteStrays adds to f.notes the scrolls that stay on a host, although its list lacks them.
func (f *Fleet) noteStrays() {
	var strays []hostlist.Stray
	hostsWith := map[hostlist.Stray][]*target{}
	for _, h := range f.hosts {
		for _, s := range h.List.Strays() {
			if hostsWith[s] == nil {
				strays = append(strays, s)
			}
			hostsWith[s] = append(hostsWith[s], h.first())
		}
	}
	for _, s := range strays {
		f.notes = append(f.notes, "Note: on "+abbreviateNames(hostsWith[s])+", "+s.Text(f.hostFlagsFor(hostsWith[s])+" "))
	}
}

func (t *target) hasConflict() bool { return errors.As(t.err, new(hostlist.ConflictError)) }

// undoOrder returns revisions.Undo.Order for a job of the target.
func (f *Fleet) undoOrder(t *target) []string {
	var undone []*target
	if isRollbackAll := t.origin.Undoes == f.origin.Run; isRollbackAll {
		undone = filter(t.targets(), func(other *target) bool { return other.hasStarted })
		slices.Reverse(undone)
	} else if f.Command.IsUndo || f.SavedPlan != nil {
		undone = filter(t.targets(), func(other *target) bool { return !other.isUnaffected })
	}
	if len(undone) < 2 {
		return nil
	}
	return convertEach(undone, (*target).name)
}
