package packages

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// thirtyGlyphs is a scroll for Debian 12. The upgrade to Debian 13 renames, replaces, moves or retires most of what it declares.
const thirtyGlyphs = `
scroll "web" {
  apt "nginx-light" {}
  apt "php-fpm" {}
  apt "ssl-cert" {}
  file "/etc/nginx/conf.d/site.conf" { content = "server { listen 8080; root /srv/www; }\n" }
  line "nginx" {
    path = "/etc/nginx/nginx.conf"
    line = "# see conf.d"
  }
  directory "/srv/www" {}
  file "/srv/www/index.html" { content = "hello\n" }
  service "nginx.service" {
    state     = "running"
    enabled   = true
    reload_on = ["file:/etc/nginx/conf.d/*"]
  }
}
scroll "cache" {
  apt "libevent-2.1-7" {}
  apt "memcached" {}
}
scroll "tools" {
  apt "rsyslog" { allow_removal = true }
  apt "nano" { ensure = "absent" }
  apt "vim-tiny" { ensure = "absent" }
  apt "tree" {}
  file "/usr/bin/wall" { ensure = "absent" }
  file "/usr/bin/chfn" { mode = "0755" }
  link "/usr/bin/mesg" { target = "/bin/true" }
  file "/lib/systemd/system/cron.service" {
    content = "[Service]\nExecStart=/usr/sbin/cron -f\n[Install]\nWantedBy=multi-user.target\n"
  }
  service "e2scrub_all.timer" { masked = true }
}
scroll "logins" {
  apt "libpam-tmpdir" {}
  file "/etc/issue" { content = "For staff only\n" }
  file "/etc/login.defs" { content = "UID_MIN 1000\nUID_MAX 60000\nENCRYPT_METHOD YESCRYPT\nUSERGROUPS_ENAB yes\n" }
  file "/etc/pam.d/login" { content = "@include common-auth\n@include common-account\n@include common-session\n" }
  line "history" {
    path = "/etc/bash.bashrc"
    line = "HISTSIZE=5000"
  }
  entry "x11" {
    path  = "/etc/ssh/sshd_config"
    key   = "X11Forwarding"
    value = "no"
  }
  service "ssh.service" { reload_on = ["entry:/etc/ssh/sshd_config*"] }
}
scroll "settings" {
  # The test host shares its kernel, so it must not load the setting.
  policy { ignore_checks = ["effect:/etc/sysctl.conf"] }
  locale "en_GB.UTF-8" { default = true }
  line "swappiness" {
    path = "/etc/sysctl.conf"
    line = "vm.swappiness = 10"
  }
}
scroll "app" {
  user "app" { system = true }
  process "app" {
    command = ["/bin/sleep", "infinity"]
    user    = "app"
  }
}
`

// foundPackages are on both hosts before golem comes.
const foundPackages = "cron nano vim-tiny busybox-syslogd locales"

func upgradableTree(t testing.TB) string {
	t.Helper()
	both := foundPackages + " nginx-light php-fpm ssl-cert memcached rsyslog tree libpam-tmpdir "
	return machine.UpgradableTree(t, strings.Fields(both+"libevent-2.1-7"), strings.Fields(both+"libevent-2.1-7t64"))
}

// bootDebian12 boots a host with a past. It has the user ann, as the probes need.
func bootDebian12(t testing.TB) *machine.Machine {
	t.Helper()
	return furnishDebian12(machine.BootOver(t, upgradableTree(t)))
}

// furnishDebian12 gives a machine over upgradableTree its packages and its user.
func furnishDebian12(m *machine.Machine) *machine.Machine {
	m.T.Helper()
	m.Sh("rm -r " + machine.LeanParts() + " && systemctl daemon-reload")
	m.Must("systemctl", "mask", "busybox-klogd.service") // a container may not read the kernel's log
	byHand(m, "install "+foundPackages)
	m.Sh(`useradd --uid 2000 --password "$(openssl passwd -6 -salt ann secret)" ann
echo LANG=C.UTF-8 >/etc/default/locale`)
	return m
}

