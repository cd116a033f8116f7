package e2e

// sampleTable has a sample of every kind. Tests read it through kindSamples (machine_samplehost_test.go).
var sampleTable = []kindSample{
	{
		name: "file", kind: "file",
		text: `file "/srv/file/conf" {
  content = "version <1|2>\n"
  mode    = "0644"
}`,
		drift: `chmod 600 /srv/file/conf`,
		files: []string{"/srv/file/conf"},
		dirs:  []string{"/srv/file"},
	},
	{
		name: "directory", kind: "directory",
		text:  `directory "/srv/directory" { mode = "<0755|0750>" }`,
		drift: `chmod 700 /srv/directory`,
		dirs:  []string{"/srv/directory"},
	},
	{
		name: "link", kind: "link",
		text:  `link "/srv/link/current" { target = "release-<1|2>" }`,
		drift: `ln -sfn elsewhere /srv/link/current`,
		dirs:  []string{"/srv/link"},
		others: []othersWrite{{
			write: `rm -f /srv/link/current; echo MARK >/srv/link/current`, read: `cat /srv/link/current`, remove: `rm -f /srv/link/current`,
			path: "/srv/link/current",
		}},
	},
	{
		name: "line", kind: "line",
		setup: `echo found >/etc/line.conf`,
		text: `line "sample" {
  path = "/etc/line.conf"
  line = "version <1|2>"
}`,
		drift: `sed -i /^version/d /etc/line.conf`,
		edits: []string{"/etc/line.conf"},
	},
	{
		name: "region", kind: "region",
		setup: `echo found >/etc/region.conf`,
		text: `region "sample" {
  path    = "/etc/region.conf"
  content = "version <1|2>\nmore"
}`,
		drift: `sed -i /^more/d /etc/region.conf`,
		edits: []string{"/etc/region.conf"},
	},
	{
		name: "entry", kind: "entry",
		setup: `printf '[main]\nfound = yes\n' >/etc/entry.ini`,
		text: `entry "sample" {
  path  = "/etc/entry.ini"
  key   = "main.version"
  value = "<one|two>"
}`,
		drift: `sed -i /^version/d /etc/entry.ini`,
		edits: []string{"/etc/entry.ini"},
	},
	{
		name: "fstab", kind: "fstab",
		text: `fstab "/srv/fstab" {
  source  = "tmpfs"
  type    = "tmpfs"
  options = "noauto,size=<1|2>m"
}`,
		drift: `sed -i '\,/srv/fstab,d' /etc/fstab`,
		edits: []string{"/etc/fstab"},
	},
	{
		name: "apt", kind: "apt",
		prepare: func(m *machine) { m.repo(samplePackage("1.0"), samplePackage("2.0")) },
		text: `apt "sample" {
  version         = "<1|2>.0"
  allow_downgrade = true
}`,
		drift: `dpkg --remove sample`,
		files: []string{"/etc/sample/sample.conf", "/usr/share/sample/version", "/var/lib/sample/state"},
		dirs:  []string{"/etc/sample", "/usr/share/sample", "/var/lib/sample"},
	},
	{
		name: "repository", kind: "repository",
		prepare: func(m *machine) {
			key, _ := m.signedRepo("/srv/repo/sample", tiny{Name: "signed"})
			m.write(site+"/sample.asc", key)
		},
		text: `repository "sample" {
  url     = "file:/srv/repo/sample"
  suites  = ["./"]
  key     = file("sample.asc")
  options = { Languages = "<none|en>" }
}`,
		drift: `sed -i /^Languages/d /etc/apt/sources.list.d/sample.sources`,
		files: []string{"/etc/apt/sources.list.d/sample.sources", "/etc/apt/keyrings/sample.asc"},
	},
	{
		name: "debconf", kind: "debconf",
		text: `debconf "asked/colour" {
  type  = "string"
  value = "<green|blue>"
}`,
		drift: `echo 'asked asked/colour string red' | debconf-set-selections`,
		others: []othersWrite{{
			write: `echo 'asked asked/MARK string MARK' | debconf-set-selections`, read: `grep 'Value: MARK' /var/cache/debconf/config.dat`,
			remove: `echo 'UNREGISTER asked/MARK' | debconf-communicate asked`,
		}},
	},
	{
		name: "service", kind: "service",
		setup: `printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/found.service
systemctl daemon-reload`,
		text: `service "found.service" {
  state   = "running"
  enabled = <true|false>
}`,
		drift: `systemctl stop found.service`,
		others: []othersWrite{
			{write: `echo '# MARK' >>/etc/systemd/system/found.service`, read: `cat /etc/systemd/system/found.service`, remove: `true`},
			dropIn("found.service"),
		},
	},
	{
		name: "process", kind: "process",
		text: `process "nap" {
  command = ["/bin/sleep", "infinity"]
  env     = { VERSION = "<1|2>" }
  bundle  = { "note.txt" = "version <1|2>\n" }
}`,
		drift:  `systemctl stop nap.service`,
		files:  []string{"/etc/systemd/system/nap.service", "/usr/local/lib/golem/nap/note.txt"},
		dirs:   []string{"/usr/local/lib/golem/nap"},
		others: []othersWrite{dropIn("nap.service")},
	},
	{
		name: "command", kind: "command",
		text: `command "plain" {
  run     = ["sh", "-ec", "mkdir -p /srv/plain; echo version <1|2> >/srv/plain/result"]
  undo    = ["sh", "-ec", "mkdir -p /srv/plain; rm -f /srv/plain/result; rmdir --ignore-fail-on-non-empty /srv/plain"]
  creates = "/srv/plain/result"
}`,
		drift:    `rm /srv/plain/result`,
		files:    []string{"/srv/plain/result"},
		dirs:     []string{"/srv/plain"},
		scripted: []string{"/srv/plain/result"},
	},
	{
		name: "captured", kind: "command",
		setup: `echo found >/etc/captured.list
cat >/root/site/install.sh <<'END'
mkdir -p /opt/captured /var/lib/captured
echo "version $1" >/opt/captured/program
echo helper >/opt/captured/helper
echo empty >/var/lib/captured/data
grep -qx captured /etc/captured.list || echo captured >>/etc/captured.list
END`,
		text: `command "captured" {
  run     = ["sh", "-e", "/root/site/install.sh", "<1|2>"]
  capture = true
}`,
		drift: `rm /opt/captured/helper`,
		files: []string{"/opt/captured/program", "/var/lib/captured/data"},
		dirs:  []string{"/opt/captured", "/var/lib/captured"},
		edits: []string{"/etc/captured.list"},
	},
	{
		name: "git", kind: "git",
		setup: `apt-get install -y -qq --no-install-recommends git
git init -q -b main /srv/repo/app; cd /srv/repo/app; mkdir lib; echo same >lib/same
for n in 0 1 2; do echo $n >version; git add .; git -c user.name=a -c user.email=a@b commit -qm $n; git tag v$n; done`,
		text: `git "/srv/www/app" {
  source  = "/srv/repo/app"
  version = "v<1|2>"
}`,
		drift: `git -C /srv/www/app checkout -q v0`,
		files: []string{"/srv/www/app/lib/same"},
		dirs:  []string{"/srv/www/app", "/srv/www/app/lib"},
		others: []othersWrite{{
			write: `cd /srv/www/app; echo MARK >version; git -c user.name=a -c user.email=a@b stash -q -- version`,
			read:  `git -C /srv/www/app stash list -p`, remove: `git -C /srv/www/app stash clear`,
		}},
	},
	{
		name: "archive", kind: "archive",
		setup: `mkdir -p /srv/repo/archive/lib; cd /srv/repo/archive; echo same >lib/same; echo helper >helper
for n in 1 2; do echo $n >version; tar czf /root/site/sample-$n.tar.gz helper lib version; done`,
		text:  `archive "/opt/archive" { source = "sample-<1|2>.tar.gz" }`,
		drift: `rm /opt/archive/helper`,
		files: []string{"/opt/archive/version", "/opt/archive/lib/same"},
		dirs:  []string{"/opt/archive", "/opt/archive/lib"},
	},
	{
		name: "container", kind: "container", needs: needsPodman,
		text: `container "sample" {
  image   = "` + podImage + `"
  command = ["serve", "80", "version-<1|2>"]
}`,
		drift: `podman stop --time 0 sample`,
		others: []othersWrite{{
			write: `echo MARK >/run/MARK; podman cp /run/MARK sample:/MARK; rm /run/MARK`, read: `podman cp sample:/MARK -`, remove: `true`,
		}},
	},
	{
		name: "network", kind: "network", needs: needsPodman,
		setup:  `mkdir -p /etc/containers/networks`,
		text:   `network "sample" { subnet = "10.77.<1|2>.0/24" }`,
		drift:  `podman network rm sample`,
		others: []othersWrite{{write: `podman network create MARK`, read: `podman network ls`, remove: `podman network rm MARK`}},
	},
	{
		name: "user", kind: "user",
		text: `user "sam" {
  comment         = "Version <1|2>"
  authorized_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p <desk|laptop>"]
}`,
		drift: `usermod --comment Drifted sam`,
		files: []string{"/home/sam/.profile", "/home/sam/.ssh/authorized_keys"},
		dirs:  []string{"/home/sam", "/home/sam/.ssh"},
	},
	{
		name: "group", kind: "group",
		text:   `group "<crew|team>" { gid = <2001|2002> }`,
		drift:  `groupdel crew || groupdel team`,
		others: []othersWrite{{write: `groupadd --system MARK`, read: `cat /etc/group`, remove: `groupdel MARK`}},
	},
	{
		name: "access", kind: "access",
		setup: `echo found >/srv/access`,
		text: `access "/srv/access" {
  user  = "daemon"
  perms = "<r|rw>"
}`,
		drift: `install -p -m 644 /srv/access /srv/access.new && mv /srv/access.new /srv/access`,
		edits: []string{"/srv/access"},
	},
	{
		name: "hostname", kind: "hostname",
		text:  `hostname "web<1|2>" {}`,
		drift: `hostname drifted`,
		edits: []string{"/etc/hostname"},
	},
	{
		name: "locale", kind: "locale",
		setup: `apt-get install -y -qq locales
cp /usr/share/i18n/locales/C /usr/share/i18n/locales/en_NZ # localedef takes ten seconds for a real language`,
		text:  `locale "en_NZ.UTF-8" { default = <false|true> }`,
		drift: `rm -r /usr/lib/locale/en_NZ.utf8`,
		dirs:  []string{"/usr/lib/locale/en_NZ.utf8"},
		edits: []string{"/etc/locale.gen"},
	},
	{
		name: "sysctl", kind: "sysctl",
		text:  `sysctl "net.core.somaxconn" { value = <601|602> }`,
		drift: `sysctl -q net.core.somaxconn=600`,
		files: []string{"/etc/sysctl.d/zz-golem-net.core.somaxconn.conf"},
	},
	{
		name: "mount", kind: "mount",
		setup: `mkdir /srv/mounted`,
		text: `mount "/srv/mount" {
  source  = "/srv/mounted"
  type    = "none"
  options = "<bind|bind,nodev>"
}`,
		drift:   `umount /srv/mount`,
		dirs:    []string{"/srv/mount"},
		mounted: map[string]string{"/srv/mount": "/srv/mounted"},
		edits:   []string{"/etc/fstab"},
	},
	{
		name: "kernel_module", kind: "kernel_module", needs: needsTree,
		setup: `mkdir -p /srv/tree/etc/modules-load.d`,
		text:  `kernel_module "<dummy|loop>" {}`,
		drift: `sed -i '/^dummy$/d; /^loop$/d' /srv/tree/etc/modules-load.d/zz-golem-*.conf`,
		files: []string{"/srv/tree/etc/modules-load.d/zz-golem-dummy.conf"},
	},
	{
		name: "swap", kind: "swap", needs: needsTree,
		setup: `mkdir -p /srv/tree/etc; echo '# found' >/srv/tree/etc/fstab`,
		text: `swap "/swapfile" {
  size    = "4M"
  options = "pri=<1|2>"
}`,
		drift: `sed -i /swapfile/d /srv/tree/etc/fstab`,
		edits: []string{"/srv/tree/etc/fstab"},
	},
}

