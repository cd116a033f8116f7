// Package scripts records and undoes the changes that maintainer scripts make outside dpkg's file lists.
//
// For returns a Recorder, which plans a transaction and begins it or its undo. The resulting Session runs apt. The
// watched recorder intercepts apt's writes with package watch (watcher.go). The unwatched recorder can only inspect
// removal scripts (unwatched.go, postrm.go).
//
// # The watched recorder
//
//   - attribution.go sorts logged file changes by package. history.go and layers.go store them in the journal.
//   - survey.go reads the histories and dpkg's lists, and strays.go adds the files of a package's services. verdict.go finds the
//     data of removed packages, and successor.go their replacements. forecast.go and shares.go write the plan's entries.
//     service_data.go finds the state directories that daemons create. evict.go moves data to the backups.
//   - transaction.go runs a transaction. reversal.go then undoes the script changes of purged or downgraded packages, through
//     package changeset; regenerated.go, accounts.go, alternatives.go, downgrade.go and units.go help it.
//   - removal.go saves a removed package's files. A rollback restores them before the scripts run (comeback.go) or
//     afterwards (comeback_finish.go).
//   - found_purge.go does both for the purge of a package that golem did not install, and keeps the files until it returns.
//   - restore_data.go restores the data that a script deletes against the plan. runtime.go deals with runtime files.
//   - found_dirs.go restores the directories from before golem that dpkg removes. room.go keeps room for the undo of a removal.
//   - inherit.go handles files that several packages, or a package and a command glyph, have changed.
//   - step_undo.go undoes a failed or interrupted transaction from its log alone.
//
// # Invariants
//
//   - An apply may purge less than its plan showed, and never more.
//   - A file's content is in the log before a script deletes it, and in the journal before the change counts as done.
//
// The property tests in reconcilers/kinds/apt run on both recorders.
package scripts
