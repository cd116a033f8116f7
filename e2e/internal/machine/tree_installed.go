package machine

import (
	_ "embed"
	"path/filepath"
	"sync"
	"testing"
)

//go:embed tree_installed.sh
var installServersScript string

var installedServersTree = sync.OnceValues(func() (string, error) {
	return CachedOver("installed-servers", func(base, tree string) error {
		return TreeOver(base, tree, installServers)
	}, installServersScript)
})

func installServers(tree, mirror string) error {
	return WithSources(tree, Source(mirror), func() error {
		if err := InTree(tree)("sh", "-ec", installServersScript); err != nil {
			return err
		}
		return moveToArchive(tree, filepath.Join(tree, "srv/repo"))
	})
}

// InstalledServersHost boots a host that has the servers and clients of tree_installed.sh. Only sshd is enabled.
func InstalledServersHost(t testing.TB) *Machine {
	t.Helper()
	m := bootForServers(t, installedServersTree, nil)
	// `systemctl enable` fails for an init script that has only its stop links. The reload generates the scripts' units.
	m.Sh("rm -f /etc/rc[016].d/K*; systemctl daemon-reload")
	return m
}
