//go:build !linux

package unchanged

// hasReliableTimestamps always returns false, because golem knows only the file systems of Linux.
func hasReliableTimestamps(string, int) (bool, error) { return false, nil }
