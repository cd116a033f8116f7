package machine

import (
	"path/filepath"
	"sync"
	"testing"
)

// djangoTree is the tree with the database servers, and with Debian's Django and gunicorn. Its archive has nginx.
var djangoTree = sync.OnceValues(func() (string, error) {
	servers, err := podmanTree()
	if err != nil {
		return "", err
	}
	install := []string{
		"apt-get", "install", "--yes", "--no-install-recommends", "-o", "APT::Cache-HashTableSize=196613",
		"git", "python3-venv", "python3-setuptools", "python3-django", "python3-gunicorn", "python3-psycopg2",
	}
	fill := func(_, tree string) error {
		return TreeOver(servers, tree, func(tree, mirror string) error {
			if err := WithSources(tree, Source(mirror), func() error { return InTree(tree)(install...) }); err != nil {
				return err
			}
			return addToArchive(tree, mirror, []string{"nginx"})
		})
	}
	return CachedOver("django", fill, filepath.Base(servers), install)
})

// BootDjango boots a host that can run a Django site.
func BootDjango(t testing.TB) *Machine {
	t.Helper()
	Need(t)
	tree, err := djangoTree()
	if err != nil {
		t.Fatalf("no tree with Django: %v", err)
	}
	m := BootOver(t, tree)
	m.MountTmp()
	return m
}
