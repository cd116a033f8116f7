package mount

import (
	"io/fs"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// fileInMemory returns a file of a tmpfs or ramfs that an unmount would lose, or "". It ignores files that the plan
// removes earlier.
func fileInMemory(w *port.World, target string, mounted spec) (file string, err error) {
	if mounted.typ != "tmpfs" && mounted.typ != "ramfs" {
		return "", nil
	}
	defer w.Dirs.Close() // open directories would keep the file system in use
	err = host.Walk(w, target, func(path string, n host.Node) error {
		if file != "" {
			return fs.SkipDir
		}
		if n.Type == host.File && path != target {
			file = path
		}
		return nil
	})
	return file, err
}
