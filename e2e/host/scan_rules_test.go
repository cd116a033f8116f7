package host

import (
	"slices"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheScannedScrollKeepsTheDataThatProgramsWriteLater(t *testing.T) {
	t.Parallel()
	m := scanHost(t)
	m.Write("/etc/systemd/system/app.service", "[Service]\nExecStart=/opt/app/run /root/notes.txt\n")
	data := []string{"/opt/app/orders.json", "/opt/app/counter", "/opt/app/tls/cert.pem", "/root/notes.txt"}
	code := []string{"/opt/app/run", "/opt/app/main.py", "/opt/app/config.json", "/opt/app/.env", "/opt/app/index.html"}
	writeAll := func(text string) {
		for _, p := range slices.Concat(data, code) {
			m.Write(p, text)
		}
		m.Sh("chmod 0755 /opt/app/run")
	}
	writeAll("scanned\n")
	_, scroll := scanInto(m)
	harness.Says(t, scroll, "it may be data")
	m.Apply()
	writeAll("later\n")
	m.Apply()
	for _, p := range code {
		m.Holds(p, "scanned\n")
	}
	m.Golem(0, "destroy", "--auto-approve", machine.Site)
	for _, p := range data {
		m.Holds(p, "later\n")
	}
}
