package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/verify/effect"
)

// markQueuedUnits corrects the report for the units whose stop or restart waits until golem has ended.
func (e *engine) markQueuedUnits(ctx context.Context) {
	r := e.report
	queued, err := systemd.Queued(context.WithoutCancel(ctx), e.Host)
	if err != nil {
		r.Notes = append(r.Notes, "golem cannot tell which actions on units are queued: "+firstLineOf(err)+".")
	}
	for _, a := range queued {
		units := append([]string{a.Unit}, a.Along...)
		for i := range r.UnitsDone {
			if u := &r.UnitsDone[i]; slices.Contains(units, u.Unit) && u.Do != "reload" {
				u.Text, u.Restarts = a.Verb+" queued until after this report; nobody watches it", 0
			}
		}
	}
}

// dropQueuedFindings drops the findings about units whose stop or restart waits until golem has ended.
func (e *engine) dropQueuedFindings(ctx context.Context) {
	if len(e.report.NotInEffect) == 0 {
		return
	}
	queued, _ := systemd.Queued(ctx, e.Host) // markQueuedUnits reports the error
	e.report.NotInEffect = slices.DeleteFunc(e.report.NotInEffect, func(f effect.Finding) bool {
		return slices.ContainsFunc(queued, func(a port.QueuedAction) bool { return a.Unit == f.Unit || slices.Contains(a.Along, f.Unit) })
	})
}

// triggeredEvent returns the event for a trigger's action, which has happened or is queued.
func triggeredEvent(ctx context.Context, h *host.Host, t plan.Trigger, action string) Event {
	unit := port.UnitOf(t.Sort, t.Resource)
	queued, _ := systemd.Queued(ctx, h) // markQueuedUnits reports the error
	if action == due.Restart && slices.ContainsFunc(queued, func(a port.QueuedAction) bool { return a.Unit == unit }) {
		action = "queued the restart of"
	}
	return Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: action}
}
