package effect

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/settle"
)

// A reloadKind says what a server's reload does. The zero value may disturb clients, so only a written trigger asks for that reload.
type reloadKind int

const (
	// wholeReload loads every setting, and disturbs no client. golem asks for it without a trigger.
	wholeReload reloadKind = iota + 1
	// partialReload is as harmless, but some settings count only at a start.
	partialReload
	// unreliableReload loads only some files, so golem advises a restart.
	unreliableReload
	// uselessReload does not read the settings.
	uselessReload
)

// A knownServer has the files that one program reads, what its reload does, and the ways in which it declines a reload and
// keeps running, although systemd reports success. e2e/servers tries the rows on the real programs.
type knownServer struct {
	name string // a glob for the unit's name, without its instance and suffix
	// pkg is a glob for the packages that bring the unit, if that differs from name.
	pkg    string
	reload reloadKind
	// settings has the globs of the files that the server reads without an include line. VERSION is the number in the unit's name.
	settings string
	// loads matches a line of the settings whose paths the server reads together with the settings, like a zone's file.
	loads func() *regexp.Regexp
	// readsAsUser is true if the server gives up root by itself before it reads its settings.
	readsAsUser bool

	// refuses matches an error after which the server runs without its new configuration, and skips one after which it runs
	// without a part of that, like a port. Both see a line in lower case, and without its paths. journalctl gets them too,
	// so they must have no capitals.
	refuses, skips func() *regexp.Regexp
	// closedLog is a log that the server does not keep open. It has the lines about clients too, so only refusals are read.
	closedLog string
	// blocksHangUp is true if the server blocks SIGHUP just while it works, so that its signal mask shows the end of a reload.
	blocksHangUp bool
	// startOnly captures the settings that a reload ignores without a word.
	startOnly func() *regexp.Regexp
	// atRest lets the server's watch end once it has settled. Each needs mistakes in e2e/servers that the early end must not miss.
	atRest settle.Server
}

var (
	prometheusRefuses = pattern.Of(`error reloading config|loading configuration file failed`)
	sshdAtRest        = settle.Server{Program: "sshd"}
)

