package git

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// An entry is a path's mode and object in a commit or in the index.
type entry struct {
	mode, id string
	// unwatched is true if the file is marked skip-worktree or assume-unchanged, so that git ignores its changes.
	unwatched bool
}

const (
	modeAbsent    = "000000"
	modeLink      = "120000"
	modeSubmodule = "160000"
)

// isFile reports whether the entry is a file or a link.
func (e entry) isFile() bool { return e.mode != "" && e.mode != modeAbsent && e.mode != modeSubmodule }

func (e entry) nodeType() host.Type {
	if e.mode == modeLink {
		return host.Link
	}
	return host.File
}

// A worktree is the status of a checkout's tracked files, after the changes planned so far. All paths are absolute.
type worktree struct {
	tracked map[string]entry
	edited  map[string]bool // the file differs from the index, or is missing
	staged  map[string]bool // the index differs from HEAD
}

// absolute converts a path that git printed to an absolute path inside the checkout.
func (r runner) absolute(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("git names %s, which is outside the checkout", host.Quoted(name))
	}
	return filepath.Join(r.dir, name), nil
}

// status returns a record "XY name" for each tracked file that differs from the index or from HEAD.
func (r runner) status(ctx context.Context) ([]string, error) {
	return r.list(ctx, "status", "--porcelain", "-z", "--no-renames", "--untracked-files=no", "--ignore-submodules=all")
}

func (r runner) worktree(ctx context.Context) (worktree, error) {
	t := worktree{map[string]entry{}, map[string]bool{}, map[string]bool{}}
	status, err := r.status(ctx)
	if err != nil {
		return t, err
	}
	for _, record := range status { // "XY name"
		path, err := r.absolute(record[min(3, len(record)):])
		if err != nil {
			return t, err
		}
		t.staged[path], t.edited[path] = record[0] != ' ', record[1] != ' '
	}
	index, err := r.list(ctx, "ls-files", "--stage", "-v", "-z")
	if err != nil {
		return t, err
	}
	for _, record := range index { // "flag mode id stage\tname"
		head, name, _ := strings.Cut(record, "\t")
		path, err := r.absolute(name)
		if err != nil {
			return t, err
		}
		var flag string
		var e entry
		if _, err := fmt.Sscan(head, &flag, &e.mode, &e.id); err != nil {
			return t, fmt.Errorf("read the index entry of %s: %w", host.Quoted(name), err)
		}
		e.unwatched = flag != "H" && flag != "M"
		t.tracked[path] = e
		if _, planned := r.w.Planned(path); e.isFile() && (planned || e.unwatched) {
			if t.edited[path], err = r.differs(path, e); err != nil {
				return t, err
			}
		}
	}
	return t, nil
}

// differs reports whether a path exists and its content differs from the index entry e.
func (r runner) differs(path string, e entry) (bool, error) {
	if n, err := r.w.Look(path); err != nil || n.Type == host.Absent {
		return false, err
	}
	same, err := r.holds(path, e)
	return !same, err
}

// members lists the paths that are true in a set, sorted.
func members(set map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(set)), func(path string) bool { return !set[path] })
}

// untracked lists the files and links at and below a path that the index lacks. golem walks the tree itself: git shows
// neither the files in a submodule's directory nor those in a directory named .git.
func (r runner) untracked(t worktree, top string) (files []string, err error) {
	err = host.Walk(r.w, top, func(path string, n host.Node) error {
		if path == r.dir+"/.git" {
			return fs.SkipDir
		}
		if (n.Type == host.File || n.Type == host.Link) && !t.tracked[path].isFile() {
			files = append(files, path)
		}
		return nil
	})
	return files, err
}

// A delta is a path that differs between two commits.
type delta struct {
	path     string
	from, to entry
}

func (r runner) deltas(ctx context.Context, from, to string) ([]delta, error) {
	records, err := r.list(ctx, "diff-tree", "-r", "-z", "--no-renames", "--ignore-submodules=none", from, to, "--")
	var all []delta
	for i := 0; err == nil && i+1 < len(records); i += 2 { // ":mode mode id id status", then the name
		var d delta
		if d.path, err = r.absolute(records[i+1]); err == nil {
			_, err = fmt.Sscan(records[i][1:], &d.from.mode, &d.to.mode, &d.from.id, &d.to.id)
		}
		all = append(all, d)
	}
	return all, err
}

// obstacles lists the edited, untracked and ignored files that a switch of commits would overwrite or delete. deltas are
// the paths that differ between the two commits.
func (r runner) obstacles(t worktree, deltas []delta) ([]string, error) {
	found := map[string]bool{}
	for _, d := range deltas {
		found[d.path] = found[d.path] || t.edited[d.path] || t.staged[d.path]
		if d.to.mode == modeAbsent {
			continue
		}
		for path := d.path; path != r.dir; path = filepath.Dir(path) {
			n, err := r.w.Look(path)
			if err != nil {
				return nil, err
			}
			if n.Type == host.Dir && (path != d.path || !d.to.isFile()) {
				break
			}
			files, err := r.untracked(t, path)
			if err != nil {
				return nil, err
			}
			for _, file := range files {
				found[file] = true
			}
		}
	}
	return members(found), nil
}
