package checkpoint

import (
	"fmt"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/files"
	"golem/reconcilers/internal/undo/changeset"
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

// resolve returns a path without links. It follows only root's links, and none that a container may have made.
func (l locator) resolve(file string) (string, error) {
	resolved, links, err := l.mounts.Resolve(l.real(file))
	if err != nil {
		return "", err
	}
	for _, link := range links {
		if at := l.inRoot(link.Path); changeset.Within(path.Dir(at), l.shared...) {
			return "", fmt.Errorf("a container may have made the link %s, so golem does not follow it: name its target instead", at)
		}
	}
	resolved = l.inRoot(resolved)
	if isSystems(resolved) || changeset.Within(l.catalog(), resolved) || changeset.Within(resolved, l.catalog()) {
		return "", fmt.Errorf("%s belongs to the system or to golem: name the application's own directory", resolved)
	}
	return resolved, nil
}

// inRoot is the inverse of Store.real.
func (l locator) inRoot(file string) string {
	return path.Join("/", strings.TrimPrefix(file, l.Host.Root))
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
