package compose

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// inputSorts are the journal's resource types for files that a project may read. Their resource names are paths.
var inputSorts = []string{port.PathSort, port.ArchiveSort, "git"}

// inputs tracks the files that a project reads, and that the project's glyph does not write. Other glyphs manage some of
// them (this file), and no glyph declares the rest (undeclared.go).
type inputs struct {
	*view
	writers writerSearch
	causes  causes
	// plannedPaths are the paths that the approved plan changes before the project.
	plannedPaths []string

	edited  []string // the undeclared files that differ from those of the last apply
	foreign []foreignFile
}

// causes are the changes of other glyphs that may affect a project.
type causes struct {
	paths []string
	// repairs are the paths that the run resets after a manual edit. Comparing journal records cannot detect these changes.
	repairs []string
	// restartKeys maps the key of each changed glyph in restart_on to its resource name in the journal.
	restartKeys map[scrolls.Key]string
}

func (c causes) isEmpty() bool { return len(c.paths)+len(c.restartKeys) == 0 }

// findCauses returns the run's earlier changes that may affect the project. During an apply, it omits changed files that
// the journal shows anyway, so that a planned change that was rolled back restarts nothing.
func (t *turn) findCauses() causes {
	if t.approved == nil {
		return causesIn(t.w.Earlier, t.args)
	}
	c := t.approved.inputs.causes
	if t.Record != nil {
		c.paths = c.repairs
	}
	return c
}

func causesIn(turns []*port.Turn, args arguments) causes {
	c := causes{restartKeys: map[scrolls.Key]string{}}
	for _, other := range turns {
		if other.Step == nil {
			continue
		}
		if writesInput(other) {
			c.paths = append(c.paths, other.Resource)
			if slices.ContainsFunc(other.Changes, func(c port.Change) bool { return c.Op == state.Repair }) {
				c.repairs = append(c.repairs, other.Resource)
			}
		}
		for _, part := range other.Step.Glyphs {
			if triggers.Of(port.Trigger{On: args.restartOn}, nil).IsFiredBy(other.Step, part) {
				c.restartKeys[part.Key] = other.Resource
			}
		}
	}
	return c
}

func writesInput(t *port.Turn) bool {
	isDirectory := slices.ContainsFunc(t.Changes, func(c port.Change) bool { return c.Kind == "directory" })
	return slices.Contains(inputSorts, t.Sort) && !isDirectory
}

// filter returns a function that reports whether the project may read a path: through a mount, in a build, or as a
// file that compose loads, like an env_file.
func (in *inputs) filter(p project) (func(string) bool, error) {
	_, text, err := in.composeText(p.invocation)
	return func(input string) bool {
		return overlaps(input, in.dir) || p.reads(input) || bytes.Contains(text, []byte("/"+path.Base(input)))
	}, err
}

// versionsOf returns a hash, taken from the journal, for each path that the project reads and another glyph manages.
// Comparing these hashes also detects changes by an earlier run that skipped the project, as with --target.
func (in *inputs) versionsOf(p project) (map[string]string, error) {
	isInput, err := in.filter(p)
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, sort := range inputSorts {
		for _, r := range in.world.RecordsOf(sort) {
			if !isInput(r.Resource) || !slices.ContainsFunc(r.Layers, func(l state.Layer) bool { return l.Changed }) {
				continue
			}
			version, err := versionOf(r)
			if err != nil {
				return nil, fmt.Errorf("read the record of %s: %w", host.Quoted(r.Resource), err)
			}
			if version != "" {
				versions[r.Resource] += version
			}
		}
	}
	return versions, nil
}

// versionOf returns a hash of the last applied state of a file, archive or git checkout. It returns "" for a directory.
func versionOf(r *state.Record) (string, error) {
	if r.Sort != port.PathSort {
		parts := []any{r.After}
		for _, l := range r.Layers {
			parts = append(parts, l.Inverse)
		}
		return hashOf(parts...), nil
	}
	var after port.PathAfter
	if err := json.Unmarshal(r.After, &after); err != nil || after.Node.Type == host.Dir {
		return "", err
	}
	return hashOf(after.Node.Print()), nil
}

// reads reports whether any service mounts a path, or builds from it.
func (p project) reads(input string) bool {
	for _, s := range p.Services {
		if s.mounts(input) || s.builds(input) {
			return true
		}
	}
	return false
}

func (s service) mounts(p string) bool {
	return slices.ContainsFunc(s.Reads, func(source string) bool { return overlaps(p, source) })
}

func (s service) builds(p string) bool {
	return s.Dockerfile != "" && (overlaps(p, s.Context) || p == s.Dockerfile)
}

// overlaps reports whether one path contains the other. An archive or a checkout may contain a mounted file.
func overlaps(a, b string) bool { return changeset.Within(a, b) || host.Beneath(b, a) }
