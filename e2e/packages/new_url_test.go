package packages

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAPackagesNewURLWithTheOldChecksumFailsItsLeaf(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	files, sums := map[string]string{}, map[string]string{}
	for _, version := range []string{"1", "2"} {
		p := release("tool", version)
		m.Check(p.Build(m.Inside("/srv")))
		files["/"+version+".deb"] = m.Read("/srv/" + p.File())
		sums[version] = fmt.Sprintf("%x", sha256.Sum256([]byte(files["/"+version+".deb"])))
	}
	server := m.LoopbackServer(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, files[r.URL.Path]) })
	server.StartTLS()
	m.Write("/etc/ssl/certs/test.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	declare := func(version, sum string) {
		m.Declare(fmt.Sprintf(`
scroll "tool" {
  apt "tool" {
    source = "%s/%s.deb"
    sha256 = %q
  }
}
scroll "other" {
  file "/etc/motd" { content = %[2]q }
}
`, server.URL, version, sum))
	}

	declare("1", sums["1"])
	m.Apply()
	declare("2", sums["1"])
	harness.SaysAll(t, m.ApplyFails(3), sums["1"], sums["2"])
	m.Has("tool=1")
	m.Holds("/etc/motd", "2")
	declare("2", sums["2"])
	m.Apply()
	m.Has("tool=2")
}
