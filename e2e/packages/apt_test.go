package packages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// refused wants an apply that says why not and touches nothing; of a host's first such scroll, a plan, too.
func refused(m *machine.Machine, scroll string, parts ...string) {
	m.T.Helper()
	m.Declare(scroll)
	before := m.Print()
	commands := [][]string{{"apply", "--auto-approve", machine.Site}, {"plan", machine.Site}}
	if m.HasRefused {
		commands = commands[:1]
	}
	m.HasRefused = true
	for _, command := range commands {
		a := m.Golem(1, command...)
		for _, part := range parts {
			harness.Says(m.T, a.Stderr, part)
		}
	}
	m.Same("after what was refused", before)
}

func TestAptInstallsAndTakesBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "app", Depends: "app-lib", Recommends: "app-doc"}, machine.Package{Name: "app-lib"}, machine.Package{Name: "app-doc", Provides: "manual"},
		machine.Package{Name: "other", Depends: "app-lib"}, machine.Package{Name: "rival", Conflicts: "app-lib"},
		machine.Package{Name: "conf", Files: map[string]string{"/etc/conf.d/it": "shipped\n"}, Conffiles: []string{"/etc/conf.d/it"}})
	m.Recorded("apt", "apt-cache policy -- app manual nosuch", "apt-cache show --no-all-versions app=1.0", "apt-cache showpkg -- manual",
		machine.Simulates+"app", machine.Simulates+"app rival", machine.Simulates+"nosuch", machine.Simulates+"app=2.0")
	found := m.Print()
	m.Declare(`apt "app" {}`)
	text := m.Plan()
	harness.SaysAll(t, text, "+ apt:app install version 1.0", "+ 2 to install: app-doc, app-lib")
	m.Same("after a plan", found)
	m.Apply()
	m.Has("app=1.0", "app-lib=1.0", "app-doc=1.0")
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)

	// What two need stays until neither does; what is declared by then is by hand.
	m.Declare(`apt "app" {}
apt "other" {}
apt "conf" {}`)
	m.Apply()
	m.Recorded("apt-installed", machine.Queries+"app app-lib conf dpkg", "apt-cache policy -- app", machine.Simulates+"app-", machine.Simulates+"app- other-")
	m.Declare(`apt "other" {}`)
	harness.Says(t, m.Plan(), "- apt:app remove golem installed it")
	m.Apply()
	m.Has("app-", "app-doc-", "app-lib=1.0", "other=1.0", "conf-")
	m.Declare(`apt "app-lib" {}`)
	m.Apply()
	m.Has("other-", "app-lib=1.0")
	harness.Says(t, m.Must("apt-mark", "showmanual"), "app-lib")
	m.Declare(`apt "app-lib" {}
apt "other" {}`)
	m.Apply()
	m.Declare(`apt "other" {}`)
	harness.Says(t, m.Plan(), "apt:other needs it: marked as automatically installed again")
	m.Apply()
	m.Settled()
	harness.Says(t, m.Must("apt-mark", "showauto"), "app-lib")
	m.Destroy()
	m.Same("after destroying both", found)
}

func testUsersThatScriptsMakeGoWithTheirPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "daemon", Depends: "daemon-user"}, machine.Package{Name: "daemon-user", Postinst: "useradd --system madeup\ngroupadd --system madeup-too"})
	found := m.Print()
	m.Declare("apt \"daemon\" {}\n")
	m.Apply()
	harness.SaysAll(t, m.Golem(0, "state", "show", "apt:daemon").Stdout, "created user madeup (daemon-user)", "created group madeup-too (daemon-user)")
	m.Destroy()
	m.Same("after destroy", found)
}

func testVirtualPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "mta-one", Provides: "mta", Conflicts: "mta", Replaces: "mta"}, machine.Package{Name: "mta-two", Provides: "mta", Conflicts: "mta", Replaces: "mta"},
		machine.Package{Name: "libfoo2-dev", Provides: "libfoo-dev", Depends: "libfoo2"}, machine.Package{Name: "libfoo2"})
	refused(m, `apt "mta" {}`, "mta-one, mta-two")
	refused(m, `apt "libfo-dev" {}`, "Unknown package", "libfo-dev")

	// One is installed, and one is there already.
	m.Must("apt-get", "-y", "-q", "install", "mta-two")
	found := m.Print()
	m.Declare(`apt "libfoo-dev" {}
apt "mta" {}`)
	harness.SaysAll(t, m.Plan("--verbose"), "+ apt:libfoo-dev install libfoo2-dev provides it: version 1.0; also installs libfoo2 1.0", "mta-two provides it: already installed (version 1.0)")
	m.Apply()
	m.Settled()
	m.Has("libfoo2-dev=1.0")
	m.Destroy()
	m.Same("after destroy", found)

	refused(m, `apt "mta-one" {}`, "remove mta-two 1.0, which golem did not bring", "allow_removal = true")
}

func testCascade(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "core-lib", Version: "1.0", Provides: "core"}, machine.Package{Name: "user", Depends: "core-lib (= 1.0)"}, machine.Package{Name: "rival", Provides: "core", Conflicts: "core", Replaces: "core"},
		machine.Package{Name: "lib"}, machine.Package{Name: "xx", Depends: "lib"}, machine.Package{Name: "yy", Depends: "xx"})
	m.Must("apt-get", "-y", "-q", "install", "user")
	m.Repo(machine.Package{Name: "core-lib", Version: "2.0", Provides: "core"}, machine.Package{Name: "wants-new", Depends: "core-lib (>= 2)"})
	// An install that would remove others.
	refused(m, `apt "rival" {}`, "remove core-lib 1.0, user 1.0, which golem did not bring")
	refused(m, `apt "wants-new" {}`, "remove user 1.0")
	refused(m, `apt "user" {}
apt "rival" {
  allow_removal = true
}`, "user")
	// By consent they make way, and come back.
	found := m.Print()
	m.Declare(`apt "rival" {
  allow_removal = true
}`)
	harness.Says(t, m.Plan(), "also removes core-lib 1.0, user 1.0")
	m.Apply()
	m.Has("rival=1.0", "core-lib-", "user-")
	m.Settled()
	harness.Says(t, m.Golem(0, "plan", "--destroy", machine.Site).Stdout, "also restores core-lib 1.0, user 1.0")
	m.Destroy()
	m.SameButTimes("after destroy: they are back", found)

	// They also come back if a package stays that was installed beside their rival.
	m.Declare("apt \"lib\" {}\napt \"rival\" {\n  allow_removal = true\n}\n")
	m.Apply()
	m.Declare(`apt "lib" {}`)
	m.Apply()
	m.Has("lib=1.0", "rival-", "core-lib=1.0", "user=1.0")
	m.Destroy()

	// Undoing x after a human installed y that needs it.
	m.Declare(`apt "xx" {}`)
	m.Apply()
	m.Must("apt-get", "-y", "-q", "install", "yy")
	harness.Says(t, m.Golem(0, "plan", "--destroy", machine.Site).Stdout, "· apt:xx forget yy needs it now; left as it is")
	m.Destroy()
	m.Has("xx=1.0", "yy=1.0", "lib=1.0")
}

