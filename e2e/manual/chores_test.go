package manual

import (
	"encoding/json"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// A chore is a change to the base system, with a script that asks the running system about it.
type chore struct {
	name, setup, scroll string
	probe, want         string
	waits               string // the unit that keeps the change after a destroy; "" if the destroy undoes everything
	archive             func(*machine.Machine)
}

func TestTwentyChoresTakeEffectAndAreUndoneInTheRunningSystem(t *testing.T) {
	steady.Chores.Only(t, "it boots twenty hosts")
	software := openPage(t, "../../docs/software.md")
	for _, name := range []string{"apache modules", "password file", "ufw"} {
		software.snippet(name) // TestTheRecipesForApacheAndUfwWorkAsPasted has a host with these programs
	}
	network, base := openPage(t, "../../docs/network.md"), openPage(t, "../../docs/base-system.md")
	for _, c := range append(networkChores(network), otherChores(base, software)...) {
		t.Run(c.name, c.test)
	}
}

func (c chore) test(t *testing.T) {
	m := machine.BootForChores(t)
	const first = machine.OneAttempt + `file "/etc/motd" { content = "the first revision" }` + "\n"
	m.Declare(first)
	m.Apply()
	if c.archive != nil {
		c.archive(m)
	}
	m.Sh("cd " + machine.Site + "\n" + c.setup)
	state := func() string { return m.Run("sh", "-c", c.probe).Stdout }
	before := state()
	if strings.Contains(before, c.want) {
		t.Fatalf("the chore is in effect before the apply: %s", before)
	}
	defer func() { t.Logf("at first:\n%s\nat last:\n%s", before, state()) }()

	m.Declare(first + c.scroll)
	apply := func() {
		wantNoWarning(t, m.Apply())
		m.Until("the chore is in effect", func() bool { return strings.Contains(state(), c.want) })
		m.Settled()
	}
	apply()
	wantNoWarning(t, m.Golem(0, "rollback", "--auto-approve"))
	m.Until("the rollback has restored the running state", func() bool { return state() == before })

	apply()
	events := strings.Split(strings.TrimSpace(m.Destroy("--json").Stdout), "\n")
	var report struct {
		NotInEffect []struct{ Unit, Fix string } `json:"not_in_effect"`
	}
	m.Check(json.Unmarshal([]byte(events[len(events)-1]), &report))
	named := ""
	for _, warning := range report.NotInEffect {
		named += warning.Unit
		m.Sh(warning.Fix)
	}
	if named != c.waits || (c.waits == "" && len(report.NotInEffect) > 0) {
		t.Fatalf("the destroy warns of %+v, want %q", report.NotInEffect, c.waits)
	}
	m.Until("the destroy and its advice have restored the running state", func() bool { return state() == before })
}

func wantNoWarning(t *testing.T, a harness.Answer) {
	t.Helper()
	if strings.Contains(a.Stdout, "Not in effect") {
		t.Fatalf("golem warns:\n%s", a.Stdout)
	}
}

func networkChores(page *manualPage) []chore {
	const probe, want = "ip -4 route", "default via 192.0.2.254"
	withOldAddress := func(setup string) string {
		return "ip link set lan name eth0\n" + setup + "\ntimeout 60 sh -c 'until ip route | grep -v linkdown | grep 192.0.2.9; do sleep .1; done'"
	}
	return []chore{
		{
			name: "ifupdown", scroll: page.snippet("ifupdown"), probe: probe, want: want, waits: "networking.service",
			setup: withOldAddress(`printf 'auto eth0\niface eth0 inet static\naddress 192.0.2.9/24\n' >/etc/network/interfaces.d/eth0
				systemctl start networking`),
		},
		{
			name: "networkd", scroll: page.snippet("networkd"), probe: probe, want: want,
			setup: withOldAddress(`printf '[Match]\nName=eth0\n[Network]\nAddress=192.0.2.9/24\n' >/etc/systemd/network/90-old.network
				systemctl start systemd-networkd`),
		},
		{
			name: "netplan", scroll: page.snippet("netplan"), probe: probe, want: want,
			setup: withOldAddress(`echo 'network: {ethernets: {eth0: {addresses: [192.0.2.9/24]}}}' >/etc/netplan/60-eth0.yaml
				systemctl start systemd-networkd; netplan apply`),
		},
		{
			name: "resolver", scroll: page.snippet("resolver"), setup: "systemctl start systemd-resolved",
			probe: "resolvectl dns | grep Global", want: "192.0.2.53", waits: "systemd-resolved.service",
		},
		{name: "hostname", scroll: page.snippet("hostname"), probe: "getent hosts $(hostname)", want: "web1"},
	}
}

func otherChores(page, software *manualPage) []chore {
	return []chore{
		{
			name: "time", scroll: page.snippet("time"), setup: "systemctl start chrony", waits: "chrony.service",
			probe: "date -d @0 +%Z; chronyc -c sources | cut -d, -f3", want: "CET\n192.0.2.123",
		},
		{
			name: "journald", scroll: page.snippet("journald"), waits: "systemd-journald.service",
			setup: "echo SystemMaxUse=300M >>/etc/systemd/journald.conf; mkdir -p /var/log/journal; systemctl restart systemd-journald; journalctl --flush",
			probe: "journalctl -o cat -t systemd-journald | grep 'System Journal' | grep -o 'max [0-9]*' | tail -1", want: "max 200",
		},
		{
			name: "limits with PAM", setup: "useradd ada", probe: "su ada -c 'ulimit -n; umask'", want: "4000\n0077",
			scroll: page.snippet("limits") + `line "umask" {
				path = "/etc/pam.d/common-session"
				line = "session optional pam_umask.so umask=0077 nousergroups"
			}`,
		},
		{
			name: "users with sudo", scroll: page.snippet("ageing"),
			probe: "sudo -l -U ada /usr/bin/id; getent shadow ada | cut -d: -f5,6", want: "/usr/bin/id\n90:14",
		},
		{
			name: "a pinned repository", probe: "cockpit; apt-cache policy | grep -c vendor", want: "version 1.0",
			archive: func(m *machine.Machine) {
				key, _ := m.SignedRepo("/srv/vendor", toyCockpit("1.0", ""), toyCockpit("2.0", ""))
				m.Write(machine.Site+"/vendor.asc", key)
			},
			scroll: `file "/etc/apt/preferences.d/cockpit" { content = "Package: cockpit\nPin: version 1.*\nPin-Priority: 900\n" }
			repository "vendor" {
				url    = "file:/srv/vendor"
				suites = ["./"]
				key    = file("vendor.asc")
			}
			apt "cockpit" {}`,
		},
		{
			name: "backports", setup: layOutBackports, probe: "cockpit; dpkg-query -W bridge", want: "version 2.0\nbridge\t2.0",
			archive: func(m *machine.Machine) {
				m.Repo(toyCockpit("1.0", "bridge"), machine.Package{Name: "bridge"})
				m.SignedRepo("/srv/backports", toyCockpit("2.0", "bridge (>= 2.0)"), machine.Package{Name: "bridge", Version: "2.0"})
			},
			scroll: strings.Replace(software.snippet("backports"), `"http://deb.debian.org/debian"`, `"file:/srv/backports"`+"\n"+`options = { Trusted = "yes" }`, 1),
		},
		{
			name: "a release archive", setup: "tar czf tool.tar.gz -C /usr/bin echo", probe: "tool works", want: "works",
			scroll: `archive "/opt/tool" { source = "tool.tar.gz" }
			link "/usr/local/bin/tool" { target = "/opt/tool/echo" }`,
		},
		{
			name: "alternatives", scroll: software.snippet("alternatives"),
			probe: "readlink -f /usr/bin/editor; update-alternatives --query editor | grep Status", want: "vim.tiny",
		},
		{
			name: "a certificate authority", scroll: page.snippet("authority"), want: "OK",
			setup: "openssl req -x509 -newkey ed25519 -nodes -subj /CN=office -keyout /root/key -out office.crt",
			probe: "openssl verify " + machine.Site + "/office.crt",
		},
		{
			name: "mounts", probe: "findmnt -n /srv/cache", want: "size=8192k",
			scroll: `mount "/srv/cache" {
				source  = "tmpfs"
				type    = "tmpfs"
				options = "size=8m"
			}`,
		},
		{
			name: "cron", scroll: page.snippet("timer") + page.snippet("cron"), want: "active\nThe syntax",
			probe: "systemctl is-active clean.timer; test -e /etc/cron.d/disk && crontab -n /etc/cron.d/disk 2>&1",
		},
		{
			name: "dotfiles with a user's unit", setup: samples.WithLogind + "useradd -m ada", probe: "pgrep -lu ada sleep", want: "sleep",
			scroll: `user "ada" { linger = true }
			file "/home/ada/.config/systemd/user/sync.service" {
				content = "[Service]\nExecStart=/bin/sleep infinity\n"
				owner   = "ada"
			}
			service "sync.service" {
				user  = "ada"
				state = "running"
			}`,
		},
		{
			name: "2,000 files", scroll: software.snippet("copy"), setup: "mkdir public; seq 2000 | split -l 1 -a 3 - public/",
			probe: "ls /srv/www | wc -l", want: "2000",
		},
		{
			name: "pipx with npm", setup: buildToyTools, probe: "su nobody -s /bin/sh -c 'httpie; greet'", want: "from pipx\nfrom npm",
			scroll: software.snippet("pipx") + `command "greet" {
				run     = ["npm", "install", "--global", "--offline", "/srv/tools/greet.tgz"]
				capture = true
			}`,
		},
		{
			name: "PostgreSQL", setup: "systemctl start postgresql; ln -s /etc/postgresql/* /root/postgresql", waits: "postgresql.service",
			probe: "pg_isready -h 127.0.0.2", want: "accepting",
			scroll: `file "/root/postgresql/main/conf.d/listen.conf" { content = "listen_addresses = 'localhost,127.0.0.2'\n" }
			service "postgresql.service" { restart_on = ["file:/root/postgresql/main/conf.d/*"] }`,
		},
	}
}

func toyCockpit(version, depends string) machine.Package {
	program := map[string]string{"/usr/bin/cockpit": "#!/bin/sh\necho version " + version + "\n"}
	return machine.Package{Name: "cockpit", Version: version, Depends: depends, Files: program}
}

// layOutBackports turns a flat archive into a suite that apt uses only on request.
const layOutBackports = `. /etc/os-release; suite=$VERSION_CODENAME-backports; index=main/binary-$(dpkg --print-architecture)/Packages
install -Dm644 /srv/backports/Packages /srv/backports/dists/$suite/$index; cd /srv/backports/dists/$suite
cat >Release <<END
Suite: $suite
Codename: $suite
Date: Sat, 01 Jan 2022 00:00:00 UTC
NotAutomatic: yes
ButAutomaticUpgrades: yes
Components: main
SHA256:
 $(sha256sum <$index | cut -c-64) $(wc -c <$index) $index
END`

// buildToyTools makes stand-ins for the packages that pipx and npm would download.
const buildToyTools = `mkdir -p /srv/tools/package; cd /srv/tools
printf '[global]\nno-index = yes\nfind-links = /srv/tools\n' >/etc/pip.conf
for name in httpie wheel; do
	info=$name-3.2.4.dist-info; mkdir $info; touch $info/RECORD
	echo 'def main(): print("from pipx")' >$name.py
	printf 'Metadata-Version: 2.1\nName: %s\nVersion: 3.2.4\n' $name >$info/METADATA
	printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\n' >$info/WHEEL
	printf '[console_scripts]\n%s = %s:main\n' $name $name >$info/entry_points.txt
	python3 -m zipfile -c $name-3.2.4-py3-none-any.whl $name.py $info
done
echo '{"name": "greet", "version": "1.0.0", "bin": "greet"}' >package/package.json
printf '#!/bin/sh\necho from npm\n' >package/greet; tar czf greet.tgz package`
