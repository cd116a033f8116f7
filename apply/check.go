package apply

import (
	"context"

	"golem/reconcilers/checks"
)

// runChecks makes a leaf's due checks, each as often as the leaf's policy allows.
func (e *engine) runChecks(ctx context.Context, leaf string) error {
	for _, c := range e.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if c.Left || !e.triggers.isDue(id) {
			continue
		}
		if !c.Skipped {
			text := checks.Text(c.Glyph)
			e.tell(Event{Type: "checking", Leaf: leaf, Message: text})
			end := e.progress.begin(Activity{Leaf: leaf, What: "check " + text})
			err := e.retry(ctx, leaf, "", func() error { return checks.Run(ctx, e.w, c.Glyph) })
			end()
			if err != nil {
				return err
			}
			e.report.leaf(leaf).held++
		}
		e.triggers.clearDue(id)
	}
	return nil
}