func testHold(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "held", Version: "1.0"})
	m.Must("apt-get", "-y", "-q", "install", "held")
	m.Must("apt-mark", "hold", "held")
	m.Repo(machine.Package{Name: "held", Version: "2.0"}, machine.Package{Name: "free"})
	found := m.Print()
	m.Declare(`apt "held" {}`)
	harness.Says(t, m.Plan(), "already installed")
	m.Apply()
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)

	refused(m, `apt "held" {
  version = "2.0"
}`, "held is on hold at 1.0, and this needs 2.0", "hold = false")
	m.Declare(`apt "held" {
  version = "2.0"
  hold    = false
}
apt "free" {
  hold = true
}`)
	harness.Says(t, m.Plan(), "version 1.0 → 2.0, its hold is lifted")
	m.Apply()
	if got := m.Installed("held"); got != "install ok installed 2.0" {
		t.Errorf("held is %s", got)
	}
	if got := m.Installed("free"); got != "hold ok installed 1.0" {
		t.Errorf("free is %s", got)
	}
	m.Settled()
	m.Destroy()
	m.SameButTimes("after destroy: the hold and the version are back, and golem's own hold is gone", found)

	// One on hold that another's change would take along.
	m.Repo(machine.Package{Name: "needs", Depends: "held (>= 2)"})
	refused(m, `apt "needs" {}`, "held is on hold at 1.0")
}

func testVersionAndArchitecture(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "foo", Version: "1.2-1", Arch: "amd64"}, machine.Package{Name: "foo", Version: "1.2-2", Arch: "amd64"}, machine.Package{Name: "foo", Version: "1.3-1", Arch: "amd64"},
		machine.Package{Name: "foo", Version: "1.2-2", Arch: "i386", Depends: "guarded"}, machine.Package{Name: "guarded", Arch: "i386", Protected: true}, machine.Package{Name: "ep", Version: "1:0.9-1"}, machine.Package{Name: "ep", Version: "2.0-1"})
	found := m.Print()
	pinned := `apt "foo" {
  version         = "1.2-*"
  allow_downgrade = true
}
apt "ep" {}`
	m.Declare(pinned)
	text := m.Plan()
	harness.Says(t, text, "apt:foo install version 1.2-2")
	harness.Says(t, text, "apt:ep install version 1:0.9-1")
	m.Apply()
	m.Settled()
	m.Has("foo=1.2-2", "ep=1:0.9-1")

	// Up, by a pin; and back, with a pin that was overtaken.
	m.Declare(`apt "foo" {
  version = "1.3-1"
}`)
	harness.Says(t, m.Plan(), "version 1.2-2 → 1.3-1")
	m.Must("apt-get", "-y", "-q", "install", "foo")
	refused(m, `apt "foo" {
  version = "1.2-2"
}`, "foo is at 1.3-1, and this wants 1.2-2", "allow_downgrade = true")
	m.Declare(pinned)
	harness.Says(t, m.Plan(), "! apt:foo repair another version is installed; version 1.3-1 → 1.2-2, a downgrade")
	m.Apply()
	m.Has("foo=1.2-2")
	m.Destroy()
	m.Same("after destroy", found)

	refused(m, `apt "foo" {
  version = "9"
}`, "archive on this host has foo 9; there is 1.3-1, 1.2-2, 1.2-1")
	refused(m, `apt "foo=1.2-1" {}`, "Package name contains a version")
	refused(m, `apt "foo" {}
apt "foo:amd64" {}`, "Two glyphs for one package", "main.hcl:2", "main.hcl:3")
	refused(m, `apt "foo:i386" {}`, "Architecture is not enabled on this host", "dpkg --add-architecture i386")
	m.Must("dpkg", "--add-architecture", "i386")
	m.Write(machine.LeanApt, strings.Replace(machine.LeanAptText, "amd64", "amd64,i386", 1)) // it says which architectures there are
	before := m.Print()
	m.Declare(`apt "foo:i386" {}`)
	m.Apply()
	m.Settled()
	if got := m.Installed("foo:i386"); got != "install ok installed 1.2-2" {
		t.Errorf("foo:i386 is %q", got)
	}
	m.Destroy()
	m.Same("after destroy of the foreign one", before)

	// The way back stays open when the archive has lost the version.
	m.Must("apt-get", "-y", "-q", "install", "foo=1.2-1")
	m.Must("apt-get", "clean")
	found = m.Print()
	m.Declare(`apt "foo" {
  version = "1.3-1"
}`)
	m.Apply()
	m.RepoDrop("foo", "1.2-1")
	m.Must("apt-get", "clean")
	m.Destroy()
	m.SameButTimes("after destroy, from the journal", found)

	// Where it cannot be had, the plan says so before.
	m.Must("apt-get", "clean")
	m.Declare(`apt "foo" {
  version = "1.3-1"
}`)
	harness.Says(t, m.Plan(), "Cannot be undone apt:foo foo 1.2-1 could not be brought back: no archive on this host has it")
}

