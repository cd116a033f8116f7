// Package restores lets a command see that it has restored a database, although another process may have done the work.
package restores

import "os"

// MarkFile gets new content whenever the backup has restored a database.
const MarkFile = "/var/lib/golem-restic/database-restored"

// Watch returns a function that reports whether a database has been restored on this machine since the call.
func Watch() (hasRestored func() bool) {
	before := readMark()
	return func() bool { return readMark() != before }
}

func readMark() string {
	mark, _ := os.ReadFile(MarkFile) // most hosts have none, and a user who cannot read it cannot restore either
	return string(mark)
}
