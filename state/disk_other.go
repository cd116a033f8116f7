//go:build !linux

package state

import (
	"errors"
	"os"
)

// Only a Linux host has a journal. These let the package compile for a laptop.

func cloneFile(_, _ *os.File) error { return errors.ErrUnsupported }

func syncFileSystem(*os.File) error { return errors.ErrUnsupported }

func tryAllocate(string, int64) error { return errors.ErrUnsupported }
