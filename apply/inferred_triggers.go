package apply

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
)

// inferTriggers queues a reload or restart for each service that this run has started before it changed one of the service's files.
// The plan lacks these triggers if the service's package was not installed yet, since the planner could not read the unit file.
func (x *executor) inferTriggers(ctx context.Context) error {
	needs, err := x.monitor.Infer(ctx)
	if err != nil {
		return err
	}
	for _, need := range needs {
		t := x.plan.AddTriggerFor(need)
		id := dueIDOf(t)
		if t.Sort == port.UnitSort {
			x.triggers.AddToUnit(id, t.Resource, t.Action, false)
		}
		x.triggers.stored.bodies[id] = t.DueBody(false)
		x.triggers.Request(id, due.Cause{Leaf: need.Leaf, Key: string(need.Key), Step: need.Step.ID})
	}
	if len(needs) == 0 {
		return nil
	}
	x.record.triggers.Triggers = logTriggers(x.plan)
	return x.writer.journal.Do(x.record.storeTriggers) // not through the writer, whose queue may need a sync first
}
