package service

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// scriptOf is the name of the init script that a link starts or stops: "ssh" for S01ssh.
func scriptOf(base string) string {
	if len(base) < 4 || (base[0] != 'S' && base[0] != 'K') {
		return ""
	}
	return base[3:]
}

// linksIn returns the links in s that belong to the unit, its aliases or its Also= units, sorted by path.
func (f family) linksIn(s *systemd.LinkSet) []systemd.Link {
	return s.Select(func(l systemd.Link) bool {
		base := path.Base(l.Path)
		if l.OfScript() {
			return f.units[scriptOf(base)+".service"]
		}
		hasFamilyName := f.units[base] || f.aliases[base]
		pointsToFamily := l.Node.Type == host.Link && f.units[path.Base(string(l.Node.Target))]
		return f.paths[l.Path] || hasFamilyName || pointsToFamily
	})
}

// A family has the names that enabling one unit affects: the unit, the units that its file names with
// Also=, and the names that their files give with Alias=.
type family struct {
	units, aliases map[string]bool
	paths          map[string]bool // links that golem created or removed, even if the unit files no longer name them
}

// familyOf reads unit files to find the names that enabling a unit affects: its own, and those in Also= and Alias=.
func familyOf(w *port.World, id string) family {
	f := family{units: map[string]bool{}, aliases: map[string]bool{}, paths: map[string]bool{}}
	f.add(w, id)
	return f
}

func (f family) add(w *port.World, id string) {
	if f.units[id] || systemd.CheckName("", id) != nil {
		return
	}
	f.units[id] = true
	for _, alias := range systemd.NamesIn(w, id, "Install", "Alias") {
		f.aliases[alias] = true
	}
	for _, also := range systemd.NamesIn(w, id, "Install", "Also") {
		f.add(w, also)
	}
}

// notIn returns the links of the first list that have no identical link in the second.
func notIn(links, other []systemd.Link) []systemd.Link {
	others := map[string]host.Node{}
	for _, l := range other {
		others[l.Path] = l.Node
	}
	return slices.DeleteFunc(slices.Clone(links), func(l systemd.Link) bool {
		n, ok := others[l.Path]
		return ok && host.Differs(n, l.Node) == ""
	})
}

// has reports whether a list holds exactly this link.
func has(list []systemd.Link, l systemd.Link) bool { return len(notIn([]systemd.Link{l}, list)) == 0 }

// hasPath reports whether a list holds a link at the same path.
func hasPath(list []systemd.Link, l systemd.Link) bool {
	return slices.ContainsFunc(list, func(o systemd.Link) bool { return o.Path == l.Path })
}

// without returns a copy of the list, minus the given links. It compares links by path.
func without(list []systemd.Link, less ...systemd.Link) []systemd.Link {
	return slices.DeleteFunc(slices.Clone(list), func(l systemd.Link) bool { return hasPath(less, l) })
}