// isDebian wants a host to run a release, like "13", and to work.
func isDebian(m *machine.Machine, release, when string) {
	m.T.Helper()
	harness.Says(m.T, m.Read("/etc/os-release"), `VERSION_ID="`+release+`"`)
	works(m, when)
}

func upgradeDebian(m *machine.Machine) {
	m.T.Helper()
	m.UseNextRelease()
	byHand(m, "dist-upgrade")
	m.Reboot()
	isDebian(m, "13", "after the upgrade")
}

func TestAScrollLivesThroughAnUpgradeOfDebian(t *testing.T) {
	steady.Debian12To13.Only(t, "it upgrades two hosts")
	t.Parallel()
	m, twin := bootDebian12(t), bootDebian12(t)
	m.Declare(thirtyGlyphs)
	m.Apply()
	upgradeDebian(m)
	upgradeDebian(twin)

	const key = "/etc/ssl/private/ssl-cert-snakeoil.key"
	generated := m.Read(key)
	applied := m.Apply().Stdout
	saysNot(t, applied, "by hand")
	m.Settled()
	works(m, "after the second apply")
	m.Holds(key, generated)
	m.Must("systemctl", "is-active", "--quiet", "nginx", "php8.4-fpm", "memcached", "rsyslog", "app", "ssh", "cron")

	said := m.Destroy().Stdout
	m.Reboot()
	works(m, "after destroy")
	m.BackedUp(key, generated)
	followAdvice(m, twin, said)
	if has, want := m.Must("locale", "-a"), twin.Must("locale", "-a"); has != want {
		t.Errorf("the locales are %q, and the twin's %q", has, want)
	}
	has, want := facts(m), facts(twin)
	subjects := slices.Concat(slices.Collect(maps.Keys(has)), slices.Collect(maps.Keys(want)))
	for _, subject := range slices.Compact(slices.Sorted(slices.Values(subjects))) {
		isNamed := want[subject] == "" && (saysItStays(said, subject) || saysItStays(applied, subject))
		if has[subject] != want[subject] && !isNamed && !ofTheMoment.MatchString(subject) {
			t.Errorf("%s\n  golem's host: %s\n  the twin:     %s", subject, has[subject], want[subject])
		}
	}
	if t.Failed() {
		t.Log(said)
	}
}

// ofTheMoment matches what differs between two hosts that were upgraded alike.
var ofTheMoment = regexp.MustCompile(`^(` + strings.Join([]string{
	`/var/lib/dpkg/triggers/File`,     // in the order in which packages came
	`/usr/lib/locale/locale-archive`,  // the upgrade made it for the declared locale; compared as locale -a lists it
	`debconf config (locales|ucf)/.*`, // the upgrade's scripts read the answers from the files, and do so at each upgrade
}, "|") + `)$`)

// followAdvice does what golem's output says of the packages that stay, or that came back in an old version. It wants each of
// them named, unless it only stays for one that is.
func followAdvice(m, twin *machine.Machine, said string) {
	m.T.Helper()
	versions := func(m *machine.Machine) []string {
		return strings.Split(m.Must("dpkg-query", "-W", "-f", "${Package} ${db:Status-Status} ${Version}\n"), "\n")
	}
	var named []string
	for _, line := range harness.Without(versions(m), versions(twin)) {
		name := strings.Fields(line)[0]
		if strings.Contains(said, "apt-get install "+name+"\n") {
			byHand(m, "install "+name)
		} else if saysItStays(said, name) {
			named = append(named, name)
		}
	}
	m.T.Logf("the plan names %d packages that stay, or whose configuration does: %s", len(named), named)
	byHand(m, "purge "+strings.Join(named, " "), "autoremove --purge")
}

