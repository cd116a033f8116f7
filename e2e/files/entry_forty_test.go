package files

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A packagedFile is a file of a Debian package, with three edits, and a script with which its program prints its settings.
type packagedFile struct {
	path, arguments, reader string
	change, add, remove     askedEdit
}

// An askedEdit is an entry's key and value in HCL, and the text with which the program reports that setting.
type askedEdit struct{ key, value, report string }

// Readers, in which FILE stands for the path.
const (
	inUfw     = `import gettext, sys; gettext.install("ufw"); sys.argv[0] = "/usr/sbin/ufw"; `
	byShell   = `env -i sh -c 'set -a; . FILE; env'`
	byUnit    = `systemctl daemon-reload; systemctl show $(basename FILE)`
	bySysctl  = `sysctl --dry-run -p FILE`
	byNfsconf = `nfsconf --file FILE --dump`
	byFPM     = `php-fpm8.2 -tt 2>&1`
	byUfw     = `python3 -c '` + inUfw + `import ufw.backend_iptables as b; print(b.UFWBackendIptables(True).defaults)'`
	byUfwApps = `python3 -c '` + inUfw + `import ufw.applications as a; print(a.get_profiles("/etc/ufw/applications.d"))'`
	byGLib    = `python3 -c 'from gi.repository import GLib; f = GLib.KeyFile(); f.load_from_file("FILE", 0); g = "Desktop Entry"
for k in f.get_keys(g)[0]: print(k + "=" + f.get_string(g, k))'`
	byFail2ban = `python3 -c 'from fail2ban.client.configparserinc import SafeConfigParserWithIncludes as P; p = P(); p.read("FILE"); print(dict(p.defaults()))'`
	asINI      = `format = "ini"`
	asEnv      = `format = "env"`
	asKeyword  = `format = "keyword"`
)

//nolint:misspell // mosquitto is a package
var fortyPackages = strings.Fields(`chrony cron etckeeper fail2ban gir1.2-glib-2.0 htop initramfs-tools logrotate mariadb-server mercurial mosquitto
	nfs-common ngircd opendkim php8.2-fpm postgresql-common python3-gi redis-server stunnel4 supervisor sysstat tor ufw`)

