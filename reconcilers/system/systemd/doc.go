// Package systemd is golem's client of systemd. Every kind that asks about units or changes them goes through it.
//
//   - manager.go selects the system's systemd or a user's. user.go has the calls for users only.
//   - systemctl.go runs systemctl, and retries when systemd drops the connection.
//   - unit.go parses `systemctl show`. cache.go keeps the answers in the World, with the changes that the run plans.
//   - control.go starts and stops units. deadlock.go refuses a start that would wait for golem to exit.
//   - verdict.go says whether a unit may be stopped or restarted, and permit.go holds every call to that verdict.
//     queue.go has the actions that would kill golem, until golem ends.
//   - starting.go waits for the starts that systemd has queued, as during a boot.
//   - watch.go checks that a unit stays up, and explains a failure with its log, which log.go reads.
//     settling.go ends that watch early.
//   - followers.go finds the services that are part of a unit, and waits for their jobs.
//   - reload.go runs daemon-reload when unit files changed. schedule.go keeps that from starting a rescheduled job.
//   - socket.go restarts a socket with its service. socket_reread.go follows the sockets that a daemon-reload has left deaf.
//   - undo_reload.go tells the engine that an undo's reload has ended a unit.
//   - links.go reads the links that enable and mask units, and relink.go restores them.
//   - placeholder.go works around a systemd bug with new aliases. own_files.go writes the files of golem's own units.
//   - names.go and unitfile.go have the syntax of unit names and unit files.
package systemd
