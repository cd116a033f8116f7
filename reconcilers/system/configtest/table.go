// Package configtest runs the tests that programs have for their own configuration.
//
// table.go has one row for each test. test.go finds and runs the tests, and files.go lists the files that a test reads
// and creates. Each test has a timeout, is cleaned up after, and reports a failure as one redacted line. PAM and cron
// have no test, so golem parses their files (parse.go).
package configtest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// A row describes one program's test. Lists are separated by spaces. $1 and $2 expand to the names that the first and
// second "*" of row.each match, such as a PHP version.
type row struct {
	name    string
	part    string // distinguishes two tests by one program
	each    string // a glob; the test runs once per match, e.g. per PHP version; may be ""
	unless  string // the test is skipped if this path exists
	command string
	stdin   string
	user    string // "" for root
	unit    string // the server that reads the configuration
	server  string // the unit's executable, if it differs from the one that runs the test
	// unitOfRPM replaces unit on a host that rpm manages, if it is set.
	unitOfRPM string
	// options names the server's options that select its configuration, like "-c". They are copied, with their values,
	// from the unit's command line to the test's.
	options string
	// flags are options without a value that change how the server reads its configuration. The test gets them, too.
	flags string
	// fallback has the arguments that select the default configuration. They are used if the unit's command line selects
	// none.
	fallback string
	// operand is the test's last argument. If the unit has one of operandOptions, that option's value replaces it.
	operand, operandOptions string
	// unsupported are substrings of the unit's command line that mean that the test would read the wrong configuration.
	unsupported  []string
	needsTempDir bool   // the test writes to HOME or TMPDIR
	reads        string // the configuration files and directories that the test reads
	// creates has globs of the paths that the test may create or chown, which golem reverts afterwards. If it is set,
	// golem also does so for each path that the configuration mentions.
	creates string
	// harmless lists error messages that appear even with a valid configuration. The field unable lists messages which
	// mean that the test cannot run on this host.
	harmless, unable []string
	// judge, if set, finds a fault in the output of a test that exits with 0, or with any code if anyExit is set.
	judge   func(rootfs.Root, host.Output) string
	anyExit bool
	// fatal and tolerated extract the error from a failed test's output, as their first capture group. After a tolerated
	// error, the server still starts but skips part of its configuration. With anyExit, tolerated also applies on exit code 0.
	fatal, tolerated func() *regexp.Regexp
	shippedFault     string // a substring of an error that the package's default configuration causes

	// parse, if set, tests each file that matches each, unless its name matches skip. command then only has to exist.
	parse parser
	skip  func() *regexp.Regexp
}

