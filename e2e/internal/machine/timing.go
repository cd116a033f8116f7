package machine

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// NoWatch is the policy with which a benchmark repeats a run, to show how much of its time is the watch of services.
const NoWatch = "policy { stays_up = \"0s\" }\n"

// Timings collects a benchmark's figures, by their units.
type Timings map[string][]float64

// Add adds one figure.
func (t Timings) Add(unit string, figure float64) { t[unit] = append(t[unit], figure) }

// Report reports the median of each unit.
func (t Timings) Report(b *testing.B) {
	for unit, all := range t {
		b.ReportMetric(slices.Sorted(slices.Values(all))[len(all)/2], unit)
	}
}

// Milliseconds returns the wall time of lines of bash, without the time that it takes to enter the machine.
func (m *Machine) Milliseconds(lines string) float64 {
	m.T.Helper()
	out := m.Must("bash", "-ec", "export DEBIAN_FRONTEND=noninteractive; began=${EPOCHREALTIME/./}\n{\n"+lines+"\n} >&2\necho $((${EPOCHREALTIME/./} - began))")
	microseconds, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
	m.Check(err)
	return microseconds / 1000
}

// ProcessorTime runs a script, and returns the milliseconds of all its processes and of systemd, which reaps those that it left.
func (m *Machine) ProcessorTime(script string) (ms float64) {
	m.T.Helper()
	const ticks, msPerTick = "cut -d' ' -f14-17 /proc/$$/stat /proc/1/stat\n", 10
	fields := strings.Fields(m.Sh(ticks + "{ " + script + "; } >/dev/null\n" + ticks))
	for i, field := range fields {
		n, err := strconv.ParseFloat(field, 64)
		m.Check(err)
		if i < len(fields)/2 {
			n = -n
		}
		ms += n * msPerTick
	}
	return ms
}

// UseReleased makes the golem of a released commit the machine's golem.
func (m *Machine) UseReleased(commit string) {
	m.T.Helper()
	m.CopyIn(ReleasedGolem(m.T, commit), "/usr/local/lib/released")
	m.Sh("chmod +x /usr/local/lib/released; mount --bind /usr/local/lib/released /usr/local/bin/golem")
}
