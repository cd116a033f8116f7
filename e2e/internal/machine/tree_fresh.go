package machine

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// rebuildPackages are the packages of a whole server with backups, and of its administrator's machine.
var rebuildPackages = strings.Fields(`age curl pebble restic jq nginx certbot postgresql mariadb-server
	python3-cryptography python3-psycopg2 python3-pymysql acl attr sqlite3 samba redis-server docker.io docker-compose busybox-static`)

// BootFresh boots a host as a provider delivers it: with any release of Debian, a machine id of its own, and no servers
// but sshd. Its archive has rebuildPackages.
func BootFresh(t testing.TB, suite string) *Machine {
	t.Helper()
	names := rebuildPackages
	if suite == "trixie" {
		names = append([]string{"docker-cli"}, names...)
	}
	fill := func(_, tree string) error { return makeTreeOf(suite, tree, append(archivePackages(suite), names...)) }
	m := bootForServers(t, func() (string, error) { return CachedOver("fresh-"+suite, fill, names) }, []string{AllowKeyrings})
	m.NewMachineID()
	return m
}

// NewMachineID gives the host a machine id of its own. All hosts of one tree begin with the same id.
func (m *Machine) NewMachineID() {
	m.T.Helper()
	m.Write("/etc/machine-id", fmt.Sprintf("%x\n", rand.Text()[:16]))
	m.Must("systemctl", "restart", "systemd-journald") // journalctl looks for the logs under the new id
}

// InstallDocker gives a host of BootFresh a running docker, with the image "shell".
func (m *Machine) InstallDocker() {
	m.T.Helper()
	for _, name := range []string{"/etc/docker/daemon.json", "/usr/local/sbin/writable-cgroups"} {
		m.Write(name, podmanRecipe.files[name])
	}
	m.Sh(`sh /usr/local/sbin/writable-cgroups; rm /usr/local/sbin/writable-cgroups
apt-get install --yes --no-install-recommends docker.io '?exact-name(docker-cli)' busybox-static 2>&1
` + importShell)
}

// importShell creates the image "shell", which has only /busybox.
const importShell = "tar -C /bin -cf - busybox | docker import - shell"

// dataPackages are installed on the hosts of BootWithData.
var dataPackages = []string{"mariadb-server", "restic", "acl", "attr", "sqlite3"}

// BootWithData boots a host with a machine id of its own, on which both database servers and restic are installed, and docker
// runs with the image "shell". Arguments go to systemd-nspawn.
func BootWithData(t testing.TB, args ...string) *Machine {
	t.Helper()
	install := func(tree, mirror string) error {
		return WithSources(tree, Source(mirror), func() error {
			return InTree(tree)("sh", "-ec", `printf '#!/bin/sh\nexit 101\n' >$0; chmod 755 $0
apt-get install --yes --no-install-recommends $1; rm $0; systemctl disable mariadb`, "/usr/sbin/policy-rc.d", strings.Join(dataPackages, " "))
		})
	}
	m := bootForServers(t, func() (string, error) {
		base, err := podmanTree()
		if err != nil {
			return "", err
		}
		return CachedOver("data", func(_, tree string) error { return TreeOver(base, tree, install) }, filepath.Base(base), dataPackages)
	}, append(args, AllowKeyrings))
	m.NewMachineID()
	m.Sh("systemctl start docker; " + importShell)
	return m
}
