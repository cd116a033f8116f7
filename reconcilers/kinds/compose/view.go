package compose

import (
	"io"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// A view shows the host's files as they will be after the changes planned so far, the project's own included.
type view struct {
	world       *port.World
	declaredDir string // the argument dir
	dir         string // its real path

	seen   map[string]host.Node // caches each path's state before the project's change
	future map[string]host.Node // each changed path's state after the project's change
}

func newView(w *port.World, dir string) *view {
	return &view{world: w, declaredDir: dir, dir: realPath(w, dir), seen: map[string]host.Node{}}
}

// look returns the state that a path will have after the run's earlier changes.
func (v *view) look(p string) (host.Node, error) {
	if n, known := v.seen[p]; known {
		return n, nil
	}
	n, err := v.world.Look(p)
	if _, isPlanned := v.world.Planned(p); err == nil && !isPlanned && n.Type != host.Absent {
		n, err = v.world.Host.Observe(v.world.Dirs, p, host.InlineSize)
	}
	if err == nil {
		v.seen[p] = n
	}
	return n, err
}

// futureNode returns the state that a path will have after the file changes planned so far.
func (v *view) futureNode(p string) (host.Node, error) {
	if n, changes := v.future[p]; changes {
		return n, nil
	}
	return v.look(p)
}

// futureText returns a file's content after the changes planned so far, following a symlink. It returns nil if there is
// no file.
func (v *view) futureText(p string) ([]byte, error) {
	n, err := v.futureNode(p)
	if err == nil && n.Type == host.Link {
		p = realPath(v.world, absolute(path.Dir(p), string(n.Target)))
		n, err = v.futureNode(p)
	}
	if err != nil {
		return nil, err
	}
	return v.readNode(p, n)
}

// readNode loads the content of the file that n describes. It returns nil if n is too large, is not a regular file, or
// has content that is unknown until the apply.
func (v *view) readNode(p string, n host.Node) ([]byte, error) {
	if n.Type != host.File || n.Size > maxTextSize {
		return nil, nil
	}
	hasContent := n.Src != nil || n.Data != nil || n.Local+n.Blob != ""
	if !hasContent {
		onDisk, err := v.world.Host.Observe(v.world.Dirs, p, maxTextSize)
		return onDisk.Data, err
	}
	r, err := replace.Open(n, v.world.Blobs)
	if err != nil {
		return nil, host.Wrap(err, "read", p)
	}
	defer r.Close()
	return io.ReadAll(r)
}

// declaredPath replaces the resolved project directory at the start of p with the `dir` argument, which may contain
// symlinks.
func (v *view) declaredPath(p string) string {
	if rest, inside := strings.CutPrefix(p, v.dir+"/"); inside {
		return path.Join(v.declaredDir, rest)
	}
	return p
}

// realPaths replaces the `dir` argument at the start of each path with the directory that it resolves to.
func (v *view) realPaths(declared []string) (paths []string) {
	for _, p := range declared {
		if rest, inside := strings.CutPrefix(p, v.declaredDir+"/"); inside {
			p = path.Join(v.dir, rest)
		}
		paths = append(paths, p)
	}
	return paths
}

var yamlName = pattern.Of(`[\w./-]+\.ya?ml\b`)

// composeText returns the real paths and the concatenated text of the compose files, as the change will leave them. It adds
// the project's YAML files that they name, because `include` or `extends` may read those.
func (v *view) composeText(in invocation) (files []string, all []byte, _ error) {
	files = v.realPaths(in.ComposeFiles)
	for i := 0; i < len(files); i++ {
		text, err := v.futureText(files[i])
		if err != nil {
			return nil, nil, err
		}
		all = append(all, text...)
		for _, name := range yamlName().FindAll(text, -1) {
			p := absolute(path.Dir(files[i]), string(name))
			if !host.Beneath(p, v.dir) || slices.Contains(files, p) {
				continue
			}
			if n, err := v.futureNode(p); err == nil && n.Type == host.File {
				files = append(files, p)
			}
		}
	}
	return files, all, nil
}

// pathsChange returns a clause like "conf/app.ini and 2 more change".
func (v *view) pathsChange(paths []string) string {
	names := slices.Clone(paths)
	names[0] = v.shortPath(names[0])
	if len(names) == 1 {
		return names[0] + " changes"
	}
	return firstAndCount(names) + " change"
}

// shortPath spells a path relative to the project's directory, if it is in there.
func (v *view) shortPath(p string) string { return host.Quoted(strings.TrimPrefix(p, v.dir+"/")) }
