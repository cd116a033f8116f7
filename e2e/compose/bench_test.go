package compose

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkCompose compares golem with `compose up -d`, in turns, on two equal projects of ten services.
func BenchmarkCompose(b *testing.B) {
	h := dockerHost{machine.BootRegistry(b)}
	took := map[string][]time.Duration{}
	measure := func(name string, run func()) {
		start := time.Now()
		run()
		took[name] = append(took[name], time.Since(start))
	}
	byHand := func() { h.Must("env", "--chdir=/opt/twin", "docker-compose", "up", "-d") }
	const rounds = 7
	for round := range rounds + 1 {
		for _, run := range [][2]string{{"change-unwatched", machine.NoWatch}, {"change-golem", ""}} {
			text := fmt.Sprintf("services:\n  web: { image: APP, environment: [WORD=%s-%d] }\n", run[0], round)
			for i := range 9 {
				text += fmt.Sprintf("  s%d: { image: APP }\n", i)
			}
			h.Declare(run[1] + shop())
			h.writeProject(text)
			measure(run[0], func() { h.Apply() })
		}
		h.Write("/opt/twin/compose.yaml", h.Read(sourceDir+"/compose.yaml"))
		measure("change-hand", byHand)
		measure("nothing-golem", func() { h.Plan("--no-cache", "--detailed-exitcode") })
		measure("nothing-hand", byHand)
	}
	for name, times := range took {
		sorted := slices.Sorted(slices.Values(times[1:])) // the first round starts the projects
		b.ReportMetric(float64(sorted[rounds/2].Milliseconds()), name+"-ms")
	}
}