//nolint:misspell // mosquitto is a package
var knownServers = []knownServer{
	{
		name: "nginx", pkg: "nginx*", reload: wholeReload, settings: "/etc/nginx/nginx.conf", blocksHangUp: true,
		refuses: pattern.Of(`\[emerg\] .*((bind|listen|open|socket)\(\)|while previously|cannot|could not|not found|zone| in /)`),
		atRest:  settle.Server{Program: "nginx", HasWorkers: true, ReplacesWorkers: true},
	},
	{
		name: "apache2", settings: "/etc/apache2/apache2.conf /etc/php/*/apache2/php.ini /etc/php/*/apache2/conf.d/*.ini",
		atRest: settle.Server{Program: "apache2", HasWorkers: true, Main: settle.Wait{Call: settle.Select}, Workers: settle.Wait{Call: settle.Read}},
	},
	{name: "httpd", settings: "/etc/httpd/conf/httpd.conf"},
	{name: "caddy", settings: "/etc/caddy/Caddyfile", atRest: settle.Server{Program: "caddy"}},
	{name: "haproxy", settings: "/etc/haproxy/haproxy.cfg", loads: pattern.Of(`errorfile|lua-load|\s-f\s|\bmap\w*\(`)},
	{
		name: "php*-fpm", settings: "/etc/php/VERSION/fpm/php-fpm.conf /etc/php/VERSION/fpm/php.ini /etc/php/VERSION/fpm/conf.d/*.ini",
		atRest: settle.Server{Program: "php-fpm*", Main: settle.Wait{Call: settle.Epoll}, Workers: settle.Wait{Call: settle.Accept}},
	},
	{name: "ssh", pkg: "openssh-server", reload: wholeReload, settings: "/etc/ssh/sshd_config", atRest: sshdAtRest},
	{name: "sshd", reload: wholeReload, settings: "/etc/ssh/sshd_config", atRest: sshdAtRest},
	{name: "fail2ban", settings: "/etc/fail2ban/jail.* /etc/fail2ban/fail2ban.* /etc/fail2ban/*.d/*.conf /etc/fail2ban/*.d/*.local"},
	{
		name: "named", pkg: "bind9", reload: wholeReload, settings: "/etc/bind/named.conf /etc/named.conf", loads: pattern.Of(`\bfile\s+"`), readsAsUser: true,
		refuses: pattern.Of(`reloading configuration failed`), skips: pattern.Of(`not loaded due to errors|address in use`),
		atRest: settle.Server{Program: "named"},
	},
	{
		name: "postgresql", pkg: "postgresql*", reload: partialReload, settings: "/etc/postgresql/*/*/postgresql.conf /etc/postgresql/*/*/pg_[hi]*.conf",
		refuses: pattern.Of(`no changes were applied`), skips: pattern.Of(`was not reloaded`),
		atRest: settle.Server{Program: "postgres", HasWorkers: true, Workers: settle.Wait{Call: settle.Epoll, Timeout: 200 * time.Millisecond}},
	},
	{name: "postfix", reload: partialReload, settings: "/etc/postfix/main.cf /etc/postfix/master.cf"},
	{
		name: "exim4", pkg: "exim4*", reload: wholeReload, settings: "/etc/exim4/exim4.conf* /etc/exim4/update-exim4.conf.conf /etc/exim4/conf.d/*/*",
		refuses: pattern.Of(`^[\d :.+-]+(\[\d+\] )?socket bind\(\) to port \d+ .* failed`), closedLog: "/var/log/exim4/mainlog",
	},
	{
		name: "dovecot", pkg: "dovecot-*", settings: "/etc/dovecot/dovecot.conf",
		refuses: pattern.Of(`error reading configuration`), skips: pattern.Of(`listen\(.*\) failed`),
	},
	{
		name: "prometheus", reload: wholeReload, settings: "/etc/prometheus/prometheus.yml", loads: pattern.Of(`^\s*(-|rule_files:).*(rule|alert)`),
		refuses: prometheusRefuses,
	},
	{name: "prometheus-alertmanager", reload: wholeReload, settings: "/etc/prometheus/alertmanager.yml", refuses: prometheusRefuses},
	{name: "prometheus*", refuses: prometheusRefuses}, // a reload ends some exporters
	{
		name: "mosquitto", reload: partialReload, settings: "/etc/mosquitto/mosquitto.conf", loads: pattern.Of(`^\s*(password|acl|psk)_file\s`),
		refuses: pattern.Of(`error found at`), skips: pattern.Of(`error opening (password|acl) file`),
	},
	{name: "squid", settings: "/etc/squid/squid.conf", loads: pattern.Of(`^\s*acl\s`), skips: pattern.Of(`cannot bind socket`)},
	{name: "monit", reload: wholeReload, settings: "/etc/monit/monitrc", skips: pattern.Of(`http server -- cannot bind`)},
	{
		name: "pgbouncer", reload: partialReload, settings: "/etc/pgbouncer/pgbouncer.ini", refuses: pattern.Of(`config file loading failed`),
		startOnly: pattern.Of(`(?m)^\s*(listen_addr|listen_port)\s*=.*`),
	},
	{
		name: "unbound", settings: "/etc/unbound/unbound.conf", loads: pattern.Of(`^\s*(zonefile|root-hints):`),
		startOnly: pattern.Of(`(?m)^\s*(interface|ip-address|port):[^#\n]*`), atRest: settle.Server{Program: "unbound"},
	},
	{name: "snmpd", reload: partialReload, settings: "/etc/snmp/snmpd.conf /etc/snmp/snmpd.local.conf", startOnly: pattern.Of(`(?mi)^\s*(agentaddress)\s.*`)},
	{name: "smbd", pkg: "samba", reload: partialReload, settings: "/etc/samba/smb.conf", startOnly: pattern.Of(`(?mi)^\s*(smb ports)\s*=.*`)},

	// The reload of nftables flushes the rules of other programs, and that of supervisor restarts all its programs.
	{name: "nftables", settings: "/etc/nftables.conf"},
	{name: "supervisor", reload: unreliableReload, settings: "/etc/supervisor/supervisord.conf"},
	{name: "lighttpd", reload: unreliableReload, settings: "/etc/lighttpd/lighttpd.conf"},
	{name: "vsftpd", reload: unreliableReload, settings: "/etc/vsftpd.conf"},
	{name: "nsd", reload: unreliableReload, settings: "/etc/nsd/nsd.conf", loads: pattern.Of(`^\s*zonefile:`)},
	{name: "tinyproxy", reload: unreliableReload, settings: "/etc/tinyproxy/tinyproxy.conf", loads: pattern.Of(`(?i)^\s*filter\s`)},
	{name: "dnsmasq", reload: uselessReload, settings: "/etc/dnsmasq.conf /etc/dnsmasq.d/*", atRest: settle.Server{Program: "dnsmasq"}},
	{name: "rsyslog", reload: uselessReload, settings: "/etc/rsyslog.conf"},
	{name: "redis-server", reload: uselessReload, settings: "/etc/redis/redis.conf"},
	{name: "memcached", reload: uselessReload, settings: "/etc/memcached.conf"},
	{name: "mariadb", pkg: "mariadb-server*", reload: uselessReload, settings: "/etc/mysql/my.cnf /etc/my.cnf"},
	{name: "chrony", reload: uselessReload, settings: "/etc/chrony/chrony.conf"},
	{name: "docker", pkg: "docker*", reload: unreliableReload, settings: "/etc/docker/daemon.json"},
}

// knownServerOf returns a unit's row, which is empty for an unknown server.
func knownServerOf(unit string) knownServer {
	name, _ := splitUnit(unit)
	if i := slices.IndexFunc(knownServers, func(s knownServer) bool { return matcherOf(name)(s.name) }); i >= 0 {
		return knownServers[i]
	}
	return knownServer{}
}

var versionNumber = pattern.Of(`\d+\.\d+`)

// settingsOf returns the globs of the server's settings, for a unit.
func (s knownServer) settingsOf(unit string) []string {
	if !strings.Contains(s.settings, "VERSION") {
		return strings.Fields(s.settings)
	}
	return strings.Fields(strings.ReplaceAll(s.settings, "VERSION", versionNumber().FindString(unit)))
}

// hasInDir reports whether a file is one of the server's settings, or lies in their directory.
func (s knownServer) hasInDir(file string) bool {
	return slices.ContainsFunc(s.settingsOf(file), func(glob string) bool {
		dir := path.Dir(glob)
		if dir == "/etc" {
			dir = strings.TrimSuffix(glob, ".conf") + ".d"
		}
		return matcherOf(file)(glob) || triggers.Contains(dir, file)
	})
}

func (s knownServer) reloadsHarmlessly() bool {
	return s.reload == wholeReload || s.reload == partialReload
}

// comesWith reports whether a package brings the server's unit.
func (s knownServer) comesWith(pkg string) bool { return matcherOf(pkg)(cmp.Or(s.pkg, s.name)) }
