// Package state stores the journal: every change that golem made to a host, with the data needed to undo it. The
// journal is an SQLite database, planroom.db. File contents are stored as blobs, by hash; large blobs are files beside
// the database. The package knows nothing about hosts or kinds, and treats a reconciler's data as opaque JSON.
//
// A run that changes the host calls Open, which locks the journal (lock.go), and creates it (create.go) or migrates
// it after a backup (migrate.go). The run reads a Snapshot, and makes these calls, spread over several transactions:
//
//	j.Do(func(tx *state.Tx) error {
//		err := tx.Begin(run)     // once for each run
//		err = tx.Intend(steps)   // before the host is touched
//		err = tx.Done(step)      // afterwards; or tx.Reverse(step, why)
//		err = tx.LeafEnd(run.ID, outcome)
//		return tx.Commit(revision)
//	})
//
// Read-only commands call Read, which takes no lock and writes nothing (read.go). types.go has the values
// that other packages see, and meta.go the named values that have no table.
//
// # Invariants
//
//   - When Do returns, the transaction is durable. Its blobs were synced before the commit (blobs.go).
//   - The history is append-only, which triggers enforce (schema.go). Only Prune deletes from it, in a copy.
//   - The applied set, the keys that golem manages, can be recomputed from the steps (applied.go). Check does that.
//   - A journal is bound to one machine id and one root directory (journal.go).
//   - files.go lists every file beside the database. A log with a row but no file was lost (logs.go).
//   - Problems with the database or its disk are typed errors with a hint (errors.go).
//
// # Tests
//
// model_test.go compares random journals with a model. crash_test.go kills and fails a writer at every write, and
// damage_test.go corrupts files.
package state
