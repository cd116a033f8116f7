// Package unchanged caches the result of an apply that found nothing to do, so that a later run can skip planning. Like
// git's index, it detects changes by file timestamps. If a plan is needed after all, the cache still saves rereading
// the files whose timestamps are unchanged (known.go). docs/design/speed.md has the reasons.
//
// A Memory lists all inputs of the plan: the files that the scroll was loaded from, and a host.Trace of the reads from
// the host. Save writes it to a file beside the journal, and Recall checks each input again.
//
// Invariants:
//   - Any doubt is a cache miss: Recall returns no plan, and the caller makes one.
//   - Nothing is cached if a file changed during or shortly before the run, because a second change within the same
//     clock tick would leave the same timestamp.
//   - Recall reruns every command that the plan ran, and compares its output.
//
// The command line's tests check that a plan is the same with and without the cache.
package unchanged
