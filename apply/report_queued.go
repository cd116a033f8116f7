package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
)

// markQueuedUnits corrects the report for the units whose stop or restart waits until golem has ended.
func (e *engine) markQueuedUnits(ctx context.Context) {
	r := e.report
	queued, err := reconcilers.Services.Queued(context.WithoutCancel(ctx), e.Host)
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
		r.NotInEffect = slices.DeleteFunc(r.NotInEffect, func(n reconcilers.NotInEffect) bool { return slices.Contains(units, n.Unit) })
	}
}

// triggeredEvent returns the event for a trigger's action, which has happened or is queued.
func triggeredEvent(ctx context.Context, h *host.Host, t plan.Trigger, action string) Event {
	unit := reconcilers.Services.UnitOf(t.Sort, t.Resource)
	queued, _ := reconcilers.Services.Queued(ctx, h) // markQueuedUnits reports the error
	if action == due.Restart && slices.ContainsFunc(queued, func(a port.QueuedAction) bool { return a.Unit == unit }) {
		action = "queued the restart of"
	}
	return Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: action}
}