func testLockHeld(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "xx"}, machine.Package{Name: "yy"}, machine.Package{Name: "zz"}, machine.Package{Name: "slow", Postinst: "touch /run/slow; while [ ! -e /run/go ]; do sleep 0.1; done\n"})
	hold := func() {
		m.Start("apt-get", "-y", "-q", "--reinstall", "install", "slow")
		m.Sh("timeout 120 sh -c 'until [ -e /run/slow ]; do sleep 0.05; done'")
	}
	let := func() {
		m.Sh("touch /run/go; timeout 120 sh -c 'while pgrep -x apt-get; do sleep 0.05; done'; rm /run/go /run/slow")
	}
	hold()
	m.Declare(`policy {
  timeout = "6s"
}
apt "xx" {}`)
	a := m.Golem(1, "apply", "--auto-approve", machine.Site)
	harness.Says(t, a.Stderr+a.Stdout, "the packages are locked (/var/lib/dpkg/lock-frontend) by process")
	harness.Says(t, a.Stderr+a.Stdout, "apt-get -y -q --reinstall install slow")
	if !m.Exists("/var/lib/dpkg/lock-frontend") {
		t.Error("the lock file is gone")
	}
	m.Has("xx-")
	let()

	// One that is given up in time is waited for; on the way back, too.
	found := m.Print()
	whileHeld := func(act func()) {
		hold()
		waits := m.Start("sh", "-c", "sleep 2; touch /run/go")
		act()
		_ = waits.Wait()
		let()
	}
	scroll := "apt \"xx\" {}\n"
	m.Declare(scroll)
	whileHeld(func() { m.Apply() })

	// apt itself waits for no lock of its lists, nor of what it downloads.
	for _, c := range []struct{ lock, more string }{{"/var/lib/apt/lists/lock", "yy"}, {"/var/cache/apt/archives/lock", "zz"}} {
		m.Sh("apt-get clean; rm -rf /var/lib/apt/lists/*; mkdir -p -m 700 /var/lib/apt/lists/partial")
		f, err := m.Open(c.lock, unix.O_RDWR|unix.O_CREAT)
		m.Check(err)
		m.Check(unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
		time.AfterFunc(2*time.Second, func() { f.Close() })
		scroll += fmt.Sprintf("apt %q {}\n", c.more)
		m.Declare(scroll)
		m.Apply()
	}
	m.Has("xx=1.0", "yy=1.0", "zz=1.0")
	whileHeld(func() { m.Destroy() })
	m.SameButTimes("after destroy", found)
}

