package machine

import (
	"path/filepath"
	"sync"
	"testing"
)

// wholeTree is the tree with podman, docker and the database servers. Its archive has what the other modules install.
var wholeTree = sync.OnceValues(func() (string, error) {
	engines, err := podmanTree()
	if err != nil {
		return "", err
	}
	names := []string{"nginx", "certbot", "pebble", "python3-venv", "curl", "docker-compose", "unattended-upgrades", "restic", "jq"}
	fill := func(_, tree string) error {
		return TreeOver(engines, tree, func(tree, mirror string) error { return addToArchive(tree, mirror, names) })
	}
	return CachedOver("whole", fill, filepath.Base(engines), names)
})

// BootWhole boots a host that can run all modules.
func BootWhole(t testing.TB) *Machine {
	t.Helper()
	Need(t)
	tree, err := wholeTree()
	if err != nil {
		t.Fatalf("no tree for a whole server: %v", err)
	}
	m := bootWithPod(t, tree)
	m.MountTmp()
	return m
}
