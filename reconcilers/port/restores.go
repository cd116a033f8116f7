package port

import "os"

// RestoreMarkFile gets new content whenever the backup has restored a database.
const RestoreMarkFile = "/var/lib/golem-restic/database-restored"

// WatchRestores returns a function that reports whether a database has been restored on this machine since the call.
// Another process may have done that work.
func WatchRestores() (hasRestored func() bool) {
	before := readMark()
	return func() bool { return readMark() != before }
}

func readMark() string {
	mark, _ := os.ReadFile(RestoreMarkFile) // most hosts have none, and a user who cannot read it cannot restore either
	return string(mark)
}