// fortyFiles were chosen before golem knew the rules of their programs. Two of them show no words for true and false, so golem
// refuses a truth value for AvoidDiskWrites and NEED_STATD. Those have the printed cure.
//
//nolint:misspell // mosquitto is a package
var fortyFiles = []packagedFile{
	{
		"/etc/login.defs", asKeyword, `useradd -m probe; getent passwd probe; chage -l probe; stat -c 'home %a' /home/probe; userdel -r probe 2>&1`,
		askedEdit{`"UID_MIN"`, `2000`, "probe:x:2000:"},
		askedEdit{`"HOME_MODE"`, `"0710"`, "home 710"},
		askedEdit{`"PASS_WARN_AGE"`, "", "expires\t: 7"},
	},
	{
		"/etc/ssh/ssh_config", "", `ssh -G example`,
		askedEdit{`["Host *", "HashKnownHosts"]`, `false`, "hashknownhosts no"},
		askedEdit{`["Host *", "Compression"]`, `true`, "compression yes"},
		askedEdit{`["Host *", "GSSAPIAuthentication"]`, "", "gssapiauthentication yes"},
	},
	{
		"/etc/ssl/openssl.cnf", "", `openssl req -x509 -batch -nodes -newkey rsa -keyout /tmp/key 2>/dev/null | openssl x509 -noout -subject`,
		askedEdit{`"req_distinguished_name.stateOrProvinceName_default"`, `"No #1"`, "ST = No #1"},
		askedEdit{`"req_distinguished_name.localityName_default"`, `"it's $5"`, "L = it's $5"},
		askedEdit{`"req_distinguished_name.countryName_default"`, "", "C = AU"},
	},
	{
		"/etc/mysql/mariadb.conf.d/50-server.cnf", "", `my_print_defaults mysqld`,
		askedEdit{`"mysqld.bind_address"`, `"::1"`, "--bind-address=::1"},
		askedEdit{`"mysqld.init_connect"`, `"SET @a='#1'"`, "--init_connect=SET @a='#1'"},
		askedEdit{`"mysqld.expire-logs-days"`, "", "--expire_logs_days"},
	},
	{
		"/etc/mysql/conf.d/mysqldump.cnf", "", `my_print_defaults mysqldump`,
		askedEdit{`"mysqldump.max_allowed_packet"`, `"1G"`, "packet=1G"},
		askedEdit{`"mysqldump.hex-blob"`, `null`, "--hex-blob\n"},
		askedEdit{`"mysqldump.quick"`, "", "--quick"},
	},
	{
		"/etc/redis/redis.conf", asKeyword, `redis-server FILE --port 0 --unixsocket /tmp/r --daemonize no >/dev/null & until [ -S /tmp/r ]; do kill -0 $!; sleep .1; done
redis-cli -s /tmp/r config get '*' | paste - -; kill $!; wait`,
		askedEdit{`"appendonly"`, `true`, "appendonly\tyes"},
		askedEdit{`"masterauth"`, `"a#b"`, "masterauth\ta#b"},
		askedEdit{`"logfile"`, "", "redis-server.log"},
	},
	{
		"/etc/fail2ban/fail2ban.conf", "", byFail2ban,
		askedEdit{`"DEFAULT.loglevel"`, `"DEBUG"`, "'loglevel': 'DEBUG'"},
		askedEdit{`"DEFAULT.allowipv6"`, `"auto"`, "'allowipv6': 'auto'"},
		askedEdit{`"DEFAULT.dbpurgeage"`, "", "dbpurgeage"},
	},
	{
		"/etc/fail2ban/jail.conf", "", byFail2ban,
		askedEdit{`"DEFAULT.enabled"`, `true`, "'enabled': 'true'"},
		askedEdit{`"DEFAULT.bantime.increment"`, `true`, "'bantime.increment': 'true'"},
		askedEdit{`"DEFAULT.fail2ban_agent"`, "", "'fail2ban_agent'"},
	},
	{
		"/etc/fail2ban/paths-debian.conf", "", byFail2ban,
		askedEdit{`"DEFAULT.syslog_ftp"`, `"/var/log/f #1"`, "'/var/log/f #1'"},
		askedEdit{`"DEFAULT.app_log"`, `"%(syslog_mail)s"`, "'app_log': '%(syslog_mail)s'"},
		askedEdit{`"DEFAULT.exim_main_log"`, "", "exim4/mainlog"},
	},
	{
		"/etc/supervisor/supervisord.conf", "", `python3 -c 'from supervisor.options import UnhosedConfigParser as P; p = P(); p.read("FILE"); print([p.items(s) for s in p.sections()])'`,
		askedEdit{`"unix_http_server.chmod"`, `"0770"`, "('chmod', '0770')"},
		askedEdit{`"unix_http_server.password"`, `"a#b;c"`, "('password', 'a#b;c')"},
		askedEdit{`"supervisord.childlogdir"`, "", "childlogdir"},
	},
	{
		"/etc/php/8.2/fpm/php-fpm.conf", "", byFPM,
		askedEdit{`"global.pid"`, `"/run/a b.pid"`, "pid = /run/a b.pid"},
		askedEdit{`"global.syslog.ident"`, `"fpm;1"`, "syslog.ident = fpm;1"},
		askedEdit{`"global.error_log"`, "", "php8.2-fpm.log"},
	},
	{
		"/etc/php/8.2/fpm/pool.d/www.conf", "", byFPM,
		askedEdit{`"www.pm.max_children"`, `9`, "pm.max_children = 9"},
		askedEdit{`"www.clear_env"`, `false`, "clear_env = no"},
		askedEdit{`"www.listen.group"`, "", "listen.group = www-data"},
	},
	{
		"/etc/php/8.2/fpm/php.ini", "", `php-fpm8.2 -i`,
		askedEdit{`"session.gc_maxlifetime"`, `77`, "gc_maxlifetime => 77"},
		askedEdit{`"opcache.memory_consumption"`, `77`, "memory_consumption => 77"},
		askedEdit{`"variables_order"`, "", "variables_order => GPCS"},
	},
	{
		"/etc/chrony/chrony.conf", asKeyword, `chronyd -p`,
		askedEdit{`"makestep"`, `"2 5"`, "makestep 2 5"},
		askedEdit{`"noclientlog"`, `null`, "noclientlog\n"},
		askedEdit{`"rtcsync"`, "", "rtcsync"},
	},
	{
		"/etc/mosquitto/mosquitto.conf", asKeyword, `mkdir -p /run/mosquitto; chown mosquitto /run/mosquitto; rm -f /run/mosquitto/* /var/lib/mosquitto/*; : >/var/log/mosquitto/mosquitto.log
chown mosquitto /var/log/mosquitto/*; mosquitto -c FILE & until grep -q running /var/log/mosquitto/*.log; do kill -0 $!; sleep .1; done
ls /run/mosquitto; kill $!; wait; cat /var/log/mosquitto/*.log; echo "$(ls /var/lib/mosquitto | wc -l) databases"`,
		askedEdit{`"persistence"`, `false`, "0 databases"},
		askedEdit{`"log_timestamp"`, `false`, "\nmosquitto version"},
		askedEdit{`"pid_file"`, "", "mosquitto.pid"},
	},
	{
		"/etc/default/ufw", "", byUfw,
		askedEdit{`"IPV6"`, `false`, "'ipv6': 'no'"},
		askedEdit{`"IPT_TRACE"`, `true`, "'ipt_trace': 'yes'"},
		askedEdit{`"MANAGE_BUILTINS"`, "", "manage_builtins"},
	},
	{
		"/etc/ufw/ufw.conf", asEnv, byUfw,
		askedEdit{`"ENABLED"`, `true`, "'enabled': 'yes'"},
		askedEdit{`"NOTE"`, `"a b"`, "'note': 'a b'"},
		askedEdit{`"LOGLEVEL"`, "", "loglevel"},
	},
	{
		"/etc/ufw/sysctl.conf", asINI, bySysctl,
		askedEdit{`"net.ipv4.conf.all.log_martians"`, `true`, "all.log_martians = 1"},
		askedEdit{`"net.ipv4.ip_forward"`, `1`, "ip_forward = 1"},
		askedEdit{`"net.ipv4.icmp_echo_ignore_all"`, "", "icmp_echo_ignore_all"},
	},
	{
		"/etc/ufw/applications.d/ufw-proxyserver", asINI, byUfwApps,
		askedEdit{`"Socks.ports"`, `"1080,1081/tcp"`, "1080,1081/tcp"},
		askedEdit{`"Socks.note"`, `"a b"`, "'note': 'a b'"},
		askedEdit{`["Transparent Proxy", "ports"]`, "", "8081/tcp"},
	},
	{
		"/etc/mercurial/hgrc.d/default-tools.rc", asINI, `hg config`,
		askedEdit{`"ui.editor"`, `"vi -n"`, "ui.editor=vi -n"},
		askedEdit{`"ui.username"`, `"A <a@b>"`, "ui.username=A <a@b>"},
		askedEdit{`"pager.pager"`, "", "sensible-pager"},
	},
	{
		"/etc/ngircd/ngircd.conf", asINI, `ngircd --configtest </dev/null`,
		askedEdit{`"Options.OperCanUseMode"`, `false`, "OperCanUseMode = no"},
		askedEdit{`"Options.MorePrivacy"`, `true`, "MorePrivacy = yes"},
		askedEdit{`"Limits.MaxConnections"`, "", "MaxConnections = 500"},
	},
	{
		"/etc/nfs.conf", asINI, byNfsconf,
		askedEdit{`"mountd.manage-gids"`, `false`, "manage-gids = n\n"},
		askedEdit{`"nfsd.vers4.2"`, `true`, "vers4.2 = y\n"},
		askedEdit{`"general.pipefs-directory"`, "", "pipefs-directory"},
	},
	{
		"/etc/idmapd.conf", asINI, byNfsconf,
		askedEdit{`"General.Verbosity"`, `2`, "erbosity = 2"},
		askedEdit{`"General.Domain"`, `"example.org"`, "omain = example.org"},
		askedEdit{`"Mapping.Nobody-Group"`, "", "nogroup"},
	},
	{
		"/etc/postgresql-common/createcluster.conf", asINI, `pg_conftool FILE show all`,
		askedEdit{`"ssl"`, `false`, "ssl = off"},
		askedEdit{`"initdb_options"`, `"-k --locale=C"`, "initdb_options = '-k --locale=C'"},
		askedEdit{`"cluster_name"`, "", "cluster_name"},
	},
	{
		"/lib/systemd/system/cron.service", "", byUnit,
		askedEdit{`"Service.IgnoreSIGPIPE"`, `true`, "IgnoreSIGPIPE=yes"},
		askedEdit{`"Service.SyslogIdentifier"`, `"a #b"`, "SyslogIdentifier=a #b"},
		askedEdit{`"Service.KillMode"`, "", "KillMode=process"},
	},
	{
		"/lib/systemd/system/ssh.socket", "", byUnit,
		askedEdit{`"Socket.ListenStream"`, `2222`, ":2222 (Stream)"},
		askedEdit{`"Socket.FreeBind"`, `true`, "FreeBind=yes"},
		askedEdit{`"Unit.Description"`, "", "Secure Shell"},
	},
	{
		"/lib/systemd/system/e2scrub_all.timer", "", byUnit,
		askedEdit{`"Timer.Persistent"`, `false`, "Persistent=no"},
		askedEdit{`"Timer.AccuracySec"`, `"5s"`, "AccuracyUSec=5s"},
		askedEdit{`"Timer.RandomizedDelaySec"`, "", "RandomizedDelayUSec=1min"},
	},
	{
		"/usr/lib/sysctl.d/99-protect-links.conf", asINI, bySysctl,
		askedEdit{`"fs.protected_regular"`, `1`, "protected_regular = 1"},
		askedEdit{`"fs.suid_dumpable"`, `false`, "suid_dumpable = 0"},
		askedEdit{`"fs.protected_fifos"`, "", "protected_fifos"},
	},
	{
		"/usr/share/applications/htop.desktop", "", byGLib,
		askedEdit{`["Desktop Entry", "Terminal"]`, `false`, "Terminal=false"},
		askedEdit{`["Desktop Entry", "Path"]`, `" a\\b #c"`, `Path= a\b #c`},
		askedEdit{`["Desktop Entry", "Icon"]`, "", "Icon="},
	},
	{
		"/etc/logrotate.conf", asKeyword, `{ grep -v ^include FILE; printf '/srv/probe.log {\n}\n'; } >/srv/probe.conf
echo x >/srv/probe.log; logrotate --debug --force /srv/probe.conf 2>&1`,
		askedEdit{`"rotate"`, `37`, "(37 rotations)"},
		askedEdit{`"dateext"`, `null`, "to /srv/probe.log-2"},
		askedEdit{`"create"`, "", "creating new /srv/probe.log"},
	},
	{
		"/usr/share/tor/tor-service-defaults-torrc", asKeyword, `tor --defaults-torrc FILE --dump-config full 2>&1`,
		askedEdit{`"CookieAuthentication"`, `false`, "\nCookieAuthentication 0"},
		askedEdit{`"AvoidDiskWrites"`, `1`, "AvoidDiskWrites 1"},
		askedEdit{`"PidFile"`, "", "tor.pid"},
	},
	{
		"/etc/etckeeper/etckeeper.conf", asEnv, byShell,
		askedEdit{`"GIT_COMMIT_OPTIONS"`, `"-m \"$x\""`, `GIT_COMMIT_OPTIONS=-m "$x"`},
		askedEdit{`"AVOID_DAILY_AUTOCOMMITS"`, `true`, "AVOID_DAILY_AUTOCOMMITS=1"},
		askedEdit{`"PUSH_REMOTE"`, "", "PUSH_REMOTE"},
	},
	{
		"/etc/initramfs-tools/initramfs.conf", asEnv, byShell,
		askedEdit{`"KEYMAP"`, `true`, "KEYMAP=y\n"},
		askedEdit{`"COMPRESSLEVEL"`, `3`, "COMPRESSLEVEL=3"},
		askedEdit{`"NFSROOT"`, "", "NFSROOT"},
	},
	{
		"/etc/initramfs-tools/update-initramfs.conf", asEnv, byShell,
		askedEdit{`"backup_initramfs"`, `true`, "backup_initramfs=yes"},
		askedEdit{`"verbose"`, `false`, "verbose=no"},
		askedEdit{`"update_initramfs"`, "", "update_initramfs"},
	},
	{
		"/etc/sysstat/sysstat", asEnv, byShell,
		askedEdit{`"SADC_OPTIONS"`, `"-S XALL"`, "SADC_OPTIONS=-S XALL"},
		askedEdit{`"REPORTS"`, `false`, "REPORTS=false"},
		askedEdit{`"ZIP"`, "", "ZIP="},
	},
	{
		"/etc/default/opendkim", "", byShell,
		askedEdit{`"SOCKET"`, `"inet:8891@[::1]"`, "SOCKET=inet:8891@[::1]"},
		askedEdit{`"DAEMON_OPTS"`, `"-l #1"`, "DAEMON_OPTS=-l #1"},
		askedEdit{`"EXTRAAFTER"`, "", "EXTRAAFTER"},
	},
	{
		"/etc/default/stunnel4", "", byShell,
		askedEdit{`"PPP_RESTART"`, `true`, "PPP_RESTART=1"},
		askedEdit{`"NOTE"`, `"it's $5"`, "NOTE=it's $5"},
		askedEdit{`"RLIMITS"`, "", "RLIMITS"},
	},
	{
		"/etc/default/nfs-common", "", byShell,
		askedEdit{`"NEED_STATD"`, `"no"`, "NEED_STATD=no"},
		askedEdit{`"RPCGSSDOPTS"`, `"-v -v"`, "RPCGSSDOPTS=-v -v"},
		askedEdit{`"NEED_GSSD"`, "", "NEED_GSSD"},
	},
	{
		"/etc/default/tor", "", byShell,
		askedEdit{`"RUN_DAEMON"`, `false`, "RUN_DAEMON=no"},
		askedEdit{`"NICE"`, `"--nicelevel 5"`, "NICE=--nicelevel 5"},
		askedEdit{`"CLEANUP_OLD_COREFILES"`, "", "CLEANUP"},
	},
	{
		"/lib/systemd/system/logrotate.service", "", byUnit,
		askedEdit{`"Service.Nice"`, `7`, "\nNice=7"},
		askedEdit{`"Service.Environment"`, `"\"A=b c\""`, `Environment="A=b c"`},
		askedEdit{`"Service.PrivateTmp"`, "", "PrivateTmp=yes"},
	},
}

