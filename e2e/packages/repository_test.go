package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestAnArchiveAndItsPackagesComeInOneRun plans and applies a repository with packages from it, and takes all back.
func TestAnArchiveAndItsPackagesComeInOneRun(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	key, fingerprint := m.SignedRepo("/srv/repo/signed", machine.Package{Name: "far", Depends: "farther"}, machine.Package{Name: "farther"})
	m.Write(machine.Site+"/far.asc", key)
	lists := m.Must("ls", "/var/lib/apt/lists")
	found := m.Print()
	scroll := fmt.Sprintf(`
repository "far" {
  url         = "file:/srv/repo/signed"
  suites      = ["./"]
  key         = file("far.asc")
  fingerprint = %q
}
apt "far" {}
`, fingerprint)
	m.Declare(scroll)
	plan := m.Plan()
	harness.Says(t, plan, "+ repository:far create file:/srv/repo/signed ./, signed by "+fingerprint)
	harness.Says(t, plan, "+ apt:far install version 1.0")
	m.Same("after the plan", found)
	m.Apply()
	harness.Says(t, m.Installed("farther"), "install ok installed 1.0")
	harness.Says(t, m.Plan(), "No changes.")
	m.Must("apt-get", "update", "-q")
	m.Destroy()
	m.Same("after destroy", found)
	if now := m.Must("ls", "/var/lib/apt/lists"); now != lists {
		t.Errorf("apt's lists are\n%s\nand were\n%s", now, lists)
	}

	tryLateArchive(t, m)

	m.Declare(strings.Replace(scroll, fingerprint, strings.Repeat("0", 40), 1))
	harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, "Key has another fingerprint")
	other, _ := m.SignedRepo("/srv/repo/other", machine.Package{Name: "far"})
	m.Write(machine.Site+"/far.asc", other)
	m.Declare(strings.Replace(scroll, "  fingerprint = "+fmt.Sprintf("%q", fingerprint)+"\n", "", 1))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Archive cannot be read")
	m.Same("after what was refused", found)

	tryPackageFile(t, m)

	m.Write(machine.Site+"/far.asc", key)
	if steady.Soak.Runs() { // each walk applies and destroys many times
		s := machine.NewSaboteur(m, "apt-get")
		s.Walk("apply", scroll)
		s.Walk("destroy", scroll)
		own := "apt \"own\" { source = \"own_1.0_all.deb\" }\n"
		s.Walk("apply", own)
		s.Walk("destroy", own)
	}
}

// tryLateArchive has an earlier glyph of the run make the path at which the archive is.
func tryLateArchive(t *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(`
link "/srv/late" { target = "/srv/repo/signed" }
repository "late" {
  url    = "file:/srv/late"
  suites = ["./"]
  key    = file("far.asc")
}
apt "far" {}
`)
	harness.Says(t, m.Plan(), "+ apt:far install version known during the run, after repository:late; what it depends on comes with it")
	m.Apply()
	harness.Says(t, m.Installed("farther"), "install ok installed 1.0")
	m.Settled()
	m.Destroy()
	m.Same("after the destroy of an archive that the run made readable", found)
}

// tryPackageFile installs a package that lies beside the scroll, and then a newer one.
func tryPackageFile(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "leaned-on"})
	found := m.Print()
	for _, p := range []machine.Package{{Name: "own", Depends: "leaned-on", Files: map[string]string{"/usr/share/own": "one"}}, {Name: "own", Version: "2.0", Files: map[string]string{"/usr/share/own": "two"}}} {
		m.Check(p.Build(m.Inside(machine.Site)))
	}
	m.Write(machine.Site+"/text.deb", "no package")
	m.Declare("apt \"own\" { source = \"own_1.0_all.deb\" }\n")
	harness.Says(t, m.Plan("--verbose"), "+ apt:own install version 1.0, from own_1.0_all.deb; also installs leaned-on 1.0")
	m.Apply()
	m.Settled()
	m.Declare("apt \"own\" { source = \"own_2.0_all.deb\" }\n")
	m.Apply()
	if text := m.Read("/usr/share/own"); text != "two" {
		t.Errorf("the new file brought %q", text)
	}
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	if text := m.Read("/usr/share/own"); text != "one" {
		t.Errorf("rolled back, it has %q", text)
	}
	m.Destroy()
	m.Same("after the destroy of a package file", found)
	for scroll, want := range map[string]string{
		`apt "other" { source = "own_1.0_all.deb" }`: "own_1.0_all.deb has the package own, not other",
		`apt "own" { source = "text.deb" }`:          "Not a package file",
	} {
		m.Declare("file \"/etc/before\" { content = \"x\" }\n" + scroll + "\n")
		harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, want)
	}
	m.Same("after what was refused", found)
}
