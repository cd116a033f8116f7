package checkpoint

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// StoreOn returns a store that can only list and delete a host's checkpoints.
func StoreOn(h *host.Host) Store { return Store{Host: h} }

// ServiceNames returns the units that a glyph runs, or its compose project, as a checkpoint names them.
func ServiceNames(g *scrolls.Glyph) (names []string) {
	switch sort, name := port.FormOf(g).Sort, g.Key.Parts()[0]; {
	case sort == port.ComposeSort:
		return []string{ProjectPrefix + name}
	case sort == port.UserUnitSort && !IsAccessUnit(systemd.FullName(name)):
		return []string{UserUnit(systemd.FullName(name), port.Str(g.Attrs, "user"))}
	case port.TraitsOfSort(sort).Units != nil:
		names = port.TraitsOfSort(sort).Units(name, g.Attrs)
	}
	return slices.DeleteFunc(names, IsAccessUnit)
}

// ServicesFor returns the services that stop for a glyph's checkpoint: a project's own, or those of a command's leaf.
func ServicesFor(key scrolls.Key, leaf []*scrolls.Glyph) (names []string) {
	for _, g := range leaf {
		if port.FormOf(g) != nil && (key.Kind() != "compose" || g.Key == key) {
			names = append(names, ServiceNames(g)...)
		}
	}
	return slices.DeleteFunc(names, IsDatabaseUnit) // a dump and a load need their server
}
