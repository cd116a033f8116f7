package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/steady"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// signedRepo makes an archive with some packages in a directory of the machine, signed by a new key. It returns the key's
// text and its fingerprint.
func (m *machine) signedRepo(dir string, packages ...tiny) (key, fingerprint string) {
	m.t.Helper()
	return m.signedRepoAs(nil, dir, packages...)
}

// signedRepoAs is signedRepo with settings for the key.
func (m *machine) signedRepoAs(config *packet.Config, dir string, packages ...tiny) (key, fingerprint string) {
	m.t.Helper()
	m.must("mkdir", "-p", dir)
	at := m.inside(dir)
	for _, p := range packages {
		m.check(p.build(at))
	}
	index, err := archiveIndex(at)
	m.check(err)
	m.write(dir+"/Packages", index)
	owner, err := openpgp.NewEntity("Archive", "", "archive@localhost", config)
	m.check(err)
	var release, public bytes.Buffer
	w, err := clearsign.Encode(&release, owner.PrivateKey, config)
	m.check(err)
	_, err = fmt.Fprintf(w, "Origin: tests\nDate: %s\nSHA256:\n %x %d Packages\n", "Sat, 01 Jan 2022 00:00:00 UTC", sha256.Sum256([]byte(index)), len(index))
	m.check(err)
	m.check(w.Close())
	m.check(os.WriteFile(filepath.Join(at, "InRelease"), release.Bytes(), 0o644))
	w, err = armor.Encode(&public, openpgp.PublicKeyType, nil)
	m.check(err)
	m.check(owner.Serialize(w))
	m.check(w.Close())
	return public.String() + "\n", fmt.Sprintf("%X", owner.PrimaryKey.Fingerprint)
}

// TestAnArchiveAndItsPackagesComeInOneRun plans and applies a repository with packages from it, and takes all back.
func TestAnArchiveAndItsPackagesComeInOneRun(t *testing.T) {
	t.Parallel()
	m := boot(t)
	key, fingerprint := m.signedRepo("/srv/repo/signed", tiny{Name: "far", Depends: "farther"}, tiny{Name: "farther"})
	m.write(site+"/far.asc", key)
	lists := m.must("ls", "/var/lib/apt/lists")
	found := m.print()
	scroll := fmt.Sprintf(`
repository "far" {
  url         = "file:/srv/repo/signed"
  suites      = ["./"]
  key         = file("far.asc")
  fingerprint = %q
}
apt "far" {}
`, fingerprint)
	m.declare(scroll)
	plan := m.plan()
	says(t, plan, "+ repository:far create file:/srv/repo/signed ./, signed by "+fingerprint)
	says(t, plan, "+ apt:far install version 1.0")
	m.same("after the plan", found)
	m.apply()
	says(t, m.installed("farther"), "install ok installed 1.0")
	says(t, m.plan(), "No changes.")
	m.must("apt-get", "update", "-q")
	m.destroy()
	m.same("after destroy", found)
	if now := m.must("ls", "/var/lib/apt/lists"); now != lists {
		t.Errorf("apt's lists are\n%s\nand were\n%s", now, lists)
	}

	tryLateArchive(t, m)

	m.declare(strings.Replace(scroll, fingerprint, strings.Repeat("0", 40), 1))
	says(t, m.golem(1, "apply", "--auto-approve", site).stderr, "Key has another fingerprint")
	other, _ := m.signedRepo("/srv/repo/other", tiny{Name: "far"})
	m.write(site+"/far.asc", other)
	m.declare(strings.Replace(scroll, "  fingerprint = "+fmt.Sprintf("%q", fingerprint)+"\n", "", 1))
	says(t, m.golem(1, "plan", site).stderr, "Archive cannot be read")
	m.same("after what was refused", found)

	tryPackageFile(t, m)

	m.write(site+"/far.asc", key)
	if steady.Soaking { // each walk applies and destroys many times
		s := newSaboteur(m, "apt-get")
		s.walk("apply", scroll)
		s.walk("destroy", scroll)
		own := "apt \"own\" { source = \"own_1.0_all.deb\" }\n"
		s.walk("apply", own)
		s.walk("destroy", own)
	}
}

// tryLateArchive has an earlier glyph of the run make the path at which the archive is.
func tryLateArchive(t *testing.T, m *machine) {
	found := m.print()
	m.declare(`
link "/srv/late" { target = "/srv/repo/signed" }
repository "late" {
  url    = "file:/srv/late"
  suites = ["./"]
  key    = file("far.asc")
}
apt "far" {}
`)
	says(t, m.plan(), "+ apt:far install version known during the run, after repository:late; what it depends on comes with it")
	m.apply()
	says(t, m.installed("farther"), "install ok installed 1.0")
	m.settled()
	m.destroy()
	m.same("after the destroy of an archive that the run made readable", found)
}

// tryPackageFile installs a package that lies beside the scroll, and then a newer one.
func tryPackageFile(t *testing.T, m *machine) {
	m.repo(tiny{Name: "leaned-on"})
	found := m.print()
	for _, p := range []tiny{{Name: "own", Depends: "leaned-on", Files: map[string]string{"/usr/share/own": "one"}}, {Name: "own", Version: "2.0", Files: map[string]string{"/usr/share/own": "two"}}} {
		m.check(p.build(m.inside(site)))
	}
	m.write(site+"/text.deb", "no package")
	m.declare("apt \"own\" { source = \"own_1.0_all.deb\" }\n")
	says(t, m.plan(), "+ apt:own install version 1.0, from own_1.0_all.deb; also installs leaned-on 1.0")
	m.apply()
	m.settled()
	m.declare("apt \"own\" { source = \"own_2.0_all.deb\" }\n")
	m.apply()
	if text := m.read("/usr/share/own"); text != "two" {
		t.Errorf("the new file brought %q", text)
	}
	m.golem(0, "rollback", "--auto-approve", "--name", "web")
	if text := m.read("/usr/share/own"); text != "one" {
		t.Errorf("rolled back, it has %q", text)
	}
	m.destroy()
	m.same("after the destroy of a package file", found)
	for scroll, want := range map[string]string{
		`apt "other" { source = "own_1.0_all.deb" }`: "own_1.0_all.deb has the package own, not other",
		`apt "own" { source = "text.deb" }`:          "Not a package file",
	} {
		m.declare("file \"/etc/before\" { content = \"x\" }\n" + scroll + "\n")
		says(t, m.golem(1, "apply", "--auto-approve", site).stderr, want)
	}
	m.same("after what was refused", found)
}
