//go:build !linux

package unchanged

// keepsTimes knows only the file systems of Linux.
func keepsTimes(string, int) (bool, error) { return false, nil }
