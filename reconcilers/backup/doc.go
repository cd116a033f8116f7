// Package backup is the program `golem restic`, which backs up a host's data and restores it. The module restic writes its
// settings, and the kinds dataset, database and compose call it to restore their data (package pending).
//
// An item is a named piece of data: a file in /etc/golem-restic.d, or a database of the host.
//
//   - program.go dispatches the commands, and parts.go builds the types that do their jobs. Those reach restic, the units and
//     the database servers through the interfaces in snapshots.go, units.go and servers.go, and their own files through dirs.go.
//   - settings.go, items.go, declared.go and inventory.go read the inputs, and state.go the records. scope.go applies exclusions.
//   - join.go connects a host to the repository, and chooses the snapshot for a new host.
//   - backup.go makes a snapshot: dumps.go dumps, scan.go counts the files, and upload.go saves both. baseline.go detects lost
//     data, and maintain.go checks the repository and lets old snapshots expire.
//   - With stop, passes.go uploads twice, and first_pass.go finds the files that changed between the passes. units.go stops
//     and starts the services. lock.go and package interlock make the commands take turns with each other, and with runs.
//   - fill.go (for an apply) and replace.go (by hand) run the jobs of jobs.go and queue.go. restore.go names the phases:
//     fetch.go, fetch_dumps.go and download.go get and verify the data, and load.go and place.go put it in place.
//     migrations.go makes the applications migrate the restored data, and certificates.go keeps certificates renewable.
//   - verify.go loads a snapshot's dumps into temporary servers. dump_faults.go reports and accepts the faults in package dumplog.
//   - check.go answers `golem status`, and search.go finds the data that no item has. running.go finds the databases that run
//     while their files are copied.
//
// The decisions are pure functions in package series. README.md has the steps of a backup, and the tables of locks and files.
//
// The state directory, the snapshots' tags and their manifests (manifest.go) are stored formats. The shell program of
// golem 1.2's module reads them after a rollback, so they only gain files (docs/design/backup.md).
package backup
