package machine

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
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
