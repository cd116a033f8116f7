package packages

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// unmadeLeaf is a leaf of packages that are not there, and a check at its end.
func unmadeLeaf(check string, packages ...string) string {
	return fmt.Sprintf("scroll \"a\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  %s\n  check \"command\" {\n    run = [%q]\n  }\n}\n",
		strings.Join(packages, "\n  "), check)
}

// The ways in which an applied run is taken back whole.
var unmadeBy = map[string]func(m *machine.Machine, packages []string){
	"a check that fails": func(m *machine.Machine, packages []string) {
		m.Declare(unmadeLeaf("false", packages...))
		harness.Says(m.T, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, "it failed; its changes were undone")
	},
	"recovery": func(m *machine.Machine, packages []string) {
		m.Declare(unmadeLeaf("/root/waits", packages...))
		m.Write("/root/waits", "#!/bin/sh\ntouch /dev/shm/checks\nexec sleep 60\n")
		m.Must("chmod", "755", "/root/waits")
		run := m.Start("golem", "apply", "--auto-approve", machine.Site)
		m.Until("the check runs", func() bool { return m.Exists("/dev/shm/checks") })
		m.Signal(run, 9)
		_ = run.Wait()
		m.Sh("pkill -KILL -f 'sleep 6[0]' || true; rm /root/waits /dev/shm/checks")
		m.Golem(0, "recover")
	},
	"nobody who confirms": func(m *machine.Machine, packages []string) {
		m.Declare(unmadeLeaf("true", packages...))
		m.Apply("--confirm-within", "1h")
		m.Golem(0, "recover", "--unconfirmed")
	},
}

// unmade takes a run back in so many ways, and wants the host as it was after each.
func unmade(m *machine.Machine, ways int, packages ...string) {
	m.T.Helper()
	found := m.Print()
	all := slices.Sorted(maps.Keys(unmadeBy))
	for _, i := range steady.Some(m.T, len(all), ways) {
		unmadeBy[all[i]](m, packages)
		m.Same(all[i], found)
		if m.T.Failed() {
			return
		}
	}
}

// A package that was not there, and whose removal script does more than debhelper's lines,
// is gone without a trace when the run that brought it is taken back. The same scroll settles after that.
func testAPackageOfARunThatIsTakenBackIsAsIfItNeverWas(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "lib", Files: map[string]string{"/etc/lib.d/conf": "shipped\n"}, Conffiles: []string{"/etc/lib.d/conf"}, Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/lib-data; fi\n"},
		machine.Package{
			Name: "app", Depends: "lib", Files: map[string]string{"/etc/app.conf": "shipped\n"}, Conffiles: []string{"/etc/app.conf"},
			Postinst: "mkdir -p /var/lib/app-data\ndate >/var/lib/app-data/now\n", Postrm: "dir=/var/lib/app-data\nif [ \"$1\" = purge ]; then\n\trm -rf \"$dir\"\nfi\n",
		})
	found := m.Print()
	unmade(m, len(unmadeBy), `apt "app" {}`)
	m.Declare(unmadeLeaf("true", `apt "app" {}`))
	m.Apply("--confirm-within", "1h")
	m.Golem(0, "confirm")
	m.Settled()
	m.Destroy()
	m.Same("applied and destroyed", found)

	// Several in one transaction. cron's scripts make a group, and its service files in /run; nginx's make a first page.
	unmade(m, 1, `apt "app" {}`, `apt "cron" {}`, `apt "nginx-light" {}`)
}

// A package whose purge is not wanted is removed, and its configuration is left whole, so that it can come again. What the
// purge of another one deletes, and was there before, is put back.
func testAPackageThatIsNotPurgedKeepsItsConfiguration(t *testing.T, m *machine.Machine) {
	var both []machine.Package
	for _, name := range []string{"app", "wanted"} {
		both = append(both, machine.Package{
			Name: name, Files: map[string]string{"/etc/" + name + ".d/conf": "shipped\n"}, Conffiles: []string{"/etc/" + name + ".d/conf"},
			Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/" + name + "-data; fi\n",
		})
	}
	m.Repo(both...)
	m.Write("/var/lib/app-data/old", "of somebody's\n")
	glyphs := []string{`apt "app" {}`, "apt \"wanted\" {\n  purge = false\n}"}
	m.Declare(unmadeLeaf("false", glyphs...))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Has("app-")
	if got := m.Installed("wanted"); got != "deinstall ok config-files 1.0" || m.Read("/etc/wanted.d/conf") != "shipped\n" {
		t.Errorf("wanted is %q, or its configuration is gone", got)
	}
	if m.Read("/var/lib/app-data/old") != "of somebody's\n" {
		t.Error("what the purge would take is gone")
	}
	m.Declare(unmadeLeaf("true", glyphs...))
	m.Apply()
	m.Settled()
	m.Destroy()
	m.Must("dpkg", "--purge", "app", "wanted")
}

// What somebody put beside a package's configuration, while a run waited to be confirmed,
// goes with that when the run is taken back, and is kept.
func testAStrangersFileThatGoesWithAPackageIsKept(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name: "app", Files: map[string]string{"/etc/app.d/conf": "shipped\n"}, Conffiles: []string{"/etc/app.d/conf"},
		Postrm: "if [ \"$1\" = purge ]; then rm -rf /etc/app.d; fi\n",
	})
	found := m.Print()
	m.Declare(`apt "app" {}`)
	m.Apply("--confirm-within", "1h")
	m.Write("/etc/app.d/sub/mine", "of somebody's\n")
	m.Golem(0, "recover", "--unconfirmed")
	m.Same("taken back", found)
	if list := m.Golem(0, "kept", "list").Stdout; !strings.Contains(list, "/etc/app.d/sub/mine") || strings.Contains(list, "/etc/app.d/conf") {
		t.Errorf("kept is\n%s", list)
	}
}

// A version that brings more configuration, and is taken back, can come again with it.
func testConfigurationThatOnlyTheNewVersionHasComesAgain(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "app", Version: "1.0", Files: map[string]string{"/etc/app.conf": "1\n"}, Conffiles: []string{"/etc/app.conf"}},
		machine.Package{
			Name: "app", Version: "2.0", Files: map[string]string{"/etc/app.conf": "2\n", "/etc/app.more": "more\n"},
			Conffiles: []string{"/etc/app.conf", "/etc/app.more"},
		})
	m.Must("apt-get", "install", "-qy", "app=1.0")
	before := machine.WithoutTimes(m.Print())
	glyph := "apt \"app\" {\n  version = \"2.0\"\n}"
	m.Declare(unmadeLeaf("false", glyph))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	if diff := harness.Difference(before, machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("the host is not as it was:\n%s", diff)
	}
	m.Declare(unmadeLeaf("true", glyph))
	m.Apply()
	if !m.Exists("/etc/app.more") || m.Read("/etc/app.conf") != "2\n" {
		t.Error("the new version has not all of its configuration")
	}
}