func testPrompts(t *testing.T, m *machine.Machine) {
	m.Repo(
		machine.Package{
			Name: "asks", Depends: "debconf", Templates: "Template: asks/what\nType: string\nDescription: What?\n What is it?\n",
			Config:   ". /usr/share/debconf/confmodule\ndb_input critical asks/what || true\ndb_go || true\n",
			Postinst: ". /usr/share/debconf/confmodule\ndb_get asks/what\n",
			Prerm:    "if read answer; then exit 1; fi\n",
			Postrm:   machine.Generated("dh_installdebconf", "if [ \"$1\" = purge ] && [ -e /usr/share/debconf/confmodule ]; then\n\t. /usr/share/debconf/confmodule\n\tdb_purge\nfi\n"),
		},
		machine.Package{Name: "ships", Files: map[string]string{"/etc/x/ships.conf": "shipped\n"}, Conffiles: []string{"/etc/x/ships.conf"}},
		machine.Package{Name: "after", Files: map[string]string{"/etc/y/after.conf": "shipped\n"}, Conffiles: []string{"/etc/y/after.conf"}},
		machine.Package{Name: "more", Files: map[string]string{"/etc/z/more.conf": "shipped\n"}, Conffiles: []string{"/etc/z/more.conf"}},
	)
	found := m.Print()

	// One that asks. The file before the package that ships it, and after it: dpkg keeps golem's.
	file := `file "/etc/x/ships.conf" {
  content = "golem's\n"
}
`
	m.Declare("apt \"asks\" {}\napt \"more\" {}\n" + file + "apt \"ships\" {}\napt \"after\" {}\n" + strings.Replace(file, "/etc/x/ships", "/etc/y/after", 1))
	m.Apply()
	for _, name := range []string{"/etc/x/ships.conf", "/etc/y/after.conf"} {
		if got := m.Read(name); got != "golem's\n" {
			t.Errorf("%s holds %q", name, got)
		}
	}
	m.Settled()
	m.Write("/etc/z/more.conf", "changed by hand\n") // which is in the journal before it is purged
	m.Destroy()
	m.Same("after destroy of one that asks, of files that packages ship, too, and of a changed conffile", found)
	harness.Says(t, m.Golem(0, "kept", "list").Stdout, "/etc/z/more.conf")

	// Files that somebody had before: one is declared, and one only comes with a package.
	m.Sh("mkdir -p /etc/x /etc/z; for f in x/ships z/more; do echo mine >/etc/$f.conf; chmod 0600 /etc/$f.conf; done")
	mine := m.Print()
	m.Declare(file + "apt \"ships\" {}\napt \"more\" {}\n")
	m.Apply()
	if got := m.Read("/etc/z/more.conf"); got != "mine\n" {
		t.Errorf("the package was installed over somebody's file, which holds %q", got)
	}
	m.Declare(file)
	m.Apply()
	if got := m.Read("/etc/x/ships.conf"); got != "golem's\n" {
		t.Errorf("the package went, and the declared file holds %q", got)
	}
	m.Settled()
	m.Destroy()
	m.Same("after destroy over somebody's files", mine)
}

// A line in a conffile whose package goes before it: what the line lay on was the
// package's, and goes with the line at the latest; what somebody added to it stays.
func testLineInAConffileOutlivesItsPackage(t *testing.T, m *machine.Machine) {
	const undeclared, destroyed, shared = "/etc/ships.undeclared", "/etc/ships.destroyed", "/etc/ships.shared"
	files := []string{undeclared, destroyed, shared}
	m.Repo(machine.Package{Name: "ships", Files: map[string]string{undeclared: "shipped\n", destroyed: "shipped\n", shared: "shipped\n"}, Conffiles: files})
	found := m.Print()
	lines := func(files ...string) (scroll string) {
		for _, name := range files {
			scroll += fmt.Sprintf("line %q {\n  path = %[1]q\n  line = \"golem's\"\n}\n", name)
		}
		return scroll
	}
	m.Declare("apt \"ships\" {}\n" + lines(files...))
	m.Apply()
	m.Declare(lines(files...))
	m.Apply()
	m.Settled()
	for _, name := range files {
		if got := m.Read(name); !strings.Contains(got, "golem's\n") {
			t.Errorf("the package went, and the file with the declared line holds %q", got)
		}
	}
	m.Declare(lines(destroyed, shared))
	m.Apply()
	if m.Exists(undeclared) {
		t.Error("the line is not declared any more, and the package's file is still there")
	}
	m.Write(shared, "mine\n"+m.Read(shared))
	m.Destroy()
	if got := m.Read(shared); got != "mine\nshipped\n" {
		t.Errorf("somebody's line was beside golem's, and the file holds %q", got)
	}
	m.Must("rm", shared)
	m.Same("after destroy, but for somebody's line", found)
}

