package samples

import "golem/e2e/internal/machine"

// sampleTable has a sample of every kind. Tests read it through All (samples.go).
var sampleTable = []Sample{
	{
		Name: "file", Kind: "file",
		Text: `file "/srv/file/conf" {
  content = "version <1|2>\n"
  mode    = "0644"
}`,
		Drift: `chmod 600 /srv/file/conf`,
		Files: []string{"/srv/file/conf"},
		Dirs:  []string{"/srv/file"},
	},
	{
		Name: "file_once", Kind: "file", Arguments: []string{"content", "content_base64", "mode"},
		Text: `file "/srv/once/conf" {
  content   = "version <1|2>\n"
  mode      = "<0644|0640>"
  overwrite = false
}`,
		Drift: `chmod 600 /srv/once/conf`,
		Files: []string{"/srv/once/conf"},
		Dirs:  []string{"/srv/once"},
	},
	{
		Name: "directory", Kind: "directory",
		Text:  `directory "/srv/directory" { mode = "<0755|0750>" }`,
		Drift: `chmod 700 /srv/directory`,
		Dirs:  []string{"/srv/directory"},
	},
	{
		Name: "recursive", Kind: "directory",
		setup: `mkdir -p /srv/recursive/in; echo found >/srv/recursive/in/data; install /bin/true /srv/recursive/run; chown 7:7 /srv/recursive/in`,
		Text: `directory "/srv/recursive" {
  owner     = "<daemon|www-data>"
  file_mode = "<0640|0600>"
  recursive = true
}`,
		Drift: `chown 9 /srv/recursive/in/data`,
		Edits: []string{"/srv/recursive/in/data"},
	},
	{
		Name: "link", Kind: "link",
		Text:  `link "/srv/link/current" { target = "release-<1|2>" }`,
		Drift: `ln -sfn elsewhere /srv/link/current`,
		Dirs:  []string{"/srv/link"},
		Others: []othersWrite{{
			Write: `rm -f /srv/link/current; echo MARK >/srv/link/current`, Read: `cat /srv/link/current`, Remove: `rm -f /srv/link/current`,
			Path: "/srv/link/current",
		}},
	},
	{
		Name: "line", Kind: "line",
		setup: `echo found >/etc/line.conf`,
		Text: `line "sample" {
  path = "/etc/line.conf"
  line = "version <1|2>"
}`,
		Drift: `sed -i /^version/d /etc/line.conf`,
		Edits: []string{"/etc/line.conf"},
	},
	{
		Name: "region", Kind: "region",
		setup: `echo found >/etc/region.conf`,
		Text: `region "sample" {
  path    = "/etc/region.conf"
  content = "version <1|2>\nmore"
}`,
		Drift: `sed -i /^more/d /etc/region.conf`,
		Edits: []string{"/etc/region.conf"},
	},
	{
		Name: "entry", Kind: "entry",
		setup: `printf '[main]\nfound = yes\n' >/etc/entry.ini`,
		Text: `entry "sample" {
  path  = "/etc/entry.ini"
  key   = "main.version"
  value = "<one|two>"
}`,
		Drift: `sed -i /^version/d /etc/entry.ini`,
		Edits: []string{"/etc/entry.ini"},
	},
	{
		Name: "fstab", Kind: "fstab",
		Text: `fstab "/srv/fstab" {
  source  = "tmpfs"
  type    = "tmpfs"
  options = "noauto,size=<1|2>m"
}`,
		Drift: `sed -i '\,/srv/fstab,d' /etc/fstab`,
		Edits: []string{"/etc/fstab"},
	},
	{
		Name: "apt", Kind: "apt",
		prepare: func(m *machine.Machine) { m.Repo(Package("1.0"), Package("2.0")) },
		Text: `apt "sample" {
  version         = "<1|2>.0"
  allow_downgrade = true
}`,
		Drift: `dpkg --remove sample`,
		Files: []string{"/etc/sample/sample.conf", "/usr/share/sample/version", "/var/lib/sample/state"},
		Dirs:  []string{"/etc/sample", "/usr/share/sample", "/var/lib/sample"},
	},
	{
		Name: "repository", Kind: "repository",
		prepare: func(m *machine.Machine) {
			key, _ := m.SignedRepo("/srv/repo/sample", machine.Package{Name: "signed"})
			m.Write(machine.Site+"/sample.asc", key)
		},
		Text: `repository "sample" {
  url     = "file:/srv/repo/sample"
  suites  = ["./"]
  key     = file("sample.asc")
  options = { Languages = "<none|en>" }
}`,
		Drift: `sed -i /^Languages/d /etc/apt/sources.list.d/sample.sources`,
		Files: []string{"/etc/apt/sources.list.d/sample.sources", "/etc/apt/keyrings/sample.asc"},
	},
	{
		Name: "debconf", Kind: "debconf",
		Text: `debconf "asked/colour" {
  type  = "string"
  value = "<green|blue>"
}`,
		Drift: `echo 'asked asked/colour string red' | debconf-set-selections`,
		Others: []othersWrite{{
			Write: `echo 'asked asked/MARK string MARK' | debconf-set-selections`, Read: `grep 'Value: MARK' /var/cache/debconf/config.dat`,
			Remove: `echo 'UNREGISTER asked/MARK' | debconf-communicate asked`,
		}},
	},
	{
		Name: "dataset", Kind: "dataset",
		Text:  `dataset "sample" { paths = ["/srv/dataset-<1|2>"] }`,
		Drift: `echo 'path /srv/other' >>/etc/golem-restic.d/sample`,
		Files: []string{"/etc/golem-restic.d/sample"},
	},
	{
		Name: "service", Kind: "service",
		setup: `printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/found.service
systemctl daemon-reload`,
		Text: `service "found.service" {
  state   = "running"
  enabled = <true|false>
}`,
		Drift: `systemctl stop found.service`,
		Others: []othersWrite{
			{Write: `echo '# MARK' >>/etc/systemd/system/found.service`, Read: `cat /etc/systemd/system/found.service`, Remove: `true`},
			dropIn("found.service"),
		},
	},
	{
		Name: "process", Kind: "process",
		Text: `process "nap" {
  command = ["/bin/sleep", "infinity"]
  env     = { VERSION = "<1|2>" }
  bundle  = { "note.txt" = "version <1|2>\n" }
}`,
		Drift:  `systemctl stop nap.service`,
		Files:  []string{"/etc/systemd/system/nap.service", "/usr/local/lib/golem/nap/note.txt"},
		Dirs:   []string{"/usr/local/lib/golem/nap"},
		Others: []othersWrite{dropIn("nap.service")},
	},
	{
		Name: "command", Kind: "command",
		Text: `command "plain" {
  run     = ["sh", "-ec", "mkdir -p /srv/plain; echo version <1|2> >/srv/plain/result"]
  undo    = ["sh", "-ec", "mkdir -p /srv/plain; rm -f /srv/plain/result; rmdir --ignore-fail-on-non-empty /srv/plain"]
  creates = "/srv/plain/result"

  on_change = "replace"
}`,
		Drift: `rm /srv/plain/result`,
		Files: []string{"/srv/plain/result"},
		Dirs:  []string{"/srv/plain"},
	},
	{
		Name: "captured", Kind: "command",
		setup: `echo found >/etc/captured.list
cat >/root/site/install.sh <<'END'
mkdir -p /opt/captured /var/lib/captured
echo "version $1" >/opt/captured/program
echo helper >/opt/captured/helper
echo empty >/var/lib/captured/data
grep -qx captured /etc/captured.list || echo captured >>/etc/captured.list
END`,
		Text: `command "captured" {
  run     = ["sh", "-e", "/root/site/install.sh", "<1|2>"]
  capture = true
}`,
		Drift: `rm /opt/captured/helper`,
		Files: []string{"/opt/captured/program", "/var/lib/captured/data"},
		Dirs:  []string{"/opt/captured", "/var/lib/captured"},
		Edits: []string{"/etc/captured.list"},
	},
	{
		Name: "git", Kind: "git",
		setup: `apt-get install -y -qq --no-install-recommends git
git init -q -b main /srv/repo/app; cd /srv/repo/app; mkdir lib; echo same >lib/same
for n in 0 1 2; do echo $n >version; git add .; git -c user.name=a -c user.email=a@b commit -qm $n; git tag v$n; done`,
		Text: `git "/srv/www/app" {
  source  = "/srv/repo/app"
  version = "v<1|2>"
}`,
		Drift: `git -C /srv/www/app checkout -q v0`,
		Files: []string{"/srv/www/app/lib/same"},
		Dirs:  []string{"/srv/www/app", "/srv/www/app/lib"},
		Others: []othersWrite{{
			Write: `cd /srv/www/app; echo MARK >version; git -c user.name=a -c user.email=a@b stash -q -- version`,
			Read:  `git -C /srv/www/app stash list -p`, Remove: `git -C /srv/www/app stash clear`,
		}},
	},
	{
		Name: "archive", Kind: "archive",
		setup: `mkdir -p /srv/repo/archive/lib; cd /srv/repo/archive; echo same >lib/same; echo helper >helper
for n in 1 2; do echo $n >version; tar czf /root/site/sample-$n.tar.gz helper lib version; done`,
		Text:  `archive "/opt/archive" { source = "sample-<1|2>.tar.gz" }`,
		Drift: `rm /opt/archive/helper`,
		Files: []string{"/opt/archive/version", "/opt/archive/lib/same"},
		Dirs:  []string{"/opt/archive", "/opt/archive/lib"},
	},
	{
		Name: "container", Kind: "container", Needs: NeedsPodman,
		Text: `container "sample" {
  image   = "` + machine.PodImage + `"
  command = ["serve", "80", "version-<1|2>"]
}`,
		Drift: `podman stop --time 0 sample`,
		Others: []othersWrite{{
			Write: `echo MARK >/run/MARK; podman cp /run/MARK sample:/MARK; rm /run/MARK`, Read: `podman cp sample:/MARK -`, Remove: `true`,
		}},
	},
	{
		Name: "compose", Kind: "compose", Needs: NeedsPodman,
		prepare: (*machine.Machine).StartDocker,
		setup: `for n in 1 2; do
mkdir -p /root/site/compose-$n/conf; cd /root/site/compose-$n; echo same >conf/same
cat >compose.yaml <<END
services:
  web:
    image: ` + machine.PodImage + `
    command: [serve, "80", version-$n]
    environment: [Word]
    volumes: ["./conf:/conf:ro"]
    network_mode: none
END
done`,
		start: `systemctl start docker`,
		Text:  `compose "sample" { source = "compose-<1|2>" }`,
		Drift: `docker rm --force $(docker ps --quiet --filter label=com.docker.compose.project=sample)`,
		Files: []string{"/srv/sample/compose.yaml", "/srv/sample/conf/same"},
		Dirs:  []string{"/srv/sample", "/srv/sample/conf"},
	},
	{
		Name: "network", Kind: "network", Needs: NeedsPodman,
		setup:  `mkdir -p /etc/containers/networks`,
		Text:   `network "sample" { subnet = "10.77.<1|2>.0/24" }`,
		Drift:  `podman network rm sample`,
		Others: []othersWrite{{Write: `podman network create MARK`, Read: `podman network ls`, Remove: `podman network rm MARK`}},
	},
	{
		Name: "user", Kind: "user",
		Text: `user "sam" {
  comment         = "Version <1|2>"
  authorized_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p <desk|laptop>"]
}`,
		Drift: `usermod --comment Drifted sam`,
		Files: []string{"/home/sam/.profile", "/home/sam/.ssh/authorized_keys"},
		Dirs:  []string{"/home/sam", "/home/sam/.ssh"},
	},
	{
		Name: "group", Kind: "group",
		Text:   `group "<crew|team>" { gid = <2001|2002> }`,
		Drift:  `groupdel crew || groupdel team`,
		Others: []othersWrite{{Write: `groupadd --system MARK`, Read: `cat /etc/group`, Remove: `groupdel MARK`}},
	},
	{
		Name: "access", Kind: "access",
		setup: `echo found >/srv/access`,
		Text: `access "/srv/access" {
  user  = "daemon"
  perms = "<r|rw>"
}`,
		Drift: `install -p -m 644 /srv/access /srv/access.new && mv /srv/access.new /srv/access`,
		Edits: []string{"/srv/access"},
	},
	{
		Name: "hostname", Kind: "hostname",
		Text:  `hostname "web<1|2>" {}`,
		Drift: `hostname drifted`,
		Edits: []string{"/etc/hostname"},
	},
	{
		Name: "locale", Kind: "locale",
		setup: `apt-get install -y -qq locales
cp /usr/share/i18n/locales/C /usr/share/i18n/locales/en_NZ # localedef takes ten seconds for a real language`,
		Text:  `locale "en_NZ.UTF-8" { default = <false|true> }`,
		Drift: `rm -r /usr/lib/locale/en_NZ.utf8`,
		Dirs:  []string{"/usr/lib/locale/en_NZ.utf8"},
		Edits: []string{"/etc/locale.gen"},
	},
	{
		Name: "sysctl", Kind: "sysctl",
		Text:  `sysctl "net.core.somaxconn" { value = <601|602> }`,
		Drift: `sysctl -q net.core.somaxconn=600`,
		Files: []string{"/etc/sysctl.d/zz-golem-net.core.somaxconn.conf"},
	},
	{
		Name: "mount", Kind: "mount",
		setup: `mkdir /srv/mounted`,
		Text: `mount "/srv/mount" {
  source  = "/srv/mounted"
  type    = "none"
  options = "<bind|bind,nodev>"
}`,
		Drift:   `umount /srv/mount`,
		Dirs:    []string{"/srv/mount"},
		Mounted: map[string]string{"/srv/mount": "/srv/mounted"},
		Edits:   []string{"/etc/fstab"},
	},
	{
		Name: "kernel_module", Kind: "kernel_module", Needs: NeedsTree,
		setup: `mkdir -p /srv/tree/etc/modules-load.d`,
		Text:  `kernel_module "<dummy|loop>" {}`,
		Drift: `sed -i '/^dummy$/d; /^loop$/d' /srv/tree/etc/modules-load.d/zz-golem-*.conf`,
		Files: []string{"/srv/tree/etc/modules-load.d/zz-golem-dummy.conf"},
	},
	{
		Name: "swap", Kind: "swap", Needs: NeedsTree,
		setup: `mkdir -p /srv/tree/etc; echo '# found' >/srv/tree/etc/fstab`,
		Text: `swap "/swapfile" {
  size    = "4M"
  options = "pri=<1|2>"
}`,
		Drift: `sed -i /swapfile/d /srv/tree/etc/fstab`,
		Edits: []string{"/srv/tree/etc/fstab"},
	},
}

