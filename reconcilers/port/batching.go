package port

import (
	"context"
	"iter"
)

// This file has the contracts by which package apply and the kinds share work between the turns of a run.

// A Prefetcher is a Turn.Work whose kind can download the files of many leaves at once.
type Prefetcher interface {
	// Prefetch is called before a batch, with the run's remaining turns in order, beginning with that batch. It reports no
	// error: after a failure, each batch downloads its own files, so the failure stops only the leaf that needs the file.
	Prefetch(ctx context.Context, w *World, remaining iter.Seq[*Turn])
}

// A PartialError is an error of Reconciler.Enact after which the turns before the failed one are complete. A retry
// leaves those turns alone, and begins with the failed one.
type PartialError struct{ Err error }

func (e *PartialError) Error() string { return e.Err.Error() }

func (e *PartialError) Unwrap() error { return e.Err }
