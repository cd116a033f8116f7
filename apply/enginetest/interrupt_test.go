package enginetest

import (
	"context"
	"errors"
	"testing"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// TestARunInterruptedDuringAnyQueryStillCommitsARevision interrupts a destroy at each of its commands: those
// that only look end at once, with the interrupt. Whatever was done by then is a revision,
// and the next run has nothing to recover; the looks of the last wave too.
func TestARunInterruptedDuringAnyQueryStillCommitsARevision(t *testing.T) {
	interrupted := 0
	for n := 1; ; n++ {
		h := applytest.NewPkgHost(t)
		h.Machine.Archive = []*fake.Package{
			{Name: "p0", Version: "1.0", Arch: "all"}, {Name: "p1", Version: "1.0", Arch: "all", Depends: "p0"},
		}
		if err := h.Machine.Save(); err != nil {
			t.Fatal(err)
		}
		scroll := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "p1"})))
		if report, err := h.Apply(scroll, "web"); err != nil || report.Partial() {
			t.Fatal(err, report)
		}
		ctx, cancel := context.WithCancel(context.Background())
		calls, arrange := 0, h.Arrange
		h.Arrange = func(host *theHost.Host) {
			arrange(host)
			answer := host.Exec
			host.Exec = func(_ context.Context, c theHost.Command) (theHost.Output, error) {
				if calls++; calls == n {
					cancel()
				}
				if ctx.Err() != nil && !c.Changes {
					return theHost.Output{}, ctx.Err()
				}
				return answer(ctx, c)
			}
		}
		_, err := h.ApplyAs(ctx, apply.Options{Lineage: "web", Destroy: true}, nil)
		cancel()
		if errors.As(err, new(*apply.TouchedError)) || err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("interrupted at command %d: %v", n, err)
		}
		if snap := h.Snapshot(t); snap.Dead != nil {
			t.Errorf("interrupted at command %d, the next run has to recover", n)
		}
		h.Remove()
		if calls < n {
			break
		}
		interrupted++
	}
	if interrupted < 3 {
		t.Errorf("only %d commands were interrupted", interrupted)
	}
}