// samplePackage ships a configuration file and a plain file, and its script creates a file with state.
func samplePackage(version string) tiny {
	return tiny{
		Name: "sample", Version: version,
		Files:     map[string]string{"/etc/sample/sample.conf": "shipped\n", "/usr/share/sample/version": version + "\n"},
		Conffiles: []string{"/etc/sample/sample.conf"},
		Postinst:  "mkdir -p /var/lib/sample\n[ -e /var/lib/sample/state ] || echo empty >/var/lib/sample/state\n",
		Postrm:    "if [ \"$1\" = purge ]; then rm -rf /var/lib/sample; fi\n",
	}
}

// dropIn is what `systemctl edit` leaves beside a unit.
func dropIn(unit string) othersWrite {
	dir := "/etc/systemd/system/" + unit + ".d"
	return othersWrite{write: "mkdir -p " + dir + "; echo '# MARK' >" + dir + "/MARK.conf", read: "cat " + dir + "/MARK.conf", remove: "rm " + dir + "/MARK.conf"}
}

// serverSamples returns the samples of the kinds that live in a database server.
func serverSamples() []kindSample {
	const psql = "cd /; runuser -u postgres -- psql -XqAt "
	samples := []kindSample{{
		name: "database", kind: "database", server: "postgresql",
		setup: psql + `-c 'CREATE ROLE ann; CREATE ROLE bob'`,
		text: `database "sample" {
  owner = "<ann|bob>"
}`,
		drift: psql + `-c 'ALTER DATABASE sample OWNER TO postgres'`,
		others: []othersWrite{{
			write: psql + `sample -c 'CREATE TABLE "MARK" ()'`, read: psql + `sample -c '\dt'`, remove: psql + `sample -c 'DROP TABLE "MARK"'`,
		}},
	}, {
		name: "database_user", kind: "database_user", server: "postgresql",
		setup: psql + `-c 'CREATE DATABASE granted'`,
		text: `database_user "sample" {
  password = "<first|second>-password"
  grants   = { granted = "<all|write>" }
}`,
		drift: psql + `-c 'ALTER ROLE sample PASSWORD NULL'`,
		others: []othersWrite{{
			write: psql + `granted -c 'CREATE TABLE "MARK" (); ALTER TABLE "MARK" OWNER TO sample'`, read: psql + `granted -c '\dt'`,
			remove: psql + `granted -c 'DROP TABLE "MARK"'`,
		}},
	}}
	if !withMariaDB {
		return samples
	}
	return append(samples, kindSample{
		name: "mariadb", kind: "database", server: "mariadb",
		text: `database "<one|two>" {
  engine = "mariadb"
}`,
		drift: `mariadb -e 'DROP DATABASE two'`,
		others: []othersWrite{{
			write: "mariadb -e 'CREATE TABLE one.`MARK` (n int)' || mariadb -e 'CREATE TABLE two.`MARK` (n int)'",
			read:  `mariadb -e 'SELECT TABLE_NAME FROM information_schema.TABLES'`, remove: "mariadb -e 'DROP TABLE IF EXISTS one.`MARK`, two.`MARK`'",
		}},
	}, kindSample{
		name: "mariadb_user", kind: "database_user", server: "mariadb",
		setup: `mariadb -e 'CREATE DATABASE granted'`,
		text: `database_user "sample" {
  engine   = "mariadb"
  password = "<first|second>-password"
  grants   = { granted = "<all|write>" }
}`,
		drift: `mariadb -e 'REVOKE SELECT ON granted.* FROM sample@localhost'`,
		others: []othersWrite{{
			write: "mariadb -e 'GRANT SELECT ON `MARK`.* TO sample@localhost'", read: `mariadb -e 'SHOW GRANTS FOR sample@localhost'`,
			remove: "mariadb -e 'REVOKE SELECT ON `MARK`.* FROM sample@localhost'",
		}},
	})
}

