// Package command implements the kind "command", which runs a program. A command may have an undo, guards that decide
// whether it is needed, and triggers that run it again. golem records the file changes of a captured command, which
// runs on a copy of the host, or, if it is live, on the real host.
//
// # Files
//
// The reconciler is built on package single.
//
//   - kind.go declares and validates the arguments, and args.go reads them.
//   - command.go decides whether a command runs, and version.go whether its previous version is undone first.
//   - enact.go runs a command and undoes it. trigger.go runs it for a trigger.
//   - harm.go refuses a new version that needs an `on_change`, and retry.go decides whether a failed run is tried again.
//   - created_file.go saves and restores the file in `creates`.
//   - readback.go checks an undo.
//   - checkpoint.go names the data that golem copies before a run, and find_data.go looks for that data.
//   - run.go starts the programs, including the guards.
//   - found.go records the original value that a command's undo needs.
//   - capture.go runs a command on a copy of the host (package capture), and records its change set (held.go).
//     settle.go plans the undo of that set (package changeset).
//   - try.go runs a captured command during planning, and listing.go formats its changes.
//   - live.go runs a captured command on the real host.
//   - packages.go, units.go and boot.go handle a captured command's effects on packages, units and the kernel.
//   - rpm.go handles a captured command that changes rpm's database.
//   - text.go formats commands for the plan.
//
// # Invariants
//
//   - Only the journal knows whether a command ran: State.Ran identifies the last run. So State's JSON and the result
//     of runID must not change.
//   - A command runs again only if its runID changes, a guard requires it, or a trigger fires.
//   - An undo may follow an interrupted run, and may itself run twice.
//   - A sensitive command's output never reaches a message or the journal. The exception is the output of `found`,
//     which the journal stores for the undo.
//
// # Tests
//
// enginetest/law_test.go applies, undoes and interrupts random commands. e2e/capture/command_test.go tests them through the binary.
package command
