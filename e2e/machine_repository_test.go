package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"golem/e2e/steady"
)

// SignedRepo makes an archive with some packages in a directory of the machine, signed by a new key. It returns the key's
// text and its fingerprint.
func (m *Machine) SignedRepo(dir string, packages ...Package) (key, fingerprint string) {
	m.T.Helper()
	return m.SignedRepoAs(nil, dir, packages...)
}

// SignedRepoAs is SignedRepo with settings for the key.
func (m *Machine) SignedRepoAs(config *packet.Config, dir string, packages ...Package) (key, fingerprint string) {
	m.T.Helper()
	m.Must("mkdir", "-p", dir)
	at := m.Inside(dir)
	for _, p := range packages {
		m.Check(p.Build(at))
	}
	index, err := archiveIndex(at)
	m.Check(err)
	m.Write(dir+"/Packages", index)
	owner, err := openpgp.NewEntity("Archive", "", "archive@localhost", config)
	m.Check(err)
	var release, public bytes.Buffer
	w, err := clearsign.Encode(&release, owner.PrivateKey, config)
	m.Check(err)
	_, err = fmt.Fprintf(w, "Origin: tests\nDate: %s\nSHA256:\n %x %d Packages\n", "Sat, 01 Jan 2022 00:00:00 UTC", sha256.Sum256([]byte(index)), len(index))
	m.Check(err)
	m.Check(w.Close())
	m.Check(os.WriteFile(filepath.Join(at, "InRelease"), release.Bytes(), 0o644))
	w, err = armor.Encode(&public, openpgp.PublicKeyType, nil)
	m.Check(err)
	m.Check(owner.Serialize(w))
	m.Check(w.Close())
	return public.String() + "\n", fmt.Sprintf("%X", owner.PrimaryKey.Fingerprint)
}

// TestAnArchiveAndItsPackagesComeInOneRun plans and applies a repository with packages from it, and takes all back.
func TestAnArchiveAndItsPackagesComeInOneRun(t *testing.T) {
	t.Parallel()
	m := Boot(t)
	key, fingerprint := m.SignedRepo("/srv/repo/signed", Package{Name: "far", Depends: "farther"}, Package{Name: "farther"})
	m.Write(Site+"/far.asc", key)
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
	Says(t, plan, "+ repository:far create file:/srv/repo/signed ./, signed by "+fingerprint)
	Says(t, plan, "+ apt:far install version 1.0")
	m.Same("after the plan", found)
	m.Apply()
	Says(t, m.Installed("farther"), "install ok installed 1.0")
	Says(t, m.Plan(), "No changes.")
	m.Must("apt-get", "update", "-q")
	m.Destroy()
	m.Same("after destroy", found)
	if now := m.Must("ls", "/var/lib/apt/lists"); now != lists {
		t.Errorf("apt's lists are\n%s\nand were\n%s", now, lists)
	}

	tryLateArchive(t, m)

	m.Declare(strings.Replace(scroll, fingerprint, strings.Repeat("0", 40), 1))
	Says(t, m.Golem(1, "apply", "--auto-approve", Site).Stderr, "Key has another fingerprint")
	other, _ := m.SignedRepo("/srv/repo/other", Package{Name: "far"})
	m.Write(Site+"/far.asc", other)
	m.Declare(strings.Replace(scroll, "  fingerprint = "+fmt.Sprintf("%q", fingerprint)+"\n", "", 1))
	Says(t, m.Golem(1, "plan", Site).Stderr, "Archive cannot be read")
	m.Same("after what was refused", found)

	tryPackageFile(t, m)

	m.Write(Site+"/far.asc", key)
	if steady.Soaking { // each walk applies and destroys many times
		s := NewSaboteur(m, "apt-get")
		s.Walk("apply", scroll)
		s.Walk("destroy", scroll)
		own := "apt \"own\" { source = \"own_1.0_all.deb\" }\n"
		s.Walk("apply", own)
		s.Walk("destroy", own)
	}
}

// tryLateArchive has an earlier glyph of the run make the path at which the archive is.
func tryLateArchive(t *testing.T, m *Machine) {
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
	Says(t, m.Plan(), "+ apt:far install version known during the run, after repository:late; what it depends on comes with it")
	m.Apply()
	Says(t, m.Installed("farther"), "install ok installed 1.0")
	m.Settled()
	m.Destroy()
	m.Same("after the destroy of an archive that the run made readable", found)
}

// tryPackageFile installs a package that lies beside the scroll, and then a newer one.
func tryPackageFile(t *testing.T, m *Machine) {
	m.Repo(Package{Name: "leaned-on"})
	found := m.Print()
	for _, p := range []Package{{Name: "own", Depends: "leaned-on", Files: map[string]string{"/usr/share/own": "one"}}, {Name: "own", Version: "2.0", Files: map[string]string{"/usr/share/own": "two"}}} {
		m.Check(p.Build(m.Inside(Site)))
	}
	m.Write(Site+"/text.deb", "no package")
	m.Declare("apt \"own\" { source = \"own_1.0_all.deb\" }\n")
	Says(t, m.Plan(), "+ apt:own install version 1.0, from own_1.0_all.deb; also installs leaned-on 1.0")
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
		Says(t, m.Golem(1, "apply", "--auto-approve", Site).Stderr, want)
	}
	m.Same("after what was refused", found)
}
