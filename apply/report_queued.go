package apply

import (
	"context"
	"slices"

	"golem/reconcilers"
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
				u.Text = a.Verb + " queued until after this report; nobody watches it"
			}
		}
		r.NotInEffect = slices.DeleteFunc(r.NotInEffect, func(n reconcilers.NotInEffect) bool { return slices.Contains(units, n.Unit) })
	}
}
