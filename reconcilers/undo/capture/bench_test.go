package capture

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"golem/e2e/steady"
	"golem/reconcilers/host"
)

// BenchmarkCapture times a command over layers with all that puts its files in place. overhead-ms is what comes on top of
// the bare command, and overhead/copy the same as a ratio to a copy of what it changed.
func BenchmarkCapture(b *testing.B) {
	files, large := 5_000, 200
	if steady.Large.Runs() {
		files, large = 50_000, 2_000
	}
	for name, script := range map[string][]op{
		"nothing": nil,
		"files":   {{"many", "/data/new", "", files}},
		"large":   {{"large", "/data/new", "", large}},
	} {
		b.Run(name, func(b *testing.B) {
			x := newBench(b)
			text := string(host.Encode(script))
			var bare, captured, copied time.Duration
			for b.Loop() {
				x.clear(b)
				start := time.Now()
				must(b, exec.Command(x.h.Root+"/play", scriptWord, x.h.Root, text).Run())
				x.sync(b)
				bare += time.Since(start)
				start = time.Now()
				must(b, exec.Command("cp", "-a", x.h.Root+"/data", x.h.Root+"/copy").Run())
				x.sync(b)
				copied += time.Since(start)
				must(b, os.RemoveAll(x.h.Root+"/copy"))
				x.clear(b)

				start = time.Now()
				out := x.capture(b, script, Options{})
				must(b, Keep(x.w, x.store, out.Paths))
				must(b, errors.Join(Put(context.Background(), x.h, x.store, x.keeper(), out.Paths), out.Close()))
				x.sync(b)
				captured += time.Since(start)
			}
			b.ReportMetric(float64((captured-bare).Milliseconds())/float64(b.N), "overhead-ms")
			if script != nil {
				b.ReportMetric(float64(captured-bare)/float64(copied), "overhead/copy")
			}
		})
	}
}

// sync writes out what the host has, so that no run pays for another.
func (b *bench) sync(t testing.TB) {
	f, err := os.Open(b.h.Root)
	must(t, err)
	must(t, errors.Join(f.Sync(), exec.Command("sync", "-f", b.h.Root).Run(), f.Close()))
}
