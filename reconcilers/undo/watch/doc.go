// Package watch runs a command on the real host, and records each path with its original just before the command changes it.
//
// A seccomp filter stops the command and its children at every system call that changes a path (calls_linux.go). A
// listener process records the path in a log (record.go, log.go), and lets the call continue. It does not see the writes
// of other programs, including a service that acts for the command. This is not a sandbox: a program can evade it.
//
// In a log, an original is a path's state before a change, and a result is its state afterwards. A gap is a change that
// could not be recorded.
//
// Probe checks whether the host allows watching, Run runs a command, and Recover returns its changes, even after a crash.
// Read returns the changes of a finished log. Package state creates, verifies and deletes the log files.
//
// # Invariants
//
//   - An original is synced to disk before the call continues. The entry for a new path is synced within a tenth of a
//     second, or in time for any recovery if Options.Staged is set (staged.go).
//   - A changed file is synced to disk before its result is logged (durable.go).
//   - Without a listener, every watched call fails. So the listener is a separate process that outlives golem, and exits
//     with the last watched process. If it dies, golem starts another one, which answers the pending call.
//   - When the command exits, the listener records the results and unlocks the log. After that it records nothing.
//   - Read never changes a log. A writer only truncates an incomplete end after a crash, and never synced entries.
//   - Memory use does not grow with the size of a file.
package watch
