package sandbox

import (
	"slices"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// BenchmarkTest measures a test of the README's scroll, beside its apply and destroy on a booted host of the same tree.
func BenchmarkTest(b *testing.B) {
	w := workstation{machine.BootWorkstation(b)}
	w.ImportBaseTree()
	scroll := harness.Snippet(b, harness.ReadPage(b, "../../README.md"), "scroll")
	took := map[string][]time.Duration{}
	measure := func(name string, run func()) {
		start := time.Now()
		run()
		took[name] = append(took[name], time.Since(start))
	}
	const rounds = 3
	for range rounds + 1 {
		w.declare(scroll + "\n" + machine.NoWatch)
		measure("unwatched", func() { w.test(0) })
		w.declare(scroll)
		measure("test", func() { b.Log(w.test(0)) })
		measure("host", func() { w.Sh("cd " + machine.WorkDir + "; golem apply --auto-approve; golem destroy --auto-approve") })
	}
	for name, times := range took {
		sorted := slices.Sorted(slices.Values(times[1:])) // the first round fills the caches
		b.ReportMetric(float64(sorted[rounds/2].Milliseconds()), name+"-ms")
	}
}
