package mounts

import (
	"path"
	"slices"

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
func firstFile(w *port.World, dir string) (string, error) {
	defer w.Dirs.Close() // open directories would keep the file system in use
	names, err := w.Names(dir)
	slices.Sort(names)
	for _, name := range names {
		file := path.Join(dir, name)
		n, err := w.Look(file)
		if err != nil || n.Type == host.File {
			return file, err
		}
		if n.Type == host.Dir {
			if file, err = firstFile(w, file); err != nil || file != "" {
				return file, err
			}
		}
	}
	return "", err
}
