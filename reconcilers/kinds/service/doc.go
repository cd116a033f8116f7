// Package service implements the kind service: whether an existing systemd unit is running, enabled or masked.
//
// It talks to systemd through package system/systemd, as all other kinds do.
//
// A run passes through these files:
//
//   - kind.go declares and validates the arguments, and args.go reads them.
//   - locate.go finds each glyph's unit. prefetch.go asks systemd about the units while other kinds get ready to plan.
//   - turn.go reads the unit and its record, and decide.go computes the actions. refuse.go rejects impossible ones.
//   - step.go builds the journal's step, and text.go the plan's text.
//   - prepare.go checks the change against the run's earlier changes. ledger.go records the other units that start or stop.
//   - enact.go applies the actions. family.go finds a unit's links, and aliases.go adds aliases to a running unit safely.
//   - followers.go starts, repairs and watches the services that are part of the unit.
//   - trigger.go fires reload_on and restart_on. socket.go has the rules for a socket and its service.
//   - flush.go runs daemon-reload, and checks that systemd can load the changed files.
//   - offline.go has the rules for a host that is not booted.
//   - undo.go undoes a step. rollback.go starts the units that golem had stopped.
//   - sweep.go stops the dependencies that are no longer needed.
//
// A service with a user has its own reconciler, built on reconcilers/kit/single (docs/design/services.md). user_want.go and user_others.go
// plan, and the other files user_*.go change units through that user's systemd.Manager. related.go has the dependency
// rules that both reconcilers share.
//
// Invariants:
//
//   - Running, enabled and masked are changed, recorded and undone separately.
//   - golem records the links that enabling and masking create, and an undo removes exactly those links. It does not
//     rely on `systemctl disable` for that.
//   - Removing a glyph from the scroll starts nothing. Only a rollback starts a unit again.
//   - A unit stops before systemd rereads its files, and starts after that.
//
// crash_test.go undoes a step from every point at which golem can crash, and enginetest/law_test.go applies random scrolls.
package service
