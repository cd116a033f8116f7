//go:build !linux

package sockdiag

// golem changes only Linux hosts. This declaration lets it compile elsewhere, for --on.
func dump([]byte, int) [][]byte { return nil }
