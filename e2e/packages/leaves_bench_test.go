package packages

import (
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkTenLeaves installs ten packages in ten leaves with golem 1.4.0 and with today's, each on a new host. It
// reports the time, and the runs of apt-get.
func BenchmarkTenLeaves(b *testing.B) {
	took := machine.Timings{}
	for b.Loop() {
		for _, name := range []string{"released", "today"} {
			m := machine.Boot(b)
			if name == "released" {
				m.UseReleased("914d66eb")
			}
			declareTenLeaves(m, "")
			calls := counted(m, "apt-get")
			took.Add(name+"-ms", m.Milliseconds("golem apply --auto-approve "+machine.Site))
			took.Add(name+"-runs", float64(len(calls())))
			m.Has("part0=1.0", "part9=1.0")
			m.Cut()
		}
	}
	took.Report(b)
}
