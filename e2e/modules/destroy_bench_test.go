package modules

import (
	"os/exec"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkDestroyOfModules destroys the server of eight modules with golem 1.4.0, with today's, and with today's without the
// watch. Each has a host of its own, on which it has installed PostgreSQL.
func BenchmarkDestroyOfModules(b *testing.B) {
	took := machine.Timings{}
	for b.Loop() {
		hosts, applies := map[string]*machine.Machine{}, map[string]*exec.Cmd{}
		for name, policy := range map[string]string{"released": "", "today": "", "unwatched": machine.NoWatch} {
			m := machine.BootWhole(b)
			if name == "released" {
				m.UseReleased("914d66eb")
			}
			removePostgreSQL(m)
			m.Declare(policy + addServer(m))
			hosts[name], applies[name] = m, m.Start("sh", "-ec", applyAndBackUp)
		}
		for name, apply := range applies { // they are not timed, so they overlap
			if err := apply.Wait(); err != nil {
				b.Fatalf("%s: %v\n%s%s", name, err, apply.Stdout, apply.Stderr)
			}
		}
		for name, m := range hosts { // in random order
			began := time.Now()
			took.Add(name+"-cpu-ms", m.ProcessorTime("golem destroy --auto-approve "+machine.Site))
			took.Add(name+"-ms", float64(time.Since(began).Milliseconds()))
			if m.Exists("/usr/sbin/nginx") {
				b.Fatalf("%s has left nginx", name)
			}
			m.Cut()
		}
	}
	took.Report(b)
}
