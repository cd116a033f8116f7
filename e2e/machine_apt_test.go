package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// refused wants an apply that says why not and touches nothing; of a host's first such scroll, a plan, too.
func (m *machine) refused(scroll string, parts ...string) {
	m.t.Helper()
	m.declare(scroll)
	before := m.print()
	commands := [][]string{{"apply", "--auto-approve", site}, {"plan", site}}
	if m.hasRefused {
		commands = commands[:1]
	}
	m.hasRefused = true
	for _, command := range commands {
		a := m.golem(1, command...)
		for _, part := range parts {
			says(m.t, a.stderr, part)
		}
	}
	m.same("after what was refused", before)
}

// settled wants a plan that finds nothing to do.
func (m *machine) settled() {
	m.t.Helper()
	says(m.t, m.plan(), "No changes.")
}

// sameButTimes wants the machine as it was, but for the times of files: a package that
// is unpacked again has new ones.
func (m *machine) sameButTimes(when string, want []string) {
	m.t.Helper()
	if diff := difference(timeless(want), timeless(m.print())); diff != "" {
		m.t.Errorf("%s, the host is not as it was:\n%s", when, diff)
	}
}

// has wants packages installed in these versions, "name=version", or not at all, "name-".
func (m *machine) has(packages ...string) {
	m.t.Helper()
	for _, p := range packages {
		name, version, there := strings.Cut(p, "=")
		want := ""
		if there {
			want = "install ok installed " + version
		}
		got := strings.Replace(m.installed(strings.TrimSuffix(name, "-")), "hold ok", "install ok", 1)
		if got != want && (there || got != "unknown ok not-installed") { // a name that another mentions
			m.t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestAptInstallsAndTakesBack(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.repo(tiny{Name: "app", Depends: "app-lib", Recommends: "app-doc"}, tiny{Name: "app-lib"}, tiny{Name: "app-doc", Provides: "manual"},
		tiny{Name: "other", Depends: "app-lib"}, tiny{Name: "rival", Conflicts: "app-lib"},
		tiny{Name: "conf", Files: map[string]string{"/etc/conf.d/it": "shipped\n"}, Conffiles: []string{"/etc/conf.d/it"}})
	m.recorded("apt", "apt-cache policy -- app manual nosuch", "apt-cache show --no-all-versions app=1.0", "apt-cache showpkg -- manual",
		simulates+"app", simulates+"app rival", simulates+"nosuch", simulates+"app=2.0")
	found := m.print()
	m.declare(`apt "app" {}`)
	text := m.plan()
	says(t, text, "+ apt:app install version 1.0; also installs app-doc 1.0, app-lib 1.0")
	m.same("after a plan", found)
	m.apply()
	m.has("app=1.0", "app-lib=1.0", "app-doc=1.0")
	m.settled()
	m.destroy()
	m.same("after destroy", found)

	// What two need stays until neither does; what is declared by then is by hand.
	m.declare(`apt "app" {}
apt "other" {}
apt "conf" {}`)
	m.apply()
	m.recorded("apt-installed", queries+"app app-lib conf dpkg", "apt-cache policy -- app", simulates+"app-", simulates+"app- other-")
	m.declare(`apt "other" {}`)
	says(t, m.plan(), "- apt:app remove golem installed it")
	m.apply()
	m.has("app-", "app-doc-", "app-lib=1.0", "other=1.0", "conf-")
	m.declare(`apt "app-lib" {}`)
	m.apply()
	m.has("other-", "app-lib=1.0")
	says(t, m.must("apt-mark", "showmanual"), "app-lib")
	m.declare(`apt "app-lib" {}
apt "other" {}`)
	m.apply()
	m.declare(`apt "other" {}`)
	says(t, m.plan(), "apt:other needs it: marked as automatically installed again")
	m.apply()
	m.settled()
	says(t, m.must("apt-mark", "showauto"), "app-lib")
	m.destroy()
	m.same("after destroying both", found)
}

func testUsersThatScriptsMakeGoWithTheirPackage(t *testing.T, m *machine) {
	m.repo(tiny{Name: "daemon", Depends: "daemon-user"}, tiny{Name: "daemon-user", Postinst: "useradd --system madeup\ngroupadd --system madeup-too"})
	found := m.print()
	m.declare("apt \"daemon\" {}\n")
	m.apply()
	saysAll(t, m.golem(0, "state", "show", "apt:daemon").stdout, "created user madeup (daemon-user)", "created group madeup-too (daemon-user)")
	m.destroy()
	m.same("after destroy", found)
}

func testVirtualPackage(t *testing.T, m *machine) {
	m.repo(tiny{Name: "mta-one", Provides: "mta", Conflicts: "mta", Replaces: "mta"}, tiny{Name: "mta-two", Provides: "mta", Conflicts: "mta", Replaces: "mta"},
		tiny{Name: "libfoo2-dev", Provides: "libfoo-dev", Depends: "libfoo2"}, tiny{Name: "libfoo2"})
	m.refused(`apt "mta" {}`, "mta-one, mta-two")
	m.refused(`apt "libfo-dev" {}`, "Unknown package", "libfo-dev")

	// One is installed, and one is there already.
	m.must("apt-get", "-y", "-q", "install", "mta-two")
	found := m.print()
	m.declare(`apt "libfoo-dev" {}
apt "mta" {}`)
	saysAll(t, m.plan(), "+ apt:libfoo-dev install libfoo2-dev provides it: version 1.0; also installs libfoo2 1.0", "mta-two provides it: already installed (version 1.0)")
	m.apply()
	m.settled()
	m.has("libfoo2-dev=1.0")
	m.destroy()
	m.same("after destroy", found)

	m.refused(`apt "mta-one" {}`, "remove mta-two 1.0, which golem did not bring", "allow_removal = true")
}

func testCascade(t *testing.T, m *machine) {
	m.repo(tiny{Name: "core-lib", Version: "1.0", Provides: "core"}, tiny{Name: "user", Depends: "core-lib (= 1.0)"}, tiny{Name: "rival", Provides: "core", Conflicts: "core", Replaces: "core"},
		tiny{Name: "lib"}, tiny{Name: "xx", Depends: "lib"}, tiny{Name: "yy", Depends: "xx"})
	m.must("apt-get", "-y", "-q", "install", "user")
	m.repo(tiny{Name: "core-lib", Version: "2.0", Provides: "core"}, tiny{Name: "wants-new", Depends: "core-lib (>= 2)"})
	// An install that would remove others.
	m.refused(`apt "rival" {}`, "remove core-lib 1.0, user 1.0, which golem did not bring")
	m.refused(`apt "wants-new" {}`, "remove user 1.0")
	m.refused(`apt "user" {}
apt "rival" {
  allow_removal = true
}`, "user")
	// By consent they make way, and come back.
	found := m.print()
	m.declare(`apt "rival" {
  allow_removal = true
}`)
	says(t, m.plan(), "also removes core-lib 1.0, user 1.0")
	m.apply()
	m.has("rival=1.0", "core-lib-", "user-")
	m.settled()
	says(t, m.golem(0, "plan", "--destroy", site).stdout, "also restores core-lib 1.0, user 1.0")
	m.destroy()
	m.sameButTimes("after destroy: they are back", found)

	// They also come back if a package stays that was installed beside their rival.
	m.declare("apt \"lib\" {}\napt \"rival\" {\n  allow_removal = true\n}\n")
	m.apply()
	m.declare(`apt "lib" {}`)
	m.apply()
	m.has("lib=1.0", "rival-", "core-lib=1.0", "user=1.0")
	m.destroy()

	// Undoing x after a human installed y that needs it.
	m.declare(`apt "xx" {}`)
	m.apply()
	m.must("apt-get", "-y", "-q", "install", "yy")
	says(t, m.golem(0, "plan", "--destroy", site).stdout, "· apt:xx forget yy needs it now; left as it is")
	m.destroy()
	m.has("xx=1.0", "yy=1.0", "lib=1.0")
}

func testHold(t *testing.T, m *machine) {
	m.repo(tiny{Name: "held", Version: "1.0"})
	m.must("apt-get", "-y", "-q", "install", "held")
	m.must("apt-mark", "hold", "held")
	m.repo(tiny{Name: "held", Version: "2.0"}, tiny{Name: "free"})
	found := m.print()
	m.declare(`apt "held" {}`)
	says(t, m.plan(), "already installed")
	m.apply()
	m.settled()
	m.destroy()
	m.same("after destroy", found)

	m.refused(`apt "held" {
  version = "2.0"
}`, "held is on hold at 1.0, and this needs 2.0", "hold = false")
	m.declare(`apt "held" {
  version = "2.0"
  hold    = false
}
apt "free" {
  hold = true
}`)
	says(t, m.plan(), "version 1.0 → 2.0, its hold is lifted")
	m.apply()
	if got := m.installed("held"); got != "install ok installed 2.0" {
		t.Errorf("held is %s", got)
	}
	if got := m.installed("free"); got != "hold ok installed 1.0" {
		t.Errorf("free is %s", got)
	}
	m.settled()
	m.destroy()
	m.sameButTimes("after destroy: the hold and the version are back, and golem's own hold is gone", found)

	// One on hold that another's change would take along.
	m.repo(tiny{Name: "needs", Depends: "held (>= 2)"})
	m.refused(`apt "needs" {}`, "held is on hold at 1.0")
}

func testVersionAndArchitecture(t *testing.T, m *machine) {
	m.repo(tiny{Name: "foo", Version: "1.2-1", Arch: "amd64"}, tiny{Name: "foo", Version: "1.2-2", Arch: "amd64"}, tiny{Name: "foo", Version: "1.3-1", Arch: "amd64"},
		tiny{Name: "foo", Version: "1.2-2", Arch: "i386", Depends: "guarded"}, tiny{Name: "guarded", Arch: "i386", Protected: true}, tiny{Name: "ep", Version: "1:0.9-1"}, tiny{Name: "ep", Version: "2.0-1"})
	found := m.print()
	pinned := `apt "foo" {
  version         = "1.2-*"
  allow_downgrade = true
}
apt "ep" {}`
	m.declare(pinned)
	text := m.plan()
	says(t, text, "apt:foo install version 1.2-2")
	says(t, text, "apt:ep install version 1:0.9-1")
	m.apply()
	m.settled()
	m.has("foo=1.2-2", "ep=1:0.9-1")

	// Up, by a pin; and back, with a pin that was overtaken.
	m.declare(`apt "foo" {
  version = "1.3-1"
}`)
	says(t, m.plan(), "version 1.2-2 → 1.3-1")
	m.must("apt-get", "-y", "-q", "install", "foo")
	m.refused(`apt "foo" {
  version = "1.2-2"
}`, "foo is at 1.3-1, and this wants 1.2-2", "allow_downgrade = true")
	m.declare(pinned)
	says(t, m.plan(), "! apt:foo repair another version is installed; version 1.3-1 → 1.2-2, a downgrade")
	m.apply()
	m.has("foo=1.2-2")
	m.destroy()
	m.same("after destroy", found)

	m.refused(`apt "foo" {
  version = "9"
}`, "archive on this host has foo 9; there is 1.3-1, 1.2-2, 1.2-1")
	m.refused(`apt "foo=1.2-1" {}`, "Version in the name")
	m.refused(`apt "foo" {}
apt "foo:amd64" {}`, "Two glyphs for one package", "main.hcl:2", "main.hcl:3")
	m.refused(`apt "foo:i386" {}`, "Architecture is not taken", "dpkg --add-architecture i386")
	m.must("dpkg", "--add-architecture", "i386")
	m.write(leanApt, strings.Replace(leanAptText, "amd64", "amd64,i386", 1)) // it says which architectures there are
	before := m.print()
	m.declare(`apt "foo:i386" {}`)
	m.apply()
	m.settled()
	if got := m.installed("foo:i386"); got != "install ok installed 1.2-2" {
		t.Errorf("foo:i386 is %q", got)
	}
	m.destroy()
	m.same("after destroy of the foreign one", before)

	// The way back stays open when the archive has lost the version.
	m.must("apt-get", "-y", "-q", "install", "foo=1.2-1")
	m.must("apt-get", "clean")
	found = m.print()
	m.declare(`apt "foo" {
  version = "1.3-1"
}`)
	m.apply()
	m.repoDrop("foo", "1.2-1")
	m.must("apt-get", "clean")
	m.destroy()
	m.sameButTimes("after destroy, from the journal", found)

	// Where it cannot be had, the plan says so before.
	m.must("apt-get", "clean")
	m.declare(`apt "foo" {
  version = "1.3-1"
}`)
	says(t, m.plan(), "cannot be undone: foo 1.2-1 could not be brought back: no archive on this host has it")
}

func testLockHeld(t *testing.T, m *machine) {
	m.repo(tiny{Name: "xx"}, tiny{Name: "yy"}, tiny{Name: "zz"}, tiny{Name: "slow", Postinst: "touch /run/slow; while [ ! -e /run/go ]; do sleep 0.1; done\n"})
	hold := func() {
		m.start("apt-get", "-y", "-q", "--reinstall", "install", "slow")
		m.sh("timeout 120 sh -c 'until [ -e /run/slow ]; do sleep 0.05; done'")
	}
	let := func() {
		m.sh("touch /run/go; timeout 120 sh -c 'while pgrep -x apt-get; do sleep 0.05; done'; rm /run/go /run/slow")
	}
	hold()
	m.declare(`policy {
  timeout = "6s"
}
apt "xx" {}`)
	a := m.golem(1, "apply", "--auto-approve", site)
	says(t, a.stderr+a.stdout, "the packages are locked (/var/lib/dpkg/lock-frontend) by process")
	says(t, a.stderr+a.stdout, "apt-get -y -q --reinstall install slow")
	if !m.exists("/var/lib/dpkg/lock-frontend") {
		t.Error("the lock file is gone")
	}
	m.has("xx-")
	let()

	// One that is given up in time is waited for; on the way back, too.
	found := m.print()
	whileHeld := func(act func()) {
		hold()
		waits := m.start("sh", "-c", "sleep 2; touch /run/go")
		act()
		_ = waits.Wait()
		let()
	}
	scroll := "apt \"xx\" {}\n"
	m.declare(scroll)
	whileHeld(func() { m.apply() })

	// apt itself waits for no lock of its lists, nor of what it downloads.
	for _, c := range []struct{ lock, more string }{{"/var/lib/apt/lists/lock", "yy"}, {"/var/cache/apt/archives/lock", "zz"}} {
		m.sh("apt-get clean; rm -rf /var/lib/apt/lists/*; mkdir -p -m 700 /var/lib/apt/lists/partial")
		f, err := m.open(c.lock, unix.O_RDWR|unix.O_CREAT)
		m.check(err)
		m.check(unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
		time.AfterFunc(2*time.Second, func() { f.Close() })
		scroll += fmt.Sprintf("apt %q {}\n", c.more)
		m.declare(scroll)
		m.apply()
	}
	m.has("xx=1.0", "yy=1.0", "zz=1.0")
	whileHeld(func() { m.destroy() })
	m.sameButTimes("after destroy", found)
}

func testPrompts(t *testing.T, m *machine) {
	m.repo(
		tiny{
			Name: "asks", Depends: "debconf", Templates: "Template: asks/what\nType: string\nDescription: What?\n What is it?\n",
			Config:   ". /usr/share/debconf/confmodule\ndb_input critical asks/what || true\ndb_go || true\n",
			Postinst: ". /usr/share/debconf/confmodule\ndb_get asks/what\n",
			Prerm:    "if read answer; then exit 1; fi\n",
			Postrm:   generated("dh_installdebconf", "if [ \"$1\" = purge ] && [ -e /usr/share/debconf/confmodule ]; then\n\t. /usr/share/debconf/confmodule\n\tdb_purge\nfi\n"),
		},
		tiny{Name: "ships", Files: map[string]string{"/etc/x/ships.conf": "shipped\n"}, Conffiles: []string{"/etc/x/ships.conf"}},
		tiny{Name: "after", Files: map[string]string{"/etc/y/after.conf": "shipped\n"}, Conffiles: []string{"/etc/y/after.conf"}},
		tiny{Name: "more", Files: map[string]string{"/etc/z/more.conf": "shipped\n"}, Conffiles: []string{"/etc/z/more.conf"}},
	)
	found := m.print()

	// One that asks. The file before the package that ships it, and after it: dpkg keeps golem's.
	file := `file "/etc/x/ships.conf" {
  content = "golem's\n"
}
`
	m.declare("apt \"asks\" {}\napt \"more\" {}\n" + file + "apt \"ships\" {}\napt \"after\" {}\n" + strings.Replace(file, "/etc/x/ships", "/etc/y/after", 1))
	m.apply()
	for _, name := range []string{"/etc/x/ships.conf", "/etc/y/after.conf"} {
		if got := m.read(name); got != "golem's\n" {
			t.Errorf("%s holds %q", name, got)
		}
	}
	m.settled()
	m.write("/etc/z/more.conf", "changed by hand\n") // which is in the journal before it is purged
	m.destroy()
	m.same("after destroy of one that asks, of files that packages ship, too, and of a changed conffile", found)
	says(t, m.golem(0, "kept", "list").stdout, "/etc/z/more.conf")

	// Files that somebody had before: one is declared, and one only comes with a package.
	m.sh("mkdir -p /etc/x /etc/z; for f in x/ships z/more; do echo mine >/etc/$f.conf; chmod 0600 /etc/$f.conf; done")
	mine := m.print()
	m.declare(file + "apt \"ships\" {}\napt \"more\" {}\n")
	m.apply()
	if got := m.read("/etc/z/more.conf"); got != "mine\n" {
		t.Errorf("the package was installed over somebody's file, which holds %q", got)
	}
	m.declare(file)
	m.apply()
	if got := m.read("/etc/x/ships.conf"); got != "golem's\n" {
		t.Errorf("the package went, and the declared file holds %q", got)
	}
	m.settled()
	m.destroy()
	m.same("after destroy over somebody's files", mine)
}

// A line in a conffile whose package goes before it: what the line lay on was the
// package's, and goes with the line at the latest; what somebody added to it stays.
func testLineInAConffileOutlivesItsPackage(t *testing.T, m *machine) {
	const undeclared, destroyed, shared = "/etc/ships.undeclared", "/etc/ships.destroyed", "/etc/ships.shared"
	files := []string{undeclared, destroyed, shared}
	m.repo(tiny{Name: "ships", Files: map[string]string{undeclared: "shipped\n", destroyed: "shipped\n", shared: "shipped\n"}, Conffiles: files})
	found := m.print()
	lines := func(files ...string) (scroll string) {
		for _, name := range files {
			scroll += fmt.Sprintf("line %q {\n  path = %[1]q\n  line = \"golem's\"\n}\n", name)
		}
		return scroll
	}
	m.declare("apt \"ships\" {}\n" + lines(files...))
	m.apply()
	m.declare(lines(files...))
	m.apply()
	m.settled()
	for _, name := range files {
		if got := m.read(name); !strings.Contains(got, "golem's\n") {
			t.Errorf("the package went, and the file with the declared line holds %q", got)
		}
	}
	m.declare(lines(destroyed, shared))
	m.apply()
	if m.exists(undeclared) {
		t.Error("the line is not declared any more, and the package's file is still there")
	}
	m.write(shared, "mine\n"+m.read(shared))
	m.destroy()
	if got := m.read(shared); got != "mine\nshipped\n" {
		t.Errorf("somebody's line was beside golem's, and the file holds %q", got)
	}
	m.must("rm", shared)
	m.same("after destroy, but for somebody's line", found)
}

func testHookRefuses(t *testing.T, m *machine) {
	m.repo(tiny{Name: "xx"}, tiny{Name: "yy", Depends: "xx"})
	m.write("/usr/local/bin/refuse", "#!/bin/sh\ncat >/dev/null\necho '** etckeeper: there are uncommitted changes in /etc' >&2\nexit 1\n")
	m.must("chmod", "755", "/usr/local/bin/refuse")
	m.write("/etc/apt/apt.conf.d/80refuse", `DPkg::Pre-Install-Pkgs { "/usr/local/bin/refuse"; };`+"\n")
	found := m.print()
	m.declare(`policy {
  retry {
    max_attempts = 1
  }
}
file "/etc/fresh.list" {
  content = "x\n"
}
apt "yy" {}`)
	a := m.golem(3, "apply", "--auto-approve", site)
	says(t, a.stderr+a.stdout, "etckeeper: there are uncommitted changes in /etc")
	m.same("after a hook that refused", found)
	m.sh("rm /etc/apt/apt.conf.d/80refuse")
}

// A package with data is not purged unless the glyph says so.
func testAptPurgeRule(t *testing.T, m *machine) {
	data := func(name string) tiny {
		return tiny{
			Name: name, Files: map[string]string{"/etc/" + name + ".conf": "shipped\n"}, Conffiles: []string{"/etc/" + name + ".conf"},
			Postinst: "mkdir -p /var/lib/" + name + "; echo data >/var/lib/" + name + "/data\n", Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/" + name + "; fi\n",
		}
	}
	m.repo(data("db"), data("purged"), data("left"), tiny{Name: "daemon", Depends: "init-system-helpers", Postrm: unitPackage("daemon").Postrm})
	m.must("apt-get", "-y", "-q", "install", "left")
	m.must("apt-get", "-y", "-q", "remove", "left")
	m.write("/etc/left.conf", "by hand\n")
	found := m.print()
	m.declare(`apt "db" {}
apt "daemon" {}
apt "purged" {
  purge = true
}
apt "left" {
  purge = true
}`)
	m.apply()
	m.sh("echo row >>/var/lib/db/data; echo row >>/var/lib/purged/data")
	saysAll(t, m.plan("--destroy"), "Cannot be undone apt:db its data stays: /var/lib/db (9 bytes); purge = true moves it to the backups",
		"its data goes to the backups: /var/lib/purged (9 bytes)")
	m.destroy()
	if got := m.installed("db"); got != "deinstall ok config-files 1.0" || !m.exists("/var/lib/db/data") {
		t.Errorf("db is %q", got)
	}
	m.has("daemon-", "purged-")
	m.must("dpkg", "--purge", "db")
	m.sameButTimes("but for what stayed, and with what was found as configuration only", found)
}

// A package that cannot be configured is the leaf's failure, and leaves nothing.
func testAptFailingScript(t *testing.T, m *machine) {
	m.repo(tiny{Name: "lib"}, tiny{Name: "bad", Depends: "lib", Postinst: "echo it is no good >&2; exit 3\n", Files: map[string]string{"/etc/bad.conf": "x\n"}, Conffiles: []string{"/etc/bad.conf"}},
		tiny{Name: "good"})
	found := m.print()
	m.declare(`scroll "one" {
  apt "good" {}
}
scroll "two" {
  policy {
    retry {
      max_attempts = 2
    }
  }
  file "/etc/two" {
    content = "two\n"
  }
  apt "bad" {}
}`)
	a := m.golem(3, "apply", "--auto-approve", site)
	says(t, a.stdout+a.stderr, "it is no good")
	m.has("good=1.0", "bad-", "lib-")
	if m.exists("/etc/two") {
		t.Error("the leaf was not taken back")
	}
	m.destroy()
	m.same("after destroy", found)

	// What somebody left half done is found before anything starts.
	m.run("apt-get", "-y", "-q", "install", "bad")
	m.refused(`apt "good" {}`, "has left packages half done: bad (install ok half-configured)", "dpkg --configure -a")
}
