package main

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// evictFromPageCache drops a program's pages from the kernel's cache. A binary that the linker has just written may lie there
// in huge pages, which a process maps whole: golem then seems to need 30 MiB more than an installed copy.
func evictFromPageCache(program string) error {
	file, err := os.Open(program)
	if err != nil {
		return fmt.Errorf("evict a program from the page cache: %w", err)
	}
	if err := errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED), file.Close()); err != nil {
		return fmt.Errorf("evict %s from the page cache: %w", program, err)
	}
	return nil
}
