// Package backup is the program `golem restic`, which backs up a host's data and restores it. The module restic writes its
// settings, and the kinds dataset, database and compose call it to restore their data (package pending).
//
// An item is a named piece of data: a file in /etc/golem-restic.d, or a database of the host.
//
//   - program.go dispatches the commands. settings.go, items.go and declared.go read their inputs, and state.go their records.
//   - join.go connects a host to the repository, and chooses the snapshot for a new host.
//   - backup.go makes a snapshot, with the dumps of dumps.go and the files of scan.go. baseline.go detects lost data, and
//     maintain.go checks the repository and lets old snapshots expire.
//   - restore.go runs the jobs of jobs.go: fetch.go and download.go get and verify the data, load.go and place.go put it in place.
//   - check.go answers `golem status`, and search.go finds the data that no item has.
//
// The decisions are pure functions in package series.
//
// The state directory, the snapshots' tags and their manifests (manifest.go) are stored formats. The shell program of
// golem 1.2's module reads them after a rollback, so they only gain files (ADR 0131).
package backup
