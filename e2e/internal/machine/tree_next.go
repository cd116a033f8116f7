package machine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// NextArchive is where a tree has the packages of Debian 13.
const NextArchive = "/srv/repo/next"

// UpgradableTree returns a tree of Debian 12 with two archives. The first has the packages old, and is in use. The second has
// Debian 13's version of the tree itself and of the packages next; UseNextRelease changes to it.
func UpgradableTree(t testing.TB, old, next []string) string {
	t.Helper()
	needDebian12(t)
	fill := func(base, tree string) error {
		return TreeOver(base, tree, func(tree, mirror string) error {
			if err := addToArchive(tree, mirror, old); err != nil {
				return err
			}
			return addNextRelease(tree, mirror, next)
		})
	}
	tree, err := CachedOver("upgradable", fill, old, next)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// BootUpgradableInUse is BootInUse with Debian 13's version of all packages in NextArchive.
func BootUpgradableInUse(t testing.TB) *Machine {
	t.Helper()
	needDebian12(t)
	packages, err := inUsePackagesTree()
	if err != nil {
		t.Fatal(err)
	}
	next, err := CachedOver("inuse-next", func(_, tree string) error {
		return TreeOver(packages, tree, func(tree, mirror string) error { return addNextRelease(tree, mirror, nil) })
	}, filepath.Base(packages))
	if err != nil {
		t.Fatal(err)
	}
	return BootInUse(t, "--bind-ro="+next+NextArchive+":"+NextArchive)
}

func needDebian12(t testing.TB) {
	t.Helper()
	Need(t)
	if Suite != "bookworm" {
		t.Skipf("the upgrade begins on Debian 12, and these hosts run %s", Suite)
	}
}

func addNextRelease(tree, mirror string, names []string) error {
	repo := filepath.Join(tree, NextArchive)
	if err := os.MkdirAll(repo, 0o755); err != nil {
		return err
	}
	fetch := func(args ...string) error {
		return InTree(tree)(append([]string{
			"apt-get", "--yes", "--download-only", "-o", "APT::Cache-HashTableSize=196613", "-o", "Dir::Cache::pkgcache=servers.bin",
		}, args...)...)
	}
	return WithSources(tree, "deb "+mirror+" trixie main\n", func() error {
		if err := fetch("dist-upgrade"); err != nil {
			return err
		}
		for _, name := range names {
			if err := fetch("install", name); err != nil {
				return err
			}
		}
		return moveToArchive(tree, repo)
	})
}

// moveToArchive moves what apt fetched into a flat archive, and writes its index.
func moveToArchive(tree, repo string) error {
	debs, err := filepath.Glob(filepath.Join(tree, "var/cache/apt/archives/*.deb"))
	for _, deb := range debs {
		err = errors.Join(err, os.Rename(deb, filepath.Join(repo, strings.ReplaceAll(filepath.Base(deb), "%3a", "~"))))
	}
	err = errors.Join(err, repackLikeUbuntu(tree))
	index, indexErr := archiveIndex(repo)
	return errors.Join(err, indexErr, os.WriteFile(filepath.Join(repo, "Packages"), []byte(index), 0o644),
		os.RemoveAll(filepath.Join(tree, "var/cache/apt/servers.bin")))
}

// UseNextRelease gives a host of an UpgradableTree the sources of Debian 13, and no others.
func (m *Machine) UseNextRelease() {
	m.T.Helper()
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] file:"+NextArchive+" ./\n")
	m.Must("apt-get", "update", "-q")
}
