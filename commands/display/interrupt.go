package display

import (
	"context"
	"sync"

	"golem/apply"
	"golem/plan"
)

// WatchInterrupt prints a notice when ctx is cancelled, naming the step that golem is still finishing. Call the
// returned function before printing the report.
func (w *Run) WatchInterrupt(ctx context.Context) (end func()) {
	return OnInterrupt(ctx, w.printInterruptNotice)
}

// OnInterrupt calls printNotice when ctx is cancelled. end stops watching, and waits for a notice that has begun.
func OnInterrupt(ctx context.Context, printNotice func()) (end func()) {
	printed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(printed)
		printNotice()
	})
	return sync.OnceFunc(func() {
		if !stop() {
			<-printed
		}
	})
}

// printInterruptNotice reports the interrupt and the step that is still running. It is silent with --quiet, and before
// the first leaf starts, when golem exits immediately.
func (w *Run) printInterruptNotice() {
	w.mu.Lock()
	at, applies := w.activity, w.isApplying
	w.mu.Unlock()
	if w.Quiet || !applies {
		return
	}
	text := "interrupted; undoing the unfinished part."
	if step := at.Text(); step != "" {
		text = "interrupted; finishing " + plan.Printable(step) + ", then undoing the unfinished part."
	}
	w.Close()
	w.Warn(text + " Press Ctrl-C again to quit at once; the next run then undoes the rest.")
	if w.live != nil {
		w.live.setActivity(at) // restarts the live view
	}
}

// DescribeInterrupt describes the result of a run that a signal ended.
func DescribeInterrupt(r *apply.Report) string {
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
