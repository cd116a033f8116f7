// Package command keeps commands that a scroll has golem run: the kind "command". Each may have
// an undo, guards that say whether it is needed, and triggers that run it again.
//
// # The way of a run
//
// Commands are resources of package single, which asks the questions and makes the steps:
//
//   - kind.go says what a scroll may declare.
//   - command.go decides whether a command runs, and version.go how it meets the version that ran.
//   - enact.go runs a command and undoes it. trigger.go does that for a trigger.
//   - run.go asks the guards, and starts the programs.
//   - found.go remembers what was there before a command first ran, for its undo.
//   - capture.go runs a command on a copy of the host (package capture), and records its change set (held.go).
//     settle.go works out the undo of that (package changeset). try.go runs it for a plan, and listing.go shows it.
//   - live.go runs a captured command on the real host instead. packages.go, units.go and boot.go are about what a
//     captured command does to packages, units and the kernel.
//   - text.go has the words for people.
//
// # What always holds
//
//   - The host cannot tell whether a command ran. The journal can: State.Ran identifies the last
//     run. So State keeps its JSON, and runID its result.
//   - A command runs again only if what it runs has changed, a guard asks for it, or a trigger
//     fires.
//   - Undo may follow a run that did not end, and may itself run twice.
//   - What a sensitive command prints is in no message and in no journal. Only what its `found` prints
//     is in the journal, for the undo.
//
// # Tests
//
// The deep tests are law_test.go, where random commands are applied, undone and
// interrupted, and e2e/capture/command_test.go.
package command
