// Package port is the contract between golem's engine (plan, apply) and the reconcilers. Each reconciler manages one
// type of resource, its "sort": units, packages, users, paths and so on.
//
// The engine passes a Reconciler a World (the host as the changes planned so far will leave it) and a Request (the
// glyphs for one resource). The reconciler returns a Turn: the planned change, with its journal entry and its
// description. Read resource_type.go and reconciler.go first, then turn.go and world.go. table.go looks up types and kinds.
//
// A run calls a reconciler in this order:
//
//	Locate     find each glyph's resource
//	Turn       plan one resource's change, without writing
//	Prepare    check parents and obstacles, in the order of the run
//	PlanBatch  plan the work that the turns of a batch share
//	Capture    store the bytes that an undo needs
//	           (the engine now commits the step, the "intent", to the journal)
//	Enact      change the host
//	Sweep      at the end of the run, plan the removal of unneeded by-products
//
// After a crash at any point, Undo of the committed step must restore the state before it.
// Package laws tests that for every kind.
//
// The other files are helpers for reconcilers: step.go builds steps, ledger.go and store.go write to the journal,
// resolve.go resolves paths, and diff.go and redact.go prepare output.
package port
