package rpm

import (
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

const benchApply = " apply --auto-approve " + machine.Site

// BenchmarkDnfInstall installs shop with its three dependencies: by dnf, by golem, and by golem 1.6.0 if git's history has that.
// Each finds the key imported and the metadata cached, and each golem finds no journal.
func BenchmarkDnfInstall(b *testing.B) {
	m := machine.RPMHost(b)
	m.Declare(`dnf "shop" {}`)
	m.Sh("dnf -qy install shop; dnf -qy remove shop")
	golems := []string{"golem"}
	if commit := "0f131158"; machine.OfHistory("cat-file", "-e", commit).Run() == nil {
		m.CopyIn(machine.ReleasedGolem(b, commit), "/usr/local/bin/released")
		m.Must("chmod", "+x", "/usr/local/bin/released")
		golems = append(golems, "released")
	}
	took := machine.Timings{}
	for b.Loop() {
		took.Add("resolve-ms", m.Milliseconds("dnf --assumeno install shop 2>&1 | grep 'Operation aborted'"))
		took.Add("dnf-ms", m.Milliseconds("dnf -y install shop"))
		m.Sh("dnf -qy remove shop")
		for _, golem := range golems {
			took.Add(golem+"-ms", m.Milliseconds(golem+benchApply))
			m.Must("rpm", "-q", "shop")
			took.Add(golem+"-idle-ms", m.Milliseconds(golem+benchApply))
			m.Sh(golem + " destroy --auto-approve " + machine.Site + "; rm -r /var/lib/golem")
		}
	}
	countDnfProcesses(m, took)
	took.Report(b)
}

// countDnfProcesses counts the starts of dnf's interpreter, which golem's driver and dnf's command both use.
func countDnfProcesses(m *machine.Machine, took machine.Timings) {
	m.T.Helper()
	const interpreter, log = "/usr/local/bin/counting-python", "/run/dnf-starts"
	m.Write(interpreter, "#!/bin/sh\necho >>"+log+"\nexec /usr/bin/python3 \"$@\"\n")
	m.Sh("chmod +x " + interpreter + "; sed -i --follow-symlinks '1c#!" + interpreter + "' /usr/bin/dnf")
	for _, unit := range []string{"install-processes", "idle-processes"} {
		m.Write(log, "")
		m.Sh("golem" + benchApply)
		took.Add(unit, float64(strings.Count(m.Read(log), "\n")))
	}
	if took["install-processes"][0] == 0 {
		m.T.Fatal("the count misses the dnf of an installation")
	}
}
