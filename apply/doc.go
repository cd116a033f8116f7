// Package apply carries out a plan, and undoes the parts that fail.
//
// # Where to start
//
// [Run] in apply.go lists the phases of one apply: recover, plan, approve, check, execute, check, commit.
//
//   - A plan is approved in engine.approve (apply.go), which calls Options.Approve.
//   - A leaf is applied in executor.runLeaf (leaf.go), one batch at a time (batch.go).
//   - Light leaves share their watch: executor.schedule (open_leaves.go) hands them to the scheduler (scheduler.go).
//   - Leaves that write files for one unit share its reload or restart in a leafGroup (leaf_group.go).
//   - A failed leaf is undone in executor.undoFailedLeaf (leaf_undo.go).
//   - A faultSearch (fault_search.go) finds the change behind a failed trigger (trigger_fault.go) or a worse host (worse_fault.go).
//   - The journal remembers an earlier run's unproven changes (unproven.go), and the checks that it broke (breaks.go).
//
// Four types share the work:
//
//   - The engine (apply.go) runs the phases, and commits the revision (commit.go).
//   - The recoverer (recover.go) undoes a run that crashed, was not confirmed, or broke a check (auto_rollback.go).
//   - The planner (planner.go) makes the plan, without changes that were rolled back before (norepeat.go).
//   - The executor (executor.go) applies the leaves, fires their triggers, and runs their checks.
//
// The other entry points are [Recover]; [ConfirmRun] and [Return] for --confirm-within; [Rebooter] for --reboot.
// Package admin edits the journal.
//
// # Terms
//
// A glyph is one declared resource, and a leaf is a group of glyphs that succeeds or fails as a unit. A lineage is the
// history of one scroll name. A turn is one leaf's change to one resource, and a step is the journal's record of a
// turn. A by-product is something that golem added without a declaration, like a parent directory. The ledger lists
// by-products, and the cleanup (plan.WaveLeaf) removes unneeded ones after the last leaf.
//
// # Crash safety
//
// Every batch goes through the same sequence:
//
//  1. Its turns are computed again. If somebody else changed a resource since the plan, the leaf fails.
//  2. One transaction saves the data that would be lost, each step's intent, and the triggers that the steps request.
//  3. The reconciler changes the host.
//  4. At the end of the leaf the host is synced, and one transaction marks the steps as done.
//
// So golem may be killed at any moment, even during a recovery: an unfinished step holds everything that its undo
// needs, and undoing it twice is harmless. A requested trigger stays in the journal until it has run.
//
// # Undoing
//
// A failed leaf, a recovery and an automatic rollback all use the undoer (undo.go), which needs no scroll and no
// plan. They then fire the steps' triggers again (undo_triggers.go), and watch all units together
// (shared_watch.go). If an undo fails, every later run retries it (docs/design/undo.md). In contrast, "golem rollback" is an
// ordinary run, with a scroll that is rebuilt from an earlier revision. Package revisions chooses that revision.
//
// This package imports no kind of resource. It asks port.ResourceType.
//
// # Tests
//
// The laws in enginetest generate random scrolls and hosts, and compare each host with its original state.
// There, crash_test.go kills a run at every call, and law_failures_test.go makes every call fail.
package apply
