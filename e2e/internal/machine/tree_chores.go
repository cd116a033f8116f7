package machine

import (
	"sync"
	"testing"
)

// installForChores installs the programs of the base system into a tree that is not booted, and disables their units.
const installForChores = `umask 022
enabled() { find /etc/systemd/system/*.wants /etc/rc[2-5S].d -type l; }
before=$(enabled)
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 \
	ifupdown netplan.io udev systemd-resolved chrony tzdata cron sudo libpam-systemd dbus-user-session nano vim-tiny pipx npm postgresql
enabled | grep -vxF "$before" | xargs rm
rm /usr/sbin/policy-rc.d /etc/resolv.conf
`

var choresTree = sync.OnceValues(func() (string, error) {
	install := func(tree, mirror string) error {
		return WithSources(tree, Source(mirror), func() error { return InTree(tree)("sh", "-ec", installForChores) })
	}
	return CachedOver("chores", func(base, tree string) error { return TreeOver(base, tree, install) }, installForChores)
})

// BootForChores boots a host with three network managers, a resolver, chrony, cron, pipx, npm and PostgreSQL, all stopped.
// Its interface "lan" has no address. The host cannot set the clock, which it shares with the machine of the tests.
func BootForChores(t testing.TB) *Machine {
	t.Helper()
	m := bootForServers(t, choresTree, []string{"--drop-capability=CAP_SYS_TIME"})
	m.Write("/etc/systemd/system/chrony.service.d/test.conf", "[Unit]\nConditionCapability=\n")
	m.Write("/etc/default/chrony", "DAEMON_OPTS=-x\n") // chronyd then leaves the clock alone
	m.Sh(`ln -s /bin/true /usr/local/bin/udevadm # netplan calls it, and a container has no udev
rm -f /etc/rc[016].d/K* # or systemctl cannot enable a unit that has an init script
ip link add lan type veth peer name peer; ip link set peer up; systemctl daemon-reload`)
	return m
}

// unpackShippedFiles fetches its arguments with their dependencies, and unpacks the packages that have files for PAM or cron.
const unpackShippedFiles = `get() { apt-get install --yes --download-only -o APT::Cache-HashTableSize=196613 "$@"; }
get $(printf '%s\n' "$@" | grep -vx postfix) # it conflicts with exim
get postfix
for deb in /srv/repo/*.deb /var/cache/apt/archives/*.deb; do
	if dpkg-deb --info "$deb" conffiles 2>/dev/null | grep -Eq '^/etc/(pam.d|cron|security)'; then
		dpkg-deb --extract "$deb" /srv/shipped
	fi
done`

// BootWithShippedFiles boots a host that has the PAM and cron files of CommonPackages below /srv/shipped.
func BootWithShippedFiles(t testing.TB) *Machine {
	t.Helper()
	argv := append([]string{"sh", "-ec", unpackShippedFiles, "sh"}, CommonPackages...)
	unpack := func(tree, mirror string) error {
		return WithSources(tree, Source(mirror), func() error { return InTree(tree)(argv...) })
	}
	fill := func(base, tree string) error { return TreeOver(base, tree, unpack) }
	return bootForServers(t, func() (string, error) { return CachedOver("shipped", fill, argv) }, nil)
}
