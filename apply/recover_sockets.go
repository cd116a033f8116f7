package apply

import (
	"context"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// restartPendingSockets restarts the sockets whose trigger a crashed run has left pending for a finished leaf. That leaf's daemon-reload
// may have closed their listeners. The triggers stay pending, so that the next apply runs their checks.
func (rc *recoverer) restartPendingSockets(w *port.World, snap *state.Snapshot, u *undoRequest) {
	ctx := host.InUndo(context.Background())
	for _, d := range snap.Due {
		socket := restartedSocketOf(d)
		if _, hasActed := systemd.LastAction(rc.host, socket); socket == "" || hasActed {
			continue
		}
		t := plan.Trigger{Action: due.Restart, Leaf: d.Leaf, Glyph: triggers.InferredGlyph(socket), Sort: port.UnitSort, Resource: socket}
		recordFailure := func(err error) {
			if err != nil {
				u.failedTriggers = append(u.failedTriggers, failedTrigger{unit: socket, err: err})
			}
		}
		recordFailure(u.watch.do(ctx, &watchedAction{
			key: t.Glyph.Key, sort: t.Sort, resource: socket, end: recordFailure,
			run: func() error {
				_, err := rc.fire(ctx, w, t)
				return err
			},
			retry: func(ctx context.Context, failure error) error {
				_, err := rc.retrier.fireAgain(ctx, w, t, failure)
				return err
			},
		}))
	}
}

// socketsFirst moves the sockets before the other units, since a socket cannot start after its service.
func socketsFirst(units []*due.Unit) []*due.Unit {
	var sockets, others []*due.Unit
	for _, unit := range units {
		if systemd.IsSocket(unit.Name) {
			sockets = append(sockets, unit)
		} else {
			others = append(others, unit)
		}
	}
	return append(sockets, others...)
}

// restartedSocketOf returns the system's socket that a pending trigger restarts, or "".
func restartedSocketOf(d state.Due) string {
	name, isRestart := strings.CutSuffix(d.Name, " "+due.Restart)
	if !isRestart || !systemd.IsSocket(name) {
		return ""
	}
	socket := scrolls.Key(name).Parts()[0]
	if triggers.UnitGlyph(socket).Key != scrolls.Key(name) {
		return ""
	}
	return socket
}