// Package ships a configuration file and a plain file, and its script creates a file with state.
func Package(version string) machine.Package {
	return machine.Package{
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
	return othersWrite{Write: "mkdir -p " + dir + "; echo '# MARK' >" + dir + "/MARK.conf", Read: "cat " + dir + "/MARK.conf", Remove: "rm " + dir + "/MARK.conf"}
}

// serverSamples returns the samples of the kinds that live in a database server.
func serverSamples() []Sample {
	const psql = "cd /; runuser -u postgres -- psql -XqAt "
	samples := []Sample{{
		Name: "database", Kind: "database", Server: "postgresql",
		setup: psql + `-c 'CREATE ROLE ann; CREATE ROLE bob'`,
		Text: `database "sample" {
  owner = "<ann|bob>"
}`,
		Drift: psql + `-c 'ALTER DATABASE sample OWNER TO postgres'`,
		Others: []othersWrite{{
			Write: psql + `sample -c 'CREATE TABLE "MARK" ()'`, Read: psql + `sample -c '\dt'`, Remove: psql + `sample -c 'DROP TABLE "MARK"'`,
		}},
	}, {
		Name: "database_user", Kind: "database_user", Server: "postgresql",
		setup: psql + `-c 'CREATE DATABASE granted'`,
		Text: `database_user "sample" {
  password = "<first|second>-password"
  grants   = { granted = "<all|write>" }
}`,
		Drift: psql + `-c 'ALTER ROLE sample PASSWORD NULL'`,
		Others: []othersWrite{{
			Write: psql + `granted -c 'CREATE TABLE "MARK" (); ALTER TABLE "MARK" OWNER TO sample'`, Read: psql + `granted -c '\dt'`,
			Remove: psql + `granted -c 'DROP TABLE "MARK"'`,
		}},
	}}
	return append(samples, Sample{
		Name: "mariadb", Kind: "database", Server: "mariadb",
		Text: `database "<one|two>" {
  engine = "mariadb"
}`,
		Drift: `mariadb -e 'DROP DATABASE two'`,
		Others: []othersWrite{{
			Write: "mariadb -e 'CREATE TABLE one.`MARK` (n int)' || mariadb -e 'CREATE TABLE two.`MARK` (n int)'",
			Read:  `mariadb -e 'SELECT TABLE_NAME FROM information_schema.TABLES'`, Remove: "mariadb -e 'DROP TABLE IF EXISTS one.`MARK`, two.`MARK`'",
		}},
	}, Sample{
		Name: "mariadb_user", Kind: "database_user", Server: "mariadb",
		setup: `mariadb -e 'CREATE DATABASE granted'`,
		Text: `database_user "sample" {
  engine   = "mariadb"
  password = "<first|second>-password"
  grants   = { granted = "<all|write>" }
}`,
		Drift: `mariadb -e 'REVOKE SELECT ON granted.* FROM sample@localhost'`,
		Others: []othersWrite{{
			Write: "mariadb -e 'GRANT SELECT ON `MARK`.* TO sample@localhost'", Read: `mariadb -e 'SHOW GRANTS FOR sample@localhost'`,
			Remove: "mariadb -e 'REVOKE SELECT ON `MARK`.* FROM sample@localhost'",
		}},
	})
}

// userUnitSamples are the samples of the forms that service and user have for a user's own units.
var userUnitSamples = []Sample{{
	Name: "user_unit", Kind: "service", Arguments: []string{"unit", "user"},
	setup: WithLogind + `useradd -m una; mkdir -p /home/una/.config/systemd/user; touch /var/lib/systemd/linger/una
printf '` + Sleeps + `[Install]\nWantedBy=default.target\n' >/home/una/.config/systemd/user/own.service; chown -R una: /home/una`,
	start: `systemctl start systemd-logind user@$(id -u una)`,
	Text: `service "own.service" {
  user    = "una"
  state   = "running"
  enabled = <true|false>
}`,
	Drift: `runuser -u una -- env XDG_RUNTIME_DIR=/run/user/$(id -u una) systemctl --user stop own.service`,
	Others: []othersWrite{{
		Write: `cd /home/una/.config/systemd/user; install -d -o una -g una default.target.wants; ln -s /MARK.service default.target.wants/`,
		Read:  `ls /home/una/.config/systemd/user/default.target.wants`, Remove: `rm /home/una/.config/systemd/user/default.target.wants/MARK.service`,
	}},
}, {
	Name: "linger", Kind: "user", Arguments: []string{"name"},
	setup:  WithLogind + `useradd -m lin`,
	start:  `systemctl start systemd-logind`,
	Text:   `user "lin" { linger = <true|false> }`,
	Drift:  `rm /var/lib/systemd/linger/lin || touch /var/lib/systemd/linger/lin`,
	Others: []othersWrite{{Write: `echo MARK >/home/lin/MARK`, Read: `cat /home/lin/MARK`, Remove: `rm /home/lin/MARK`}},
}}

// WithLogind gives a lean host what the systemd of a user needs.
const WithLogind = `ln -sf systemd-logind.service /lib/systemd/system/dbus-org.freedesktop.login1.service; systemctl daemon-reload
[ -e /usr/share/pam-configs/systemd ] || apt-get install -y -qq --no-install-recommends libpam-systemd >/dev/null 2>&1
systemctl start systemd-logind; mkdir -p /var/lib/systemd/linger /run/user
`

const Sleeps = "[Service]\nExecStart=/bin/sleep infinity\n"
