package linux

import (
	"errors"
	"fmt"
	"os"
)

// MemoryFile returns a file that has the content, and exists only in memory. The name shows only in /proc.
func MemoryFile(name string, content []byte) (*os.File, error) {
	fd, err := MemfdCreate(name, MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("make a file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), name)
	if _, err := f.WriteAt(content, 0); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
