package host

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestHostnameIsSetAndGivenBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	names := func() string {
		return strings.TrimSpace(m.Must("hostname")) + " " + strings.TrimSpace(m.Read("/etc/hostname"))
	}
	m.Write("/etc/hostname", "# ours\nfound\n")
	found, was := m.Print(), names()
	m.Declare(`hostname "web1" {}`)
	harness.Says(t, m.Plan(), "~ hostname:host change runs as host1 → web1, boots as found → web1")
	m.Apply()
	if got := names(); got != "web1 web1" {
		t.Errorf("the names are %q", got)
	}
	harness.Says(t, m.Plan(), "No changes.")
	m.Must("hostname", "dhcp-17")
	harness.Says(t, m.Plan(), "! hostname:host repair runs as dhcp-17 → web1")
	m.Declare(`hostname "web2.example.org" {}`)
	m.Apply()
	if got := names(); got != "web2.example.org web2.example.org" {
		t.Errorf("the names are %q", got)
	}
	m.Destroy()
	if got := names(); got != was {
		t.Errorf("the names are %q, and were %q", got, was)
	}
	m.Same("after destroy", found)
}