// userUnitSamples are the samples of the forms that service and user have for a user's own units.
var userUnitSamples = []kindSample{{
	name: "user_unit", kind: "service", arguments: []string{"unit", "user"},
	setup: withLogind + `useradd -m una; mkdir -p /home/una/.config/systemd/user; touch /var/lib/systemd/linger/una
printf '` + sleeps + `[Install]\nWantedBy=default.target\n' >/home/una/.config/systemd/user/own.service; chown -R una: /home/una`,
	start: `systemctl start systemd-logind user@$(id -u una)`,
	text: `service "own.service" {
  user    = "una"
  state   = "running"
  enabled = <true|false>
}`,
	drift: `runuser -u una -- env XDG_RUNTIME_DIR=/run/user/$(id -u una) systemctl --user stop own.service`,
	others: []othersWrite{{
		write: `cd /home/una/.config/systemd/user; install -d -o una -g una default.target.wants; ln -s /MARK.service default.target.wants/`,
		read:  `ls /home/una/.config/systemd/user/default.target.wants`, remove: `rm /home/una/.config/systemd/user/default.target.wants/MARK.service`,
	}},
}, {
	name: "linger", kind: "user", arguments: []string{"name"},
	setup:  withLogind + `useradd -m lin`,
	start:  `systemctl start systemd-logind`,
	text:   `user "lin" { linger = <true|false> }`,
	drift:  `rm /var/lib/systemd/linger/lin || touch /var/lib/systemd/linger/lin`,
	others: []othersWrite{{write: `echo MARK >/home/lin/MARK`, read: `cat /home/lin/MARK`, remove: `rm /home/lin/MARK`}},
}}
