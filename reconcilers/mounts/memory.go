package mounts

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
)

// Settle warns of the files that are lost when the run unmounts a file system that exists only in memory.
func (mounts) Settle(w *port.World, v single.View[Mount], t single.Target[Mount], _ *single.Target[Mount]) (single.Target[Mount], error) {
	if t.Forget || v.Old == nil || !slices.Contains([]string{"tmpfs", "ramfs"}, wordsOf(v.Old).typ) || !v.Now.is() {
		return t, nil
	}
	if t.To.Source == v.Now.Source && t.To.Type == v.Now.Type {
		return t, nil
	}
	file, err := firstFile(w, v.Resource)
	if file != "" {
		t.Irreversible = []string{"its files exist only in memory and are lost, like " + host.Quoted(file)}
	}
	return t, err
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
