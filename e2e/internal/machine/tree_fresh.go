package machine

import (
	"crypto/rand"
	"fmt"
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
	fill := func(_, tree string) error { return makeTreeOf(suite, tree, names) }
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
