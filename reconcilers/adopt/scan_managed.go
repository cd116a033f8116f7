package adopt

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/service"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// managed indexes the resources that golem already manages.
type managed struct {
	known map[string]bool // glyph keys, resource names and paths
	trees []string        // directories that archives, checkouts and compose projects fill
	// edits maps a path to the glyphs that manage only a part of that file. Somebody else may have changed the rest.
	edits map[string][]*scrolls.Glyph
}

func readManaged(w *port.World, applied []state.Applied) *managed {
	m := &managed{known: map[string]bool{}, edits: map[string][]*scrolls.Glyph{}}
	for _, a := range applied {
		name := port.ResourceName(a.Sort, a.Resource)
		m.known[string(a.Key)] = true
		if kind := port.KindOf(a.Glyph.Kind); kind != nil && kind.Edit != nil {
			m.edits[name] = append(m.edits[name], a.Glyph)
			continue
		}
		m.known[name] = true
		for _, p := range slices.Concat(port.KeptPaths(w, a.Resource, a.Glyph), port.WrittenFiles(a.Glyph)) {
			m.known[p] = true
		}
		if a.Glyph.Kind == "archive" || a.Glyph.Kind == "git" {
			m.trees = append(m.trees, name)
		}
		if a.Sort == compose.Sort {
			dir, hasSource := compose.DirOf(w, a.Glyph)
			m.known[dir], m.known[compose.UnitPath(a.Resource)] = true, true
			if hasSource {
				m.trees = append(m.trees, dir)
			}
		}
	}
	return m
}

// hasWhole reports whether golem manages a whole resource, not just edits in it.
func (m *managed) hasWhole(kind, id string) bool {
	isOwnUnit := kind == service.Kind.Name && m.known[systemd.Dir+"/"+id]
	isKnown := m.known[id] || m.known[string(scrolls.MakeKey(kind, strings.Split(id, ":")...))]
	return isKnown || isOwnUnit || slices.ContainsFunc(m.trees, func(dir string) bool { return host.Beneath(id, dir) })
}

// has reports whether golem manages a resource, or a part of it.
func (m *managed) has(kind, id string) bool { return m.hasWhole(kind, id) || len(m.edits[id]) > 0 }

// withoutManagedEdits prepares a file's packaged and current text for a comparison that ignores golem's own edits.
// Settings that an entry glyph manages are removed from both texts, because their positions may differ. golem's other
// edits are applied to the packaged text.
func (m *managed) withoutManagedEdits(p string, shipped, present []byte) (was, now []byte) {
	put := func(g *scrolls.Glyph, text []byte) []byte {
		if result, err := port.KindOf(g.Kind).Edit.Put(g, text, -1); err == nil {
			return result.Content
		}
		return text // an edit that cannot be applied remains as a difference
	}
	for _, g := range m.edits[p] {
		if argumentsOf(g.Attrs).hasValue {
			gone := *g
			gone.Attrs = port.Without(g.Attrs, "value")
			gone.Attrs["absent"] = true
			g, present = &gone, put(&gone, present)
		}
		shipped = put(g, shipped)
	}
	return shipped, present
}
