package machine

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/e2e/steady"
)

// CommonPackages are a hundred packages that servers commonly have, and that all three releases of Debian know.
//
//nolint:misspell // mosquitto is a package
var CommonPackages = strings.Fields(`
	nginx apache2 git haproxy php-fpm postgresql mariadb-server redis-server memcached postfix
	fail2ban ufw cron logrotate rsyslog sudo curl wget vim nano
	htop tmux screen rsync unzip zip jq tree less man-db
	lsof strace tcpdump net-tools bind9-dnsutils iputils-ping traceroute mtr-tiny netcat-openbsd socat
	nmap iptables ipset wireguard-tools openvpn chrony unattended-upgrades needrestart apt-listchanges gnupg
	python3 python3-pip python3-venv make perl ruby sqlite3 postgresql-client mariadb-client certbot
	bind9 unbound dnsmasq squid varnish lighttpd vsftpd dovecot-imapd exim4 msmtp
	mosquitto supervisor monit munin-node snmpd sysstat smartmontools iotop ncdu pv
	acl attr at anacron bash-completion zsh locales file bzip2 xz-utils
	zstd borgbackup restic etckeeper keepalived pgbouncer prometheus-node-exporter nfs-common cifs-utils lvm2`)

// serverTree is the tree of all hosts, with real servers in its archive, and all that they recommend.
var serverTree = sync.OnceValues(func() (string, error) {
	names := []string{"nginx", "redis-server", "make", "restic", "jq"}
	if steady.PackageTrees {
		names = slices.Clone(CommonPackages)
	}
	names = append(names, "age")              // for the manual
	names = append(names, "haproxy", "socat") // for BootBalancer
	if HasNewNeovim() {
		names = append(names, "neovim")
	}
	if WithAnsible() {
		names = append(names, AnsiblePackage())
	}
	fill := func(base, tree string) error {
		return TreeOver(base, tree, func(tree, mirror string) error { return addToArchive(tree, mirror, names) })
	}
	return CachedOver("servers", fill, names)
})

// largeServerTree has the larger servers in its archive, which few tests install.
var largeServerTree = sync.OnceValues(func() (string, error) {
	names := []string{"postgresql", "mariadb-server", "postfix"}
	fill := func(base, tree string) error {
		return TreeOver(base, tree, func(tree, mirror string) error { return addToArchive(tree, mirror, names) })
	}
	return CachedOver("large-servers", fill, names)
})

// MailAndWebPackages make a server with a blog, mail and backups.
var MailAndWebPackages = strings.Fields(`apache2 libapache2-mod-php mariadb-server wordpress postfix dovecot-imapd
	fail2ban cron logrotate restic etckeeper curl`)

// mailAndWebTree has those in its archive, and all that they recommend.
var mailAndWebTree = sync.OnceValues(func() (string, error) {
	fill := func(base, tree string) error {
		return TreeOver(base, tree, func(tree, mirror string) error { return addToArchive(tree, mirror, MailAndWebPackages) })
	}
	return CachedOver("mail-and-web", fill, MailAndWebPackages)
})

// addToArchive puts packages into a tree's own archive. apt fetches each alone, because some conflict with others.
func addToArchive(tree, mirror string, names []string) error {
	repo := filepath.Join(tree, "srv/repo")
	return WithSources(tree, Source(mirror), func() error {
		for _, name := range names {
			err := InTree(tree)("apt-get", "install", "--yes", "--download-only", "-o", "APT::Cache-HashTableSize=196613",
				"-o", "Dir::Cache::pkgcache=servers.bin", name)
			if err != nil {
				return err
			}
		}
		return moveToArchive(tree, repo)
	})
}

// ServerHost boots a host whose archive has real servers. Some of them have only an init script, so it makes units of those.
// Arguments go to systemd-nspawn.
func ServerHost(t testing.TB, args ...string) *Machine {
	t.Helper()
	return bootForServers(t, serverTree, args)
}

// LargeServerHost is ServerHost with PostgreSQL, MariaDB and postfix in the archive.
func LargeServerHost(t testing.TB, args ...string) *Machine {
	t.Helper()
	return bootForServers(t, largeServerTree, args)
}

// MailAndWebHost is ServerHost with MailAndWebPackages in the archive.
func MailAndWebHost(t testing.TB) *Machine {
	t.Helper()
	return bootForServers(t, mailAndWebTree, nil)
}

// ServerExamplesHost is ServerHost with the packages of the examples mail, dns and monitoring in the archive.
func ServerExamplesHost(t testing.TB) *Machine {
	t.Helper()
	return HostWithArchive(t, strings.Fields(`postfix dovecot-imapd dovecot-lmtpd bind9 bind9-dnsutils
		prometheus prometheus-alertmanager prometheus-node-exporter curl restic`))
}

// HostWithArchive is ServerHost with the given packages in the archive.
func HostWithArchive(t testing.TB, names []string, args ...string) *Machine {
	t.Helper()
	return bootForServers(t, func() (string, error) { return treeWithArchive(names) }, args)
}

func treeWithArchive(names []string) (string, error) {
	fill := func(base, tree string) error {
		return TreeOver(base, tree, func(tree, mirror string) error { return addToArchive(tree, mirror, names) })
	}
	return CachedOver("archive", fill, names)
}

// InstallFromDebian installs packages that the machine's own archive lacks. The machine must have their other dependencies.
func (m *Machine) InstallFromDebian(names ...string) {
	m.T.Helper()
	tree, err := treeWithArchive(names)
	m.Check(err)
	argv := []string{"env", "DEBIAN_FRONTEND=noninteractive", "dpkg", "--install"}
	for _, name := range names {
		files, err := filepath.Glob(filepath.Join(tree, "srv/repo", name+"_*.deb"))
		if err != nil || len(files) != 1 {
			m.T.Fatalf("the files of %s are %q: %v", name, files, err)
		}
		deb, err := os.ReadFile(files[0])
		m.Check(err)
		argv = append(argv, "/root/"+name+".deb")
		m.Write(argv[len(argv)-1], string(deb))
	}
	m.Must(argv...)
}

func bootForServers(t testing.TB, cached func() (string, error), args []string) *Machine {
	t.Helper()
	Need(t)
	tree, err := cached()
	if err != nil {
		t.Fatal(err)
	}
	m := BootOver(t, tree, args...)
	m.Check(os.Remove(m.Inside("/etc/systemd/system-generators/systemd-sysv-generator")))
	m.MountTmp()
	return m
}

// MountTmp mounts /tmp where a full boot does, as on Debian 13. Otherwise the first unit with PrivateTmp would.
func (m *Machine) MountTmp() {
	if m.Exists("/usr/lib/systemd/system/tmp.mount") {
		m.Must("systemctl", "start", "tmp.mount")
	}
}

// WithAnsible reports whether this run installs Ansible, which takes longer than the rest of the manual.
func WithAnsible() bool { return steady.Programs.Runs() || os.Getenv("GOLEM_ANSIBLE") != "" }

// AnsiblePackage returns the smallest package of this release that has ansible-playbook.
func AnsiblePackage() string {
	if Suite == "bullseye" {
		return "ansible"
	}
	return "ansible-core"
}

// HasNewNeovim reports whether this release's Neovim is as new as the page about editors asks.
func HasNewNeovim() bool { return IsDebian13OrNewer }
