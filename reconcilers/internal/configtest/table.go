// Package configtest runs the tests that programs have for their own configuration.
//
// table.go has one row for each test. test.go finds and runs the tests, and files.go knows which files a test reads and
// creates. A test ends in time, leaves nothing behind, and its cause is one redacted line.
package configtest

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/rootfs"
)

// A row describes one program's test. Lists are separated by blanks. $1 and $2 stand for the stars of each.
type row struct {
	name    string
	part    string // distinguishes two tests by one program
	each    string // a pattern with one match for each instance; "" if the program has one configuration
	command string
	stdin   string
	user    string // "" for root
	unit    string // the server that reads the configuration
	// options are those of the unit's command that choose the configuration. Each has a value, and the test gets them, too.
	options string
	// fallback are the test's last arguments if the unit has none of the options.
	fallback string
	reads    string // files and directories
	// creates has patterns of the paths that the test may create or chown. If it is set, so may each path that the configuration names.
	creates string
	// harmless are messages of a test that fails although the configuration is good, and unable of one that cannot run on this host.
	harmless, unable []string
	// judge, if set, finds a fault in the output of a test that exits with 0, or with any code if anyExit is set.
	judge   func(rootfs.Root, host.Output) string
	anyExit bool
}

var table = []row{
	{
		name: "sshd", command: "/usr/sbin/sshd -t", unit: "ssh.service", options: "-f -o -h", reads: "/etc/ssh /etc/default/ssh",
		harmless: []string{"Missing privilege separation directory"}, // the last thing that sshd tests; its unit creates the directory
	},
	// With a file's name, visudo tests only the syntax. Without one, it also tests owners and modes.
	{name: "sudo", command: "/usr/sbin/visudo -c -f /etc/sudoers", reads: "/etc/sudoers /etc/sudoers.d /etc/sudo.conf"},
	{name: "sudo", part: "modes", command: "/usr/sbin/visudo -c", reads: "/etc/sudoers /etc/sudoers.d", judge: sudoersFault, anyExit: true},
	{
		name: "nginx", command: "/usr/sbin/nginx -t -q", unit: "nginx.service", options: "-c -p -g", reads: "/etc/nginx",
		creates: "/run/nginx.pid /var/log/nginx/access.log /var/log/nginx/error.log /var/cache/nginx/* " +
			"/var/lib/nginx/body /var/lib/nginx/fastcgi /var/lib/nginx/proxy /var/lib/nginx/scgi /var/lib/nginx/uwsgi",
	},
	{
		name: "apache", command: "/usr/sbin/apache2ctl -t", unit: "apache2.service", reads: "/etc/apache2",
		creates: "/run/apache2 /run/apache2/socks /run/lock/apache2",
	},
	{
		name: "haproxy", command: "/usr/sbin/haproxy -c", unit: "haproxy.service", options: "-f -L -C", fallback: "-f /etc/haproxy/haproxy.cfg",
		reads: "/etc/haproxy /etc/default/haproxy", harmless: []string{"Configuration file has no error"},
	},
	{
		name: "php-fpm", each: "/etc/php/*/fpm", command: "/usr/sbin/php-fpm$1 --test --nodaemonize --force-stderr", unit: "php$1-fpm.service",
		options: "--fpm-config -y -c", reads: "/etc/php/$1/fpm", creates: "/var/log/php$1-fpm.log",
	},
	{
		name: "postgresql", each: "/etc/postgresql/*/*/postgresql.conf", user: "postgres", unit: "postgresql@$1-$2.service",
		command: "/usr/lib/postgresql/$1/bin/postgres -C data_directory -D /etc/postgresql/$1/$2", reads: "/etc/postgresql/$1/$2", judge: dataDirFault,
	},
	{
		name: "postgresql", each: "/etc/postgresql/*/*/pg_hba.conf", user: "postgres", unit: "postgresql@$1-$2.service",
		command: "/usr/bin/psql --cluster $1/$2 -XwAt -d postgres", stdin: hbaQuery, reads: "/etc/postgresql/$1/$2",
		anyExit: true, judge: func(_ rootfs.Root, out host.Output) string { return string(out.Stdout) },
	},
	{
		name: "nftables", command: "/usr/sbin/nft -c", unit: "nftables.service", options: "-f -I", fallback: "-f /etc/nftables.conf",
		reads: "/etc/nftables.conf /etc/nftables /etc/nftables.d", unable: []string{"Operation not permitted", "Unable to initialize Netlink"},
	},
	{name: "fstab", each: host.Fstab, command: "/bin/findmnt --verify", reads: host.Fstab, judge: fstabFault, anyExit: true},
	{name: "postfix", each: "/etc/postfix/main.cf", command: "/usr/sbin/postconf -M", unit: "postfix.service", reads: "/etc/postfix"},
	// postconf reads only the syntax, and `postfix check` creates directories. postmap reads the values, as each daemon does.
	{name: "postfix", each: "/etc/postfix/main.cf", command: "/usr/sbin/postmap -q x static:x", unit: "postfix.service", reads: "/etc/postfix"},
	{
		name: "apt", reads: "/etc/apt", // without lists and status, apt reads only its settings and sources
		command: "/usr/bin/apt-get indextargets --no-release-info -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= " +
			"-o Dir::State::lists=/nonexistent -o Dir::State::status=/dev/null",
	},
}

// hbaQuery has a running PostgreSQL read pg_hba.conf from the disk. A rule that cannot match does not stop a start.
const hbaQuery = `SELECT 'pg_hba.conf, line ' || line_number || ': ' || coalesce(error, 'invalid rule') FROM pg_hba_file_rules
WHERE type IS NULL LIMIT 1`

// dataDirFault makes the test of PostgreSQL's data directory that only a start would make.
func dataDirFault(root rootfs.Root, out host.Output) string {
	dir := strings.TrimSpace(string(out.Stdout))
	if info, err := os.Stat(root.Path(dir)); err == nil && info.Mode()&0o027 != 0 {
		return fmt.Sprintf("data directory %q has invalid permissions: %04o, and not 0700 or 0750", dir, info.Mode().Perm())
	}
	return ""
}

func saysAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