var table = []row{
	{
		name: "sshd", command: "/usr/sbin/sshd -t", unit: "ssh.service", unitOfRPM: "sshd.service", options: "-f -o -h",
		reads:    "/etc/ssh /etc/default/ssh /etc/sysconfig/sshd",
		harmless: []string{"Missing privilege separation directory"}, // sshd tests this last; its unit creates the directory
	},
	// With a file's name, visudo tests only the syntax. Without one, it also tests owners and modes.
	{name: "sudo", command: "/usr/sbin/visudo -c -f /etc/sudoers", reads: "/etc/sudoers /etc/sudoers.d /etc/sudo.conf"},
	{name: "sudo", part: "modes", command: "/usr/sbin/visudo -c", reads: "/etc/sudoers /etc/sudoers.d", judge: sudoersFault, anyExit: true},
	{name: "pam", each: "/etc/pam.d/*", skip: notPAMService, command: "/etc/pam.d", parse: pamFault},
	{name: "cron", each: "/etc/crontab", command: "/usr/sbin/cron", parse: crontabParser(true)},
	{name: "cron", each: "/etc/cron.d/*", skip: notCronFile, command: "/usr/sbin/cron", parse: crontabParser(true)},
	{name: "cron", each: CrontabDir + "/*", skip: pattern.Of(`^(tmp)?\.`), command: "/usr/sbin/cron", parse: crontabParser(false)},
	{
		name: "ifupdown", each: "/etc/network/interfaces", unless: "/usr/share/ifupdown2", command: "/sbin/ifquery --list",
		unit: "networking.service", reads: "/etc/network", anyExit: true, tolerated: pattern.Of(`(/\S+:\d+: unknown or no .*)`),
	},
	{
		name: "netplan", each: "/etc/netplan", command: "/usr/sbin/netplan get", reads: "/etc/netplan",
		fatal: pattern.Of(`(/etc/netplan/\S+:\d+:\d+: .*|Error in network definition.*)`),
	},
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
		flags: "-W -Ws -dr -dW", reads: "/etc/haproxy /etc/default/haproxy", harmless: []string{"Configuration file has no error"},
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
	{name: "fstab", each: host.Fstab, command: "/bin/findmnt --verify --verbose", reads: host.Fstab, judge: fstabFault, anyExit: true},
	{name: "postfix", each: "/etc/postfix/main.cf", command: "/usr/sbin/postconf -M", unit: "postfix.service", reads: "/etc/postfix"},
	// Use postmap, which validates the values as each daemon does. postconf checks only the syntax, and `postfix check`
	// creates directories.
	{name: "postfix", each: "/etc/postfix/main.cf", command: "/usr/sbin/postmap -q x static:x", unit: "postfix.service", reads: "/etc/postfix"},
	{
		name: "apt", reads: "/etc/apt", // without lists and status, apt reads only its settings and sources
		command: "/usr/bin/apt-get indextargets --no-release-info -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= " +
			"-o Dir::State::lists=/nonexistent -o Dir::State::status=/dev/null",
	},
	{
		name: "bind", each: "/usr/sbin/named", command: "/usr/bin/named-checkconf -z", unit: "named.service", reads: "/etc/bind /etc/default/named",
		server: "named", options: "-t", operandOptions: "-c",
		tolerated: pattern.Of(`(?m)^(dns_\w+: .*|zone \S+: .*(?:failed: |has no|has 0|not loaded).*)`),
	},
	{
		name: "unbound", command: "/usr/sbin/unbound-checkconf", unit: "unbound.service", reads: "/etc/unbound /etc/default/unbound",
		server: "unbound", operandOptions: "-c", fatal: pattern.Of(`(?m)(^/\S+ error: .*|error: .*)`),
		harmless: []string{"/var/lib/unbound/root.key: No such file"}, // its unit creates the file
	},
	{
		name: "dnsmasq", each: "/etc/default/dnsmasq", command: "/usr/sbin/dnsmasq --test -7 /etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new",
		unit: "dnsmasq.service", reads: "/etc/dnsmasq.conf /etc/dnsmasq.d", unable: []string{"cannot access directory /etc/dnsmasq.d"},
	},
	{
		// -x makes doveconf read the certificates, too. Ask for one arbitrary setting, or it would print the private keys.
		name: "dovecot", command: "/usr/bin/doveconf -x", operand: "protocols", unit: "dovecot.service", reads: "/etc/dovecot",
		server: "dovecot", options: "-c",
	},
	{
		// Although --check generates no file, it would chmod an existing output file, so name a missing one. It also leaves a
		// rejected configuration in TMPDIR.
		name: "exim", unless: "/etc/exim4/exim4.conf", command: "/usr/sbin/update-exim4.conf --check --output /run/golem-no-output",
		unit: "exim4.service", reads: "/etc/exim4 /etc/mailname", needsTempDir: true, fatal: eximError,
	},
	{name: "exim", each: "/etc/exim4/exim4.conf", command: "/usr/sbin/exim4 -bV", unit: "exim4.service", reads: "/etc/exim4", fatal: eximError},
	{
		name: "squid", command: "/usr/sbin/squid -k parse", unit: "squid.service", options: "-f -n", reads: "/etc/squid", anyExit: true,
		fatal:     pattern.Of(`(FATAL: Bungled .*|ERROR: unrecognized .*|FATAL: .*)`),
		tolerated: pattern.Of(`(\S+ unrecognized: .*|ERROR: Can not open file .*)`),
	},
	{
		name: "rsyslog", command: "/usr/sbin/rsyslogd -N1", unit: "rsyslog.service", options: "-f", reads: "/etc/rsyslog.conf /etc/rsyslog.d",
		tolerated: pattern.Of(`rsyslogd: (.*) \[v\d`),
	},
	{
		name: "logrotate", each: "/etc/logrotate.conf", command: "/usr/sbin/logrotate --debug /etc/logrotate.conf",
		reads: "/etc/logrotate.conf /etc/logrotate.d", anyExit: true,
		tolerated: pattern.Of(`(?m)^(error: (?:\S+:\d+|Ignoring|skipping|found error) .*|warning: \S+:\d+ unknown option .*)`),
		harmless:  []string{"error: "}, // the other errors are about logs, which may not exist yet
	},
	{
		name: "fail2ban", command: "/usr/bin/fail2ban-client --test", unit: "fail2ban.service", reads: "/etc/fail2ban",
		server: "fail2ban-server", options: "-c", fatal: pattern.Of(`(Failed during configuration: .*)`), tolerated: pattern.Of(`ERROR +(.*)`),
		shippedFault: "any log file for sshd jail", // on Debian 12 without rsyslog
	},
	{
		name: "prometheus", each: "/usr/bin/prometheus", command: "/usr/bin/promtool check config", operand: "/etc/prometheus/prometheus.yml",
		unit: "prometheus.service", reads: "/etc/prometheus /etc/default/prometheus", server: "prometheus", operandOptions: "--config.file",
		fatal: pattern.Of(`FAILED: (parsing YAML .*\n?.*)`), tolerated: pattern.Of(`FAILED:\s+(.*\n?.*)`),
	},
	{
		// `caddy validate` finds more, but it creates keys and logs.
		name: "caddy", each: "/etc/caddy", command: "/usr/bin/caddy adapt", unit: "caddy.service", reads: "/etc/caddy", needsTempDir: true,
		options: "--config -c --adapter", fallback: "--config /etc/caddy/Caddyfile", unsupported: []string{".json", "--resume", "--envfile"},
		fatal: pattern.Of(`(?m)^Error: (.*)`),
	},
	{
		name: "lighttpd", command: "/usr/sbin/lighttpd -tt", unit: "lighttpd.service", options: "-f -m", fallback: "-f /etc/lighttpd/lighttpd.conf",
		reads: "/etc/lighttpd", creates: "/var/cache/lighttpd/compress", anyExit: true, tolerated: pattern.Of(`WARNING: (unknown config-key: .*)`),
		fatal: pattern.Of(`\.c\.\d+\) (source: .*|.*\s*\z)`),
	},
	{
		name: "samba", each: "/usr/sbin/smbd", command: "/usr/bin/testparm --suppress-prompt", unit: "smbd.service", reads: "/etc/samba",
		server: "smbd", operandOptions: "-s --configfile", anyExit: true,
		fatal: pattern.Of(`(.*\nError loading services)`), tolerated: pattern.Of(`(Unknown parameter encountered: .*)`),
		harmless: []string{"Loaded services file OK"}, // smbd starts in spite of testparm's later findings
	},
}

// eximError captures Exim's error without its location, which is usually a line of a generated file.
var eximError = pattern.Of(`Exim configuration error.*:\n(.*)`)

// hbaQuery makes a running PostgreSQL parse pg_hba.conf. It skips rules that can never match, since they do not stop a start.
const hbaQuery = `SELECT 'pg_hba.conf, line ' || line_number || ': ' || coalesce(error, 'invalid rule') FROM pg_hba_file_rules
WHERE type IS NULL LIMIT 1`

// dataDirFault checks the permissions of PostgreSQL's data directory, which the server checks only when it starts.
func dataDirFault(root rootfs.Root, out host.Output) string {
	dir := strings.TrimSpace(string(out.Stdout))
	if info, err := os.Stat(root.Path(dir)); err == nil && info.Mode()&0o027 != 0 {
		return fmt.Sprintf("data directory %q has invalid permissions: %04o, and not 0700 or 0750", dir, info.Mode().Perm())
	}
	return ""
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
