package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// A plan may not write the project's files, but compose has to read them. So golem builds a stage: a private directory that
// mirrors the root. It has the files that the run will have changed, and links to the host's other paths.

// maxTextSize limits the files that a plan copies to a temporary directory for compose. Larger files are left empty
// there.
const maxTextSize = 4 << 20

// readModel runs `compose config` on the planned versions of the project's files, and returns the parsed result.
func (t *turn) readModel(in invocation, profiles []string) (_ *model, err error) {
	root, err := t.w.Host.ScratchDir("compose")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	nodes, err := t.stagedNodes(root, in)
	if err == nil {
		err = buildStage(root, t.w.Host.Root, nodes)
	}
	if err != nil {
		return nil, fmt.Errorf("show the files of %s to compose: %w", t.name, err)
	}
	return t.config(t.ctx, in, root, profiles)
}

// stagedNodes returns the paths that compose may read and that differ from the host's, with their content.
func (v *view) stagedNodes(root string, in invocation) (map[string]host.Node, error) {
	files, text, err := v.composeText(in)
	if err != nil {
		return nil, err
	}
	nodes := map[string]host.Node{v.declaredDir: {Type: host.Dir}}
	paths := slices.Concat(slices.Collect(maps.Keys(v.world.Overlay)), slices.Collect(maps.Keys(v.future)), files)
	for _, p := range paths {
		if !host.Beneath(p, v.dir) && !bytes.Contains(text, []byte("/"+path.Base(p))) {
			continue
		}
		n, err := v.futureNode(p)
		if err == nil && n.Type == host.File {
			n.Data, err = v.readNode(p, n)
		}
		if err != nil {
			return nil, err
		}
		nodes[v.declaredPath(p)] = n
	}
	for _, file := range files {
		n := nodes[v.declaredPath(file)]
		n.Data = redirectPaths(n.Data, root, nodes)
		nodes[v.declaredPath(file)] = n
	}
	return nodes, nil
}

var absolutePath = pattern.Of(`[\s"'\[,]/[^\s"',:\]}]+`)

// redirectPaths rewrites absolute paths in a compose file, like an env_file in /etc, to point at their temporary copies
// under root. client.config strips that prefix from compose's output again.
func redirectPaths(text []byte, root string, staged map[string]host.Node) []byte {
	return absolutePath().ReplaceAllFunc(text, func(match []byte) []byte {
		if staged[string(match[1:])].Type != host.File {
			return match
		}
		return slices.Concat(match[:1], []byte(root), match[1:])
	})
}

// buildStage writes the planned files into the temporary directory root. All other entries of their directories become
// symlinks to the host's files. It creates the directories first, so that it never writes through a link.
func buildStage(root, hostRoot string, nodes map[string]host.Node) error {
	dirs := map[string]bool{"/": true}
	for p, n := range nodes {
		for _, dir := range host.Ancestors(p) {
			dirs[dir] = nodes[dir].Type == "" || nodes[dir].Type == host.Dir
		}
		if n.Type == host.Dir {
			dirs[p] = true
		}
	}
	maps.DeleteFunc(dirs, func(_ string, isDir bool) bool { return !isDir })
	var errs []error
	for dir := range dirs {
		errs = append(errs, os.MkdirAll(root+dir, 0o700))
	}
	for p, n := range nodes {
		switch {
		case !dirs[path.Dir(p)]:
		case n.Type == host.File:
			errs = append(errs, os.WriteFile(root+p, n.Data, 0o600))
		case n.Type == host.Link:
			errs = append(errs, os.Symlink(string(n.Target), root+p))
		}
	}
	for dir := range dirs {
		entries, err := os.ReadDir(filepath.Join(hostRoot, dir))
		if !errors.Is(err, fs.ErrNotExist) && !host.NoDir(err) {
			errs = append(errs, err)
		}
		for _, e := range entries {
			if p := path.Join(dir, e.Name()); nodes[p].Type == "" && !dirs[p] {
				errs = append(errs, os.Symlink(filepath.Join(hostRoot, p), root+p))
			}
		}
	}
	return errors.Join(errs...)
}
