package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// unmadeLeaf is a leaf of packages that are not there, and a check at its end.
func unmadeLeaf(check string, packages ...string) string {
	return fmt.Sprintf("scroll \"a\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  %s\n  check \"command\" {\n    run = [%q]\n  }\n}\n",
		strings.Join(packages, "\n  "), check)
}

// The ways in which an applied run is taken back whole.
var unmadeBy = map[string]func(m *machine, packages []string){
	"a check that fails": func(m *machine, packages []string) {
		m.declare(unmadeLeaf("false", packages...))
		says(m.t, m.golem(3, "apply", "--auto-approve", site).stdout, "it failed; its changes were undone")
	},
	"recovery": func(m *machine, packages []string) {
		m.declare(unmadeLeaf("/root/waits", packages...))
		m.write("/root/waits", "#!/bin/sh\ntouch /dev/shm/checks\nexec sleep 60\n")
		m.must("chmod", "755", "/root/waits")
		run := m.start("golem", "apply", "--auto-approve", site)
		m.until("the check runs", func() bool { return m.exists("/dev/shm/checks") })
		m.signal(run, 9)
		_ = run.Wait()
		m.sh("pkill -KILL -f 'sleep 6[0]' || true; rm /root/waits /dev/shm/checks")
		m.golem(0, "recover")
	},
	"nobody who confirms": func(m *machine, packages []string) {
		m.declare(unmadeLeaf("true", packages...))
		m.apply("--confirm-within", "1h")
		m.golem(0, "recover", "--unconfirmed")
	},
}

// unmade takes a run back in so many ways, and wants the host as it was after each.
func (m *machine) unmade(ways int, packages ...string) {
	m.t.Helper()
	found := m.print()
	all := slices.Sorted(maps.Keys(unmadeBy))
	for _, i := range drawn(m.t, len(all), ways) {
		unmadeBy[all[i]](m, packages)
		m.same(all[i], found)
		if m.t.Failed() {
			return
		}
	}
}

// A package that was not there, and whose removal script does more than debhelper's lines,
// is gone without a trace when the run that brought it is taken back. The same scroll settles after that.
func testAPackageOfARunThatIsTakenBackIsAsIfItNeverWas(t *testing.T, m *machine) {
	m.repo(tiny{Name: "lib", Files: map[string]string{"/etc/lib.d/conf": "shipped\n"}, Conffiles: []string{"/etc/lib.d/conf"}, Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/lib-data; fi\n"},
		tiny{
			Name: "app", Depends: "lib", Files: map[string]string{"/etc/app.conf": "shipped\n"}, Conffiles: []string{"/etc/app.conf"},
			Postinst: "mkdir -p /var/lib/app-data\ndate >/var/lib/app-data/now\n", Postrm: "dir=/var/lib/app-data\nif [ \"$1\" = purge ]; then\n\trm -rf \"$dir\"\nfi\n",
		})
	found := m.print()
	m.unmade(len(unmadeBy), `apt "app" {}`)
	m.declare(unmadeLeaf("true", `apt "app" {}`))
	m.apply("--confirm-within", "1h")
	m.golem(0, "confirm")
	m.settled()
	m.destroy()
	m.same("applied and destroyed", found)

	// Several in one transaction. cron's scripts make a group, and its service files in /run; nginx's make a first page.
	several := []string{`apt "app" {}`, `apt "cron" {}`}
	if steady.Soaking {
		several = append(several, `apt "nginx-light" {}`)
	}
	m.unmade(1, several...)
}

// A package whose purge is not wanted is removed, and its configuration is left whole, so that it can come again. What the
// purge of another one deletes, and was there before, is put back.
func testAPackageThatIsNotPurgedKeepsItsConfiguration(t *testing.T, m *machine) {
	var both []tiny
	for _, name := range []string{"app", "wanted"} {
		both = append(both, tiny{
			Name: name, Files: map[string]string{"/etc/" + name + ".d/conf": "shipped\n"}, Conffiles: []string{"/etc/" + name + ".d/conf"},
			Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/" + name + "-data; fi\n",
		})
	}
	m.repo(both...)
	m.write("/var/lib/app-data/old", "of somebody's\n")
	glyphs := []string{`apt "app" {}`, "apt \"wanted\" {\n  purge = false\n}"}
	m.declare(unmadeLeaf("false", glyphs...))
	m.golem(3, "apply", "--auto-approve", site)
	m.has("app-")
	if got := m.installed("wanted"); got != "deinstall ok config-files 1.0" || m.read("/etc/wanted.d/conf") != "shipped\n" {
		t.Errorf("wanted is %q, or its configuration is gone", got)
	}
	if m.read("/var/lib/app-data/old") != "of somebody's\n" {
		t.Error("what the purge would take is gone")
	}
	m.declare(unmadeLeaf("true", glyphs...))
	m.apply()
	m.settled()
	m.destroy()
	m.must("dpkg", "--purge", "app", "wanted")
}

// What somebody put beside a package's configuration, while a run waited to be confirmed,
// goes with that when the run is taken back, and is kept.
func testAStrangersFileThatGoesWithAPackageIsKept(t *testing.T, m *machine) {
	m.repo(tiny{
		Name: "app", Files: map[string]string{"/etc/app.d/conf": "shipped\n"}, Conffiles: []string{"/etc/app.d/conf"},
		Postrm: "if [ \"$1\" = purge ]; then rm -rf /etc/app.d; fi\n",
	})
	found := m.print()
	m.declare(`apt "app" {}`)
	m.apply("--confirm-within", "1h")
	m.write("/etc/app.d/sub/mine", "of somebody's\n")
	m.golem(0, "recover", "--unconfirmed")
	m.same("taken back", found)
	if list := m.golem(0, "kept", "list").stdout; !strings.Contains(list, "/etc/app.d/sub/mine") || strings.Contains(list, "/etc/app.d/conf") {
		t.Errorf("kept is\n%s", list)
	}
}

// A version that brings more configuration, and is taken back, can come again with it.
func testConfigurationThatOnlyTheNewVersionHasComesAgain(t *testing.T, m *machine) {
	m.repo(tiny{Name: "app", Version: "1.0", Files: map[string]string{"/etc/app.conf": "1\n"}, Conffiles: []string{"/etc/app.conf"}},
		tiny{
			Name: "app", Version: "2.0", Files: map[string]string{"/etc/app.conf": "2\n", "/etc/app.more": "more\n"},
			Conffiles: []string{"/etc/app.conf", "/etc/app.more"},
		})
	m.must("apt-get", "install", "-qy", "app=1.0")
	before := timeless(m.print())
	glyph := "apt \"app\" {\n  version = \"2.0\"\n}"
	m.declare(unmadeLeaf("false", glyph))
	m.golem(3, "apply", "--auto-approve", site)
	if diff := difference(before, timeless(m.print())); diff != "" {
		t.Errorf("the host is not as it was:\n%s", diff)
	}
	m.declare(unmadeLeaf("true", glyph))
	m.apply()
	if !m.exists("/etc/app.more") || m.read("/etc/app.conf") != "2\n" {
		t.Error("the new version has not all of its configuration")
	}
}
