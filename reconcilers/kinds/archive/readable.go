package archive

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
)

// lostAccessWarnings warns of each copied directory in which the group or others can no longer read some paths. git does
// not record those permissions, so they depend on the umask of whoever made the clone.
func (t *turn) lostAccessWarnings() (all []port.Warning) {
	for _, g := range t.Set {
		isLocalDirectory := argumentsOf(g.Attrs).isDirectory && g.Files["source"] != "" // a rollback has no local source
		if !isLocalDirectory {
			continue
		}
		lost := slices.DeleteFunc(slices.Clone(t.order), func(p *plannedPath) bool { return p.glyph != g || !p.losesReaders() })
		if len(lost) == 0 {
			continue
		}
		message := listing.LostAccessWarning(lost[0].abs, lost[0].now.Mode, lost[0].to.Mode, len(lost)-1)
		all = append(all, port.Warning{Key: g.Key, Argument: "source", Message: message})
	}
	return all
}

// losesReaders reports whether the source's new mode takes read access to the path from the group or others. The repair
// of a mode that somebody changed on the host does not count.
func (p *plannedPath) losesReaders() bool {
	if p.want == nil || p.want.Type == host.Link || p.now.Type != p.want.Type {
		return false
	}
	access := 0o044
	if p.want.Type == host.Dir {
		access = 0o055
	}
	if p.old != nil {
		access &= p.old.Mode
	}
	return p.now.Mode&access&^p.to.Mode != 0
}
