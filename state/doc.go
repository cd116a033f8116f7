// Package state keeps the journal: what golem did to a host, and all that it needs to undo that. The journal is an
// SQLite database, planroom.db. Large files lie beside it, named by their hash. The package knows no host and no
// kind: to it, what a reconciler captured is bytes.
//
// A run that changes something calls Open, which locks the journal (lock.go), makes it (create.go) or brings it to
// this golem's schema (migrate.go). It reads a Snapshot, and writes in transactions:
//
//	j.Do(func(tx *state.Tx) error {
//		err := tx.Begin(run)     // once a run
//		err = tx.Intend(steps)   // before the host is touched
//		err = tx.Done(step)      // after that, or tx.Reverse(step, why)
//		err = tx.LeafEnd(run.ID, outcome)
//		return tx.Commit(revision)
//	})
//
// Everything that only looks calls Read, which needs no lock and leaves no trace (read.go).
//
// # What always holds
//
//   - When Do returns, what it wrote is on disk, and the bytes it names before that (blobs.go).
//   - History is only added to (schema.go). Only Prune drops some, on a copy that then takes the journal's place.
//   - What is in force follows from the steps alone (fold.go). Check compares the two.
//   - files.go lists every file beside the database. A log that has a row is on disk, or else it is lost (logs.go).
//   - Whatever is wrong with the file or its disk is an error of errors.go, which says what to do.
//
// # Tests
//
// model_test.go compares random journals with a model. crash_test.go kills and fails a writer at every write, and
// damage_test.go breaks files.
package state