func TestTheUndoOfAnUpgradeOfDebianKeepsTheHostRunning(t *testing.T) {
	steady.Debian12To13.Only(t, "it upgrades a host")
	t.Parallel()
	m := bootDebian12(t)
	byHand(m, "install nginx-light")
	m.UseNextRelease()
	packages := m.Packages()
	m.Try("next", aptGet+"dist-upgrade", "--live")
	m.Reboot()
	isDebian(m, "13", "after the upgrade")

	said := m.Untry("next")
	isDebian(m, "12", "after the undo")
	harness.Says(m.T, said, "reboot")
	saysNot(t, said, "deb-systemd-helper-enabled")
	m.Reboot()
	isDebian(m, "12", "after the next boot")
	m.Is("nginx.service active")
	if diff := harness.Difference(packages, m.Packages()); diff != "" {
		t.Errorf("the packages are not as before the upgrade:\n%s", diff)
	}
}

func TestDebian13ComesAndGoesByGolemUpgrade(t *testing.T) {
	steady.Debian12To13.Only(t, "it upgrades a host")
	t.Parallel()
	m := bootDebian12(t)
	byHand(m, "install nginx-light")
	m.UseNextRelease()
	answers := func(release, when string) {
		t.Helper()
		isDebian(m, release, when)
		harness.Says(t, m.Page(80), "nginx")
		harness.Says(t, m.Must("ssh-keyscan", "localhost"), "ssh-ed25519")
	}
	m.Reboot()
	before := m.Print()
	upgraded := patch(m, 0, "--full")
	t.Log(upgraded)
	harness.Says(t, upgraded, "packages are unpacked")
	answers("13", "after the upgrade")
	m.Reboot()
	answers("13", "after the reboot")
	m.Sh("rm " + machine.NextArchive + "/*.deb")

	said := unpatch(m, 0)
	t.Log(said)
	answers("12", "after the way back")
	harness.Says(t, said, "This host wants a reboot")
	m.Reboot()
	answers("12", "after the last reboot")
	if diff := harness.Difference(slices.DeleteFunc(before, usedMeanwhile.MatchString), slices.DeleteFunc(m.Print(), usedMeanwhile.MatchString)); diff != "" {
		t.Errorf("the host is not Debian 12 as it was:\n%s", diff)
	}
}

func TestDebian13ComesAndGoesOnAHostInUseWithGRUB(t *testing.T) {
	steady.Debian12To13.Only(t, "it upgrades a host")
	t.Parallel()
	m := machine.BootUpgradableInUse(t)
	m.Sh(`sed -i 's,postgresql/\*,postgresql/15,' /opt/shop/serve; systemctl restart shop`) // a second psql comes
	m.UseNextRelease()
	worksOn := func(release, grub string) {
		t.Helper()
		harness.Says(t, m.Read("/etc/os-release"), `VERSION_ID="`+release+`"`)
		harness.Says(t, m.Must("grub-probe", "--version"), grub)
		m.Works("on Debian " + release)
		m.Reboot()
		m.Works("after a reboot of Debian " + release)
	}
	packages := m.Packages()
	said := patch(m, 0, "--full")
	t.Log(said)
	saysNot(t, said, "the whole upgrade")
	worksOn("13", "2.12")

	said = unpatch(m, 0)
	t.Log(said)
	saysNot(t, said, "grub-install")
	worksOn("12", "2.06")
	if diff := harness.Difference(packages, m.Packages()); diff != "" {
		t.Errorf("the packages are not as before the upgrade:\n%s", diff)
	}
}

// usedMeanwhile matches the lines of a fingerprint that no upgrade wrote, but the test or the running host.
var usedMeanwhile = regexp.MustCompile(`^"(` + strings.Join([]string{
	regexp.QuoteMeta(machine.NextArchive) + `[^"]*`,
	`/(etc|var)/\.updated`, `/var/lib/systemd/linger`, `/var/log/(auth\.log|cron\.log|syslog)`, // a boot of Debian 13 makes them
	`/var/lib/exim4/config\.autogenerated`, // exim writes it at each start
}, "|") + `)"`)
