package checkpoint

import (
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// PlaceName is the directory for checkpoints at the top of a file system that does not have the catalog.
// One pattern keeps both out of the backups.
const PlaceName = CatalogSuffix

// A locator resolves the paths of one checkpoint, and chooses the directories for their copies.
type locator struct {
	Store
	mounts files.Mounts
	shared []string // the real paths that containers mount
}

func (s Store) newLocator(shared []string) (locator, error) {
	mounts, err := files.ReadMounts()
	return locator{s, mounts, shared}, err
}

// resolve returns a path without links.
func (l locator) resolve(file string) (string, error) {
	way, err := l.mounts.LinkRule(l.Host, l).Resolve(file, true)
	if err != nil {
		return "", err
	}
	resolved := way.Real
	if isSystems(resolved) || changeset.Within(l.catalog(), resolved) || changeset.Within(resolved, l.catalog()) {
		return "", fmt.Errorf("%s belongs to the system or to golem: name the application's own directory", resolved)
	}
	return resolved, nil
}

// records returns the journal's records.
func (l locator) records() iter.Seq[*state.Record] {
	if l.world == nil {
		return slices.Values([]*state.Record{})
	}
	return maps.Values(l.world.Records)
}

// WritableMounts implements links.Containers. It includes the glyph's own mounts, which the journal may not have yet.
func (l locator) WritableMounts() []string {
	return append(links.WritableMounts(l.Host, l.mounts.LinkRule(l.Host, nil).Paths, l.records()), l.shared...)
}

// Declares implements links.Containers.
func (l locator) Declares(link links.Link) bool {
	return link.IsRecorded(l.records()) || (l.world != nil && l.mounts.LinkRule(l.Host, nil).IsDeclared(link, l.world.Glyphs))
}

// Followed implements links.Containers.
func (l locator) Followed() []links.Followed {
	all := links.FollowedIn(l.records())
	earlier, _ := l.List() // a checkpoint that cannot be read allows no link
	for _, c := range earlier {
		for _, p := range c.Parts {
			if path.IsAbs(p.Name) {
				all = append(all, links.Followed{Declared: p.Name, Real: p.Path})
			}
		}
	}
	return all
}

// stat returns zero for a path that golem cannot read.
func (l locator) stat(file string) (e files.Entry) {
	if unix.Lstat(l.real(file), &e.Stat) != nil {
		return files.Entry{}
	}
	return e
}

// isTop reports whether a path is a mount point or a subvolume. No rename crosses that border.
func (l locator) isTop(file string) bool {
	if file == "/" || l.mounts.Has(l.real(file)) {
		return true
	}
	own := l.stat(file)
	return own.IsDir() && own.Stat.Dev != l.stat(path.Dir(file)).Stat.Dev
}

func (l locator) topOf(file string) string {
	for !l.isTop(file) {
		file = path.Dir(file)
	}
	return file
}

// place sets a part's Home and Work. A copy lies on the file system of its data, unless a container or another user could
// reach it there.
func (l locator) place(p *Part) {
	p.Home, p.Work = l.catalog(), l.catalog()
	if p.Path == "" || l.topOf(p.Path) == l.topOf(l.catalog()) {
		return
	}
	top := l.topOf(p.Path)
	p.Work = path.Join(top, PlaceName)
	const othersCanWrite = 0o022
	isGolems := int(l.stat(top).Stat.Uid) == l.Host.UID && l.stat(top).Mode()&othersCanWrite == 0
	if isGolems && !host.Beneath(p.Work, p.Path) && !changeset.Within(p.Work, l.shared...) {
		p.Home = p.Work
	}
}
