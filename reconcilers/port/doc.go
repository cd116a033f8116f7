// Package port is the contract between golem's engine (plan, apply) and the packages that keep
// resources of one sort each: units, packages, accounts, paths and the others beside this one.
//
// The engine gives a Reconciler a World, which is the host as the run sees it so far, and a
// Request, which is what one leaf wants of one resource. The reconciler answers with a Turn: the
// step as the journal will have it, and the words for people. Read reconciler.go first, then
// turn.go and world.go. hooks.go has the optional interfaces.
//
// A run goes through a reconciler in this order:
//
//	Locate     which resource does each glyph act on?
//	Turn       what would be done? It only reads.
//	Prepare    what stands around the resource? Called in the order of the run.
//	PlanBatch  what do the turns of one batch do together?
//	Capture    store what an undo needs
//	           the engine commits the step to the journal: the intent
//	Enact      change the host
//	Sweep      at the end of the run: what golem made on the way, and nothing needs any more
//
// After a crash at any point, Undo of the committed step gives back what was there before it.
// Package suite holds every kind to that.
//
// The other files are what reconcilers share: step.go builds steps, ledger.go and store.go write to
// the journal, resolve.go follows paths, diff.go and redact.go are for what people read.
package port
