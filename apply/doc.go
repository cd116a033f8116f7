// Package apply carries out a plan, and undoes what fails.
//
// Package commands calls it, with the journal open for writing:
//
//   - Run brings the host to a scroll, to an earlier revision, or to the empty scroll.
//   - Recover settles a run that died. All others do that first, or refuse until it is done.
//   - ConfirmRun keeps a run that was made with --confirm-within; Return undoes it.
//   - A Rebooter reboots the host after a run, and has Return undo the run if a check of health.go fails then.
//   - Adopt, Forget, Move, Rename and Prune change only the journal.
//
// # The way of a run
//
//   - apply.go makes the plan and has it approved. saved.go compares it with a saved one.
//   - leaf.go goes through the leaves, batch by batch. prepare.go looks at the host again and
//     journals the intents; staleness.go tells it whether somebody else changed the host. retry.go
//     enacts a batch, as often as the leaf's policy allows.
//   - trigger_queue.go has the pending triggers and checks. triggers.go fires a leaf's triggers, and
//     check.go makes its checks.
//   - undo.go undoes steps and journals the result: for a failed leaf (failure.go, brought.go), a run
//     that died (recover.go), and a whole run (return.go).
//   - guard.go looks at the host's health (health.go) before the first change and at the end. baseline.go
//     keeps the first look for a recovery, an automatic rollback or a reboot.
//   - commit.go makes the run a revision. report.go, text.go and units.go tell how it ended.
//
// # What always holds
//
//   - The journal is ahead of the host. What a step will do, and all that its undo needs, is on disk
//     before the host is touched. So golem may be killed at any moment, in a recovery too.
//   - A leaf fails alone, and is undone whole unless its policy says on_exhaust = "keep".
//   - Nothing is done that nobody approved: if the host changed since the plan, the leaf fails.
//   - The engine imports no kind: it reaches them through port.Reconciler and the hooks in port. It
//     names four sorts. Paths sync themselves, and may skip the second look. For paths, packages and
//     units, approved.go knows what a removal takes away. A rollback reads the later steps of units,
//     a user's too.
//
// # Tests
//
// The tests named TestLaw… draw scrolls and hosts at random and compare the host with what it was.
// crash_test.go kills a run at every call, and law_failures_test.go has every call fail.
// Tests of one kind stand in its folder. All of them use package reconcilers/suite/applytest.
package apply
