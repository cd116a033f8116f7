package history

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A place is a database by its key, or a path without some of its parts.
type place struct {
	name   string // for people
	at     string
	except []string
}

func (p place) contains(other place) bool {
	isWithin := func(dir string) bool { return other.at == dir || host.Beneath(other.at, dir) }
	return isWithin(p.at) && !slices.ContainsFunc(p.except, isWithin)
}

func placesOf(c *Checkpoint) (all []place) {
	for _, p := range c.Parts {
		if p.Name != "" {
			all = append(all, place{p.Name, cmp.Or(p.Path, string(p.Database)), p.Except})
		}
	}
	return all
}

// placesUsedBy returns the data that a glyph's argument `checkpoint` names, and the data and mounts of its newest checkpoint.
// Only a checkpoint knows the paths of volumes, and the targets of links.
func (h *History) placesUsedBy(g *scrolls.Glyph) (all []place) {
	var except []string
	for _, entry := range port.Strings(g.Attrs, "checkpoint") {
		if part, isExcluded := strings.CutPrefix(entry, "!"); isExcluded {
			except = append(except, path.Clean(part))
		} else if path.IsAbs(entry) || strings.HasPrefix(entry, "database:") {
			all = append(all, place{at: path.Clean(entry)})
		}
	}
	for i := range all {
		all[i].except = except
	}
	for _, c := range slices.Backward(h.Checkpoints) {
		if c.Key != g.Key {
			continue
		}
		for _, mount := range c.Mounts {
			all = append(all, place{at: mount})
		}
		return append(all, placesOf(c)...)
	}
	return all
}

// SharedData returns the name of an item of a checkpoint that another glyph uses too, or "".
func (h *History) SharedData(c *Checkpoint, other *scrolls.Glyph) string {
	if other.Key == c.Key {
		return ""
	}
	for _, used := range h.placesUsedBy(other) {
		for _, own := range placesOf(c) {
			if own.contains(used) || used.contains(own) {
				return own.name
			}
		}
	}
	return ""
}
