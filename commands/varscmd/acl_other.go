//go:build !linux

package varscmd

import "os"

// copyACL does nothing: only Linux keeps an ACL in an extended attribute.
func copyACL(string, *os.File) error { return nil }