// entries returns the edits as blocks.
func (f packagedFile) entries() string {
	var blocks strings.Builder
	for _, e := range []askedEdit{f.change, f.add, f.remove} {
		wish := "value = " + e.value
		if e.value == "" {
			wish = "absent = true"
		}
		fmt.Fprintf(&blocks, "entry %q {\n  %s\n  key = %s\n  %s\n}\n", f.path, f.arguments, e.key, wish)
	}
	return blocks.String()
}

func TestTheProgramsOfFortyFilesAgreeWithTheirEntries(t *testing.T) {
	steady.Programs.Only(t, "it installs many packages")
	t.Parallel()
	m := machine.HostWithArchive(t, fortyPackages)
	m.Sh("printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d\n" +
		"DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends " + strings.Join(fortyPackages, " "))
	for _, f := range fortyFiles {
		ask := func() string {
			a := m.Run("sh", "-ec", strings.ReplaceAll(f.reader, "FILE", f.path))
			return "\n" + a.Stdout + a.Stderr
		}
		original, before := m.Read(f.path), ask()
		m.Declare(f.entries())
		if a := m.Run(append([]string{"golem"}, machine.ApplySite...)...); a.Code != 0 {
			t.Errorf("%s: exit %d\n%s%s", f.path, a.Code, a.Stdout, a.Stderr)
			continue
		}
		after := ask()
		for _, e := range []askedEdit{f.change, f.add, f.remove} {
			was, is := strings.Contains(before, e.report), strings.Contains(after, e.report)
			if isRemoval := e.value == ""; was != isRemoval || is == isRemoval {
				t.Errorf("%s: its program reports %q before the apply: %t, and after it: %t. It ends with:\n%s", f.path, e.report, was, is, after[max(0, len(after)-600):])
			}
		}
		m.Destroy()
		if m.Read(f.path) != original {
			t.Errorf("%s is not as it was", f.path)
		}
	}
}
