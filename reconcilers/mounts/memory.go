package mounts

import (
	"io/fs"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// fileInMemory names a file that an unmount would lose, because its file system exists only in memory; "" for none.
func fileInMemory(w *port.World, target string, mounted words) (string, error) {
	if mounted.typ != "tmpfs" && mounted.typ != "ramfs" {
		return "", nil
	}
	return firstFile(w, target)
}

// firstFile returns a file below a directory that earlier turns leave there; "" for none.
func firstFile(w *port.World, dir string) (file string, err error) {
	defer w.Dirs.Close() // open directories would keep the file system in use
	err = host.Walk(w, dir, func(path string, n host.Node) error {
		if file != "" {
			return fs.SkipDir
		}
		if n.Type == host.File && path != dir {
			file = path
		}
		return nil
	})
	return file, err
}
