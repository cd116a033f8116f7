//go:build !linux

package state

import (
	"errors"
	"os"
)

// Only Linux hosts have a journal. These stubs let the package compile on other systems.

func cloneFile(_, _ *os.File) error { return errors.ErrUnsupported }

func syncFileSystem(*os.File) error { return errors.ErrUnsupported }

func tryAllocate(string, int64) error { return errors.ErrUnsupported }

func startWriteback(_ *os.File, _, _ int64) {}
