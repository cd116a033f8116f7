package display

import (
	"cmp"
	"context"
	"sync"

	"golem/apply"
	"golem/plan"
)

// WatchInterrupt names, at the first signal, the step that golem still waits for. Call end before the report is printed.
func (w *Run) WatchInterrupt(ctx context.Context) (end func()) {
	told := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(told)
		w.sayInterrupted()
	})
	return sync.OnceFunc(func() {
		if !stop() {
			<-told
		}
	})
}

// sayInterrupted says nothing before something is applied: then golem ends at once.
func (w *Run) sayInterrupted() {
	w.mu.Lock()
	at, applies := w.at, w.applies
	w.mu.Unlock()
	if w.Quiet || !applies {
		return
	}
	text := "interrupted; undoing the unfinished part."
	if what := apply.About(string(at.Key), cmp.Or(at.Command, at.What)); what != "" {
		text = "interrupted; finishing " + plan.Printable(what) + ", then undoing the unfinished part."
	}
	w.Close()
	w.Warn(text + " Press Ctrl-C again to quit at once; the next run then undoes the rest.")
	if w.live != nil {
		w.live.setActivity(at) // which draws the lines again
	}
}

// HowInterrupted describes the result of a run that a signal ended.
func HowInterrupted(r *apply.Report) string {
	text := "interrupted after everything was done"
	for _, l := range r.Leaves {
		switch l.Outcome {
		case apply.RolledBack:
			if !r.UndoComplete {
				return "interrupted; not all of the unfinished part could be undone"
			}
			return "interrupted; the unfinished part was undone"
		case apply.Skipped, apply.Kept:
			text = "interrupted before everything was done"
		}
	}
	return text
}
