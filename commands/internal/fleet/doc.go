// Package fleet runs golem's commands on other hosts: --on.
//
// Each host has one OpenSSH connection, and at its far end runs the ordinary command. The scroll is loaded on this
// machine, once for each host, with the facts, data and files that the host is asked for.
//
// This machine's side:
//
//   - hosts.go turns --on and the inventory of inventory.go into hosts. login.go reaches one, through sudo.go if need be, and
//     starts the program that program.go chose for it; refusal.go says why that failed. conn.go asks the host, in the
//     frames of wire.go.
//   - fleet.go works on many hosts at once, and load.go loads and sends each one's scroll.
//   - rollout.go plans, asks once and applies. reboot.go waits for a reboot, and undo.go rolls a run back.
//     status.go collects golem status, and pass.go has all other commands.
//   - git.go asks git about a scroll's commit, also for a run on this machine.
//   - stages.go orders the hosts, drain.go runs the commands around each, and overview.go shows both above the question.
//   - saved.go collects the hosts' saved plans, in the format of planfile.go. input.go passes on standard input.
//   - show.go prints the results, and board.go the live lines. hints.go adds --on to the commands that a host suggests.
//
// The far end: serve.go answers, job.go runs a command, and store.go keeps the files beside the program.
//
// What always holds:
//
//   - The far end only answers. It gets its own glyphs and their bytes: no source text, variable or key.
//   - Nothing that a host says is trusted to be short, printable or well-formed.
//   - A host applies only the plan that was shown, and holds no lock while the question waits.
//   - A run that has begun ends by itself, whatever becomes of the connection.
//
// The deep tests are in golem/e2e/fleet, with file trees and with booted hosts.
package fleet
