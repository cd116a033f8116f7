// Package fleet implements --on, which runs golem's commands on other hosts (docs/design/remote.md).
//
// Each host has one OpenSSH connection to a remote golem, which runs the ordinary command. The scroll is loaded on the
// local machine, once per host, with facts, data and files that are queried from that host.
//
// An apply takes two remote runs. The first only plans (JobOptions.StopAfterPlan). After the user has approved all
// plans, the second plans again and applies the result if it is still the same.
//
// The local side:
//   - hosts.go resolves --on against the inventory (inventory.go).
//   - dialer.go connects: login.go starts the binary that program.go selected, with sudo.go if necessary. login_error.go
//     explains a failed login. conn.go sends requests in the format of wire.go.
//   - fleet.go works on many hosts concurrently, and remote_run.go runs a command on one. load.go loads and sends each host's scroll.
//   - host_run.go has a host's part of a run, with a target for each of its scrolls. scroll_runner.go plans and applies one
//     scroll, when package rollout says so. show_scrolls.go explains the scrolls that wait or are skipped.
//   - rollout.go plans, and asks for approval once. rollback.go chooses the release that a rollback undoes.
//     undone_checkouts.go then finds the hosts that still have its code.
//     norepeat.go extends the blocks of --no-repeat from one host to others.
//   - Package rollout decides which host is next, and host_runner.go does that work: reboot.go waits for a reboot,
//     confirm.go logs in again after a run that may cut the login off,
//     undo.go rolls a host back, and dependents.go checks the hosts that need a changed one.
//   - commits.go gives all hosts the same git commits, and migrations.go tells package rollout about their migrations.
//     restore.go names the hosts that must migrate again after a database's restore.
//   - status.go implements golem status, and forward.go all other commands.
//   - exec.go implements golem exec, which starts exec.sh and no remote golem. exec_command.go runs the command on one host,
//     exec_stop.go stops it, exec_output.go keeps its output, and show_exec.go prints the results.
//   - session.go runs the commands of golem test in a container.
//   - git.go queries git for a scroll's commit, also for local runs. git_export.go writes out an earlier commit.
//   - drain.go runs the inventory's before and after hooks, and drain_state.go asks the hosts whether they serve.
//     show_drain.go says what follows from that. overview.go prints the hooks and the order, ahead of the prompt.
//   - saved.go collects the hosts' saved plans, in the format of planfile.go. input.go forwards standard input.
//   - show.go prints the results, show_rollout.go the decisions, and progress.go the live status. hints.go adds --on to
//     suggested commands, and next_steps.go suggests those that bring all hosts to one release.
//
// The remote side: serve.go handles requests, job.go runs a command, and store.go manages temporary files.
//
// Invariants:
//   - The remote golem only responds. It receives its own glyphs and their files, but no source text, variable or key.
//   - No data from a host is trusted to be short, printable or well-formed.
//   - A host applies only the plan that was shown, and holds no lock during the approval prompt.
//   - An apply that has started finishes even if the connection is lost.
//
// The end-to-end tests are in golem/e2e/fleet.
package fleet
