package scrolls

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/bmatcuk/doublestar/v4"
)

// An input is a path that a load read or looked for. If the load listed that directory, pattern selects the files.
type input struct{ path, pattern string }

// The patterns of the files that listSourceFiles selects.
const (
	scrollFilePattern   = "[!.]*.hcl"
	variableFilePattern = "[!.]*.auto.vars.hcl"
)

// An inputList collects the inputs of one load. It is safe for concurrent use.
type inputList struct {
	mu  sync.Mutex
	all []input
}

func (l *inputList) add(path, pattern string) {
	if abs, err := Abs(path); err == nil {
		path = abs
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, input{path, pattern})
}

// listInputs returns the inputs of the finished load, including the inventory. It omits the age key, which decides
// nothing about the result.
func (s *sourceFiles) listInputs() []input {
	if inv := s.opts.Inventory; inv != nil {
		s.inputs.add(inv.Path, "**") // Ansible's inventory may be a directory
		s.inputs.add(filepath.Join(filepath.Dir(inv.Path), OutputsFile), "")
		if !strings.HasSuffix(inv.Path, ".hcl") {
			s.inputs.add(filepath.Dir(inv.Path), "{group,host}_vars/**/[!.]*")
		}
	}
	key, _ := Abs(s.opts.Identity) // if this fails, the load has not read the key
	return slices.DeleteFunc(s.inputs.all, func(in input) bool { return in == input{path: key} })
}

// InputsAmong returns the names below root that the load read, or would have read if they existed. A directory or a
// symbolic link counts if the load went through it. The path of root must contain no symbolic links.
func (s *Scroll) InputsAmong(root string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	visited, patterns := visitedPaths{}, map[input]bool{}
	for _, in := range s.inputs {
		if in.path = visited.resolve(in.path); in.pattern != "" {
			patterns[in] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		path := filepath.Join(root, name)
		for in := range patterns {
			if rest, isBelow := strings.CutPrefix(path, in.path+"/"); isBelow && doublestar.MatchUnvalidated(in.pattern, rest) {
				return false
			}
		}
		return visited[path] == ""
	})
}

// visitedPaths maps each file, directory and symbolic link on the way to an input to its path without links.
type visitedPaths map[string]string

// resolve is like filepath.EvalSymlinks, but accepts a missing file, and records every path that it passes.
func (v visitedPaths) resolve(path string) string {
	if filepath.Dir(path) == path {
		return path
	}
	dir := v.resolve(filepath.Dir(path))
	path = filepath.Join(dir, filepath.Base(path))
	if v[path] == "" {
		v[path] = path // also ends a loop of links
		if target, err := os.Readlink(path); err == nil {
			v[path] = v.resolve(resolvePath(dir, target))
		}
	}
	return v[path]
}
