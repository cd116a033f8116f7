package packages

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const backportsSource = "deb [trusted=yes] file:/srv/repo/backports ./"

// bootWithBackports boots a host that could add an archive of backports. Its toy needs its toy-lib.
func bootWithBackports(t *testing.T) *machine.Machine {
	t.Helper()
	m := machine.Boot(t)
	m.Repo(
		machine.Package{Name: "toy", Depends: "toy-lib"}, machine.Package{Name: "toy-lib"},
		machine.Package{Name: "toy", Version: "0.5", Depends: "toy-lib (= 0.5)"}, machine.Package{Name: "toy-lib", Version: "0.5"},
		machine.Package{Name: "plain", Depends: "plain-lib"}, machine.Package{Name: "plain-lib"},
	)
	m.SignedRepo("/srv/repo/backports",
		machine.Package{Name: "toy", Version: "2.0", Depends: "toy-lib (>= 2)"}, machine.Package{Name: "toy-lib", Version: "2.0"},
		machine.Package{Name: "plain-lib", Version: "2.0"})
	m.Sh(`cd /srv/repo/backports; rm InRelease; cat >Release <<END
Suite: stable-backports
Codename: toy-backports
NotAutomatic: yes
ButAutomaticUpgrades: yes
Date: Sat, 01 Jan 2022 00:00:00 UTC
SHA256:
 $(sha256sum <Packages | cut -d' ' -f1) $(wc -c <Packages) Packages
END`)
	return m
}

func TestReleaseTakesAPackageAndItsDependenciesFromBackports(t *testing.T) {
	t.Parallel()
	m := bootWithBackports(t)
	has := func(name, version string) {
		t.Helper()
		harness.Says(t, m.Installed(name), "ok installed "+version)
	}
	const (
		source   = `file "/etc/apt/sources.list.d/backports.list" { content = "` + backportsSource + `\n" }` + "\n"
		backport = `apt "toy" { release = "toy-backports" }` + "\n"
	)
	found := m.Print()
	m.Declare(source + backport + `apt "plain" {}`)
	m.Apply()
	has("toy", "2.0")
	has("toy-lib", "2.0")
	has("plain-lib", "1.0")
	harness.Says(t, m.Plan(), "No changes")

	m.Declare(source)
	m.Apply()
	for arguments, advice := range map[string]string{
		`version = "2.*"`:          `apt "toy" { release = "toy-backports" }`,
		`version = "0.5"`:          `apt "toy-lib" { version = "0.5" }`,
		`release = "toy-backport"`: `has the release "toy-backport"; there is toy-backports. Correct the name`,
		`release = "-o"`:           "Not a release",
	} {
		m.Declare(source + `apt "toy" { ` + arguments + ` }`)
		harness.Says(t, m.ApplyFails(1), advice)
	}

	m.Declare(source + `apt "toy" {}`)
	m.Apply()
	has("toy", "1.0")
	m.Declare(source + backport)
	harness.Says(t, m.Apply().Stdout, "1.0 → 2.0, preferring toy-backports")
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	has("toy", "1.0")
	m.Destroy()
	m.Same("after destroy", found)
}
