package modules

import (
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// printsPeak runs golem, and prints the last VmHWM of its process in KiB. rusage would count apt and restic, too.
const printsPeak = `golem "$@" >/run/said 2>&1 & pid=$!
while [ -e /proc/$pid/exe ]; do
  while read -r name size unit; do [ "$name" != VmHWM: ] || peak=$size; done </proc/$pid/status || true
  sleep 0.01
done 2>/dev/null
code=0; wait $pid || code=$?
[ $code = 0 ] || [ "$1 $code" = "status 3" ] || { cat /run/said >&2; exit 1; } # no backup covers the repository of the code
echo $peak`

// BenchmarkMemoryOfModules measures the peak memory of each command in the life of the server of eight modules.
func BenchmarkMemoryOfModules(b *testing.B) {
	m := machine.BootWhole(b)
	removePostgreSQL(m)
	m.Declare(addServer(m))
	measure := func(name string, args ...string) {
		kibibytes, err := strconv.ParseFloat(strings.TrimSpace(m.Must(append([]string{"sh", "-ec", printsPeak, "sh"}, args...)...)), 64)
		m.Check(err)
		b.ReportMetric(kibibytes/1024, "MiB/"+name)
	}
	measure("apply", machine.ApplySite...)
	measure("backup", "restic", "run")
	measure("verify", "restic", "verify")
	measure("plan", "plan", "--no-cache", machine.Site)
	measure("status", "status")
	commit(m, "/srv/repo/shop", map[string]string{"index.html": "b\n"})
	measure("release", machine.ApplySite...)
	measure("rollback", "rollback", "--auto-approve", "--name", "web")
	measure("destroy", machine.DestroySite...)
}
