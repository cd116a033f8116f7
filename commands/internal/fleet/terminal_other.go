//go:build !linux

package fleet

import (
	"errors"
	"os"
)

// A terminal is the far end's, and that runs only on Linux.
type terminal struct{ master, slave *os.File }

func openTerminal(Size) (*terminal, error) { return nil, errors.ErrUnsupported }

func (*terminal) take(frame) bool { return false }
