//go:build !linux

package fleet

import (
	"errors"
	"os"
)

// A terminal is a stub, because the remote golem runs only on Linux.
type terminal struct{ master, slave *os.File }

func openTerminal(TerminalSize) (*terminal, error) { return nil, errors.ErrUnsupported }

func (*terminal) handleFrame(frame) bool { return false }
