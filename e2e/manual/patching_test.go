package manual

import (
	"strconv"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestThePageOnPatchingWorksAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	layOutPackage(m)
	p := openPage(t, "../../docs/patching.md")
	m.Repo(machine.Package{Name: "tool", Version: "1"})
	m.Must("apt-get", "install", "-qy", "tool")
	m.Repo(machine.Package{Name: "tool", Version: "2"})

	harness.SaysAll(t, paste(m, p.snippet("host")), "1 upgraded", "No applied scroll has a check", "1 downgraded")
	m.Has("tool=1")

	m.Repo(machine.Package{Name: "tool", Version: "3"})
	paste(m, p.snippet("timer"))
	m.Is("patch.timer active")
	m.Must("systemctl", "start", "patch.service")
	m.Has("tool=3")

	for i, line := range helpExamples(t, "upgrade") {
		version := strconv.Itoa(4 + i)
		m.Repo(machine.Package{Name: "tool", Version: version})
		paste(m, line)
		m.Has("tool=" + version)
	}
}
