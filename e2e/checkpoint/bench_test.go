package checkpoint

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkCheckpoint compares a checkpoint of 1 GB with cp -a and sync, and with many files outside the checkpoint, in turns.
func BenchmarkCheckpoint(b *testing.B) {
	machine.Need(b)
	tree, err := machine.BaseTree()
	if err != nil {
		b.Fatal(err)
	}
	m := machine.BootSyncing(b, tree)
	m.Sh(`mkdir -p /srv/data/tables /srv/library; cd /srv/library; seq 100000 | xargs touch; cd /srv/data/tables
head -c 900M /dev/urandom | split --bytes=30M - large; head -c 54M /dev/urandom | split --bytes=32K --suffix-length=4 - small; sync`)
	took, release := map[string][]time.Duration{}, 0
	measure := func(name string, run func()) {
		start := time.Now()
		run()
		took[name] = append(took[name], time.Since(start))
	}
	update := func(name string) {
		release++
		m.Declare(fmt.Sprintf("command \"migrate\" {\nrun = [\"true\", \"%d\"]\ncheckpoint = [\"/srv/data\", \"!/srv/data/library\"]\n}\n", release))
		m.Write("/run/peak", "")
		measure(name, func() { m.Sh(watchesMemory) })
		m.Golem(0, "backups", "delete", checkpoints(m)[0].ID)
		m.Must("sync")
	}
	const rounds = 3
	for range rounds {
		update("golem")
		measure("hand", func() { m.Sh("cp -a /srv/data/tables /srv/copy; sync") })
		m.Sh("rm -r /srv/copy; mv /srv/library /srv/data; sync")
		update("beside")
		m.Sh("mv /srv/data/library /srv; sync")
	}
	peak, err := strconv.ParseFloat(strings.Fields(m.Read("/run/peak"))[1], 64)
	m.Check(err)
	for name, times := range took {
		b.ReportMetric(float64(slices.Sorted(slices.Values(times))[rounds/2].Milliseconds()), name+"-ms")
	}
	b.ReportMetric(peak/1024, "peak-MiB")
}

// watchesMemory applies the scroll, and leaves the last value of golem's peak memory in /run/peak.
const watchesMemory = `golem apply --auto-approve ` + machine.Site + ` >/dev/null & pid=$!
while line=$(grep VmHWM /proc/$pid/status 2>/dev/null); do echo "$line" >/run/peak; sleep 0.05; done
wait $pid`