func testHookRefuses(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "xx"}, machine.Package{Name: "yy", Depends: "xx"})
	m.Write("/usr/local/bin/refuse", "#!/bin/sh\ncat >/dev/null\necho '** etckeeper: there are uncommitted changes in /etc' >&2\nexit 1\n")
	m.Must("chmod", "755", "/usr/local/bin/refuse")
	m.Write("/etc/apt/apt.conf.d/80refuse", `DPkg::Pre-Install-Pkgs { "/usr/local/bin/refuse"; };`+"\n")
	found := m.Print()
	m.Declare(`policy {
  retry {
    max_attempts = 1
  }
}
file "/etc/fresh.list" {
  content = "x\n"
}
apt "yy" {}`)
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	harness.Says(t, a.Stderr+a.Stdout, "etckeeper: there are uncommitted changes in /etc")
	m.Same("after a hook that refused", found)
	m.Sh("rm /etc/apt/apt.conf.d/80refuse")
}

// A package with data is not purged unless the glyph says so.
func testAptPurgeRule(t *testing.T, m *machine.Machine) {
	data := func(name string) machine.Package {
		return machine.Package{
			Name: name, Files: map[string]string{"/etc/" + name + ".conf": "shipped\n"}, Conffiles: []string{"/etc/" + name + ".conf"},
			Postinst: "mkdir -p /var/lib/" + name + "; echo data >/var/lib/" + name + "/data\n", Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/" + name + "; fi\n",
		}
	}
	m.Repo(data("db"), data("purged"), data("left"), machine.Package{Name: "daemon", Depends: "init-system-helpers", Postrm: machine.UnitPackage("daemon").Postrm})
	m.Must("apt-get", "-y", "-q", "install", "left")
	m.Must("apt-get", "-y", "-q", "remove", "left")
	m.Write("/etc/left.conf", "by hand\n")
	found := m.Print()
	m.Declare(`apt "db" {}
apt "daemon" {}
apt "purged" {
  purge = true
}
apt "left" {
  purge = true
}`)
	m.Apply()
	m.Sh("echo row >>/var/lib/db/data; echo row >>/var/lib/purged/data")
	harness.SaysAll(t, m.Plan("--destroy"), "Data that stays /var/lib/db (9 bytes) purge = true moves it to the backups",
		"its data goes to the backups: /var/lib/purged (9 bytes)")
	m.Destroy()
	if got := m.Installed("db"); got != "deinstall ok config-files 1.0" || !m.Exists("/var/lib/db/data") {
		t.Errorf("db is %q", got)
	}
	m.Has("daemon-", "purged-")
	m.Must("dpkg", "--purge", "db")
	m.SameButTimes("but for what stayed, and with what was found as configuration only", found)
}

// A package that cannot be configured is the leaf's failure, and leaves nothing.
func testAptFailingScript(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "lib"}, machine.Package{Name: "bad", Depends: "lib", Postinst: "echo it is no good >&2; exit 3\n", Files: map[string]string{"/etc/bad.conf": "x\n"}, Conffiles: []string{"/etc/bad.conf"}},
		machine.Package{Name: "good"})
	found := m.Print()
	m.Declare(`scroll "one" {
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
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	harness.Says(t, a.Stdout+a.Stderr, "it is no good")
	m.Has("good=1.0", "bad-", "lib-")
	if m.Exists("/etc/two") {
		t.Error("the leaf was not taken back")
	}
	m.Destroy()
	m.Same("after destroy", found)

	// What somebody left half done is found before anything starts.
	m.Run("apt-get", "-y", "-q", "install", "bad")
	refused(m, `apt "good" {}`, "has left packages half done: bad (install ok half-configured)", "dpkg --configure -a")
}
