// Package checkpoint copies an application's data before an update, and restores it for `golem rollback --data` (docs/design/checkpoints.md).
//
// A kind only names the data, as a port.DataSet. Package apply takes and restores checkpoints, and package datahistory
// decides which of them stay.
//
// # Files
//
//   - list.go parses the argument `checkpoint`.
//   - checkpoint.go has the stored types, and store.go their directory.
//   - survey.go finds and measures the data, and places.go chooses the directories for its copies.
//   - declared.go keeps the files that golem writes out of the copies and the moves.
//   - take.go makes a checkpoint. move.go restores one, and move_files.go has its work on files.
//   - writers.go detects the programs that write to the data although its services are stopped.
//   - services.go has the names of services, and the units that no checkpoint stops.
//   - pending.go records the work that a recovery must finish.
//   - disks.go measures the room that checkpoints take.
//
// # Invariants
//
//   - A restore deletes no data: the present data becomes a checkpoint that never expires, and the restored one stays.
//   - From the first moved file to the last, no service of the data can start, not even after a reboot.
//   - Each step can be repeated after a crash.
//   - A copy lies in a directory that only root can enter. No link inside the data is followed.
//
// # Tests
//
// enginetest/law_test.go draws updates, writes, rollbacks and kills, and history_law_test.go weeks of failures, timer runs,
// prunes and restored journals. e2e/checkpoint has the stories with real servers.
package checkpoint
