//go:build !linux

package varscmd

import "os"

// memoryDirs trusts the user's choice, because a RAM disk of macOS looks like any other disk.
func memoryDirs() []string {
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		return []string{dir}
	}
	return nil
}
