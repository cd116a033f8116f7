package enginetest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A patienceTest is a leaf that fails some times, on a clock that nobody waits for.
type patienceTest struct {
	h      *applytest.TempHost
	policy scrolls.Policy
	err    error
	fails  int // how often the change of "/etc/b" fails; -1: for ever
	now    time.Time
	slept  []time.Duration
	events []apply.Event
}

func newPatienceTest(t *testing.T, err error, fails int) *patienceTest {
	p := &patienceTest{
		h:   applytest.HostWith(t, map[string]string{"/etc/a": "old a", "/etc/b": "old b"}),
		err: err, fails: fails, policy: scrolls.BuiltinPolicy, now: time.Unix(1_000_000, 0),
	}
	p.policy.Retry.JitterFraction = 0
	return p
}

// run applies two leaves: one whose second file fails, and its sibling.
func (p *patienceTest) run(t *testing.T) *apply.Report {
	t.Helper()
	bad := applytest.LeafOf("bad", applytest.FileGlyph("/etc/a", "new a"), applytest.FileGlyph("/etc/b", "new b"), applytest.FileGlyph("/etc/c", "new c"))
	bad.Policy = p.policy
	good := applytest.LeafOf("good", applytest.FileGlyph("/etc/good", "good"))
	p.h.Arrange = func(h *host.Host) {
		h.Sleep = func(_ context.Context, d time.Duration) error {
			p.slept = append(p.slept, d)
			p.now = p.now.Add(d)
			return nil
		}
	}
	report, err := p.h.ApplyAs(context.Background(), apply.Options{
		Scroll: applytest.ScrollOf(bad, good), Lineage: "run",
		Now:  func() time.Time { return p.now },
		Tell: func(ev apply.Event) { p.events = append(p.events, ev) },
	}, func(op, path string) error {
		if path == "/etc/b" && op == "rename" && p.fails != 0 {
			p.fails--
			return p.err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestAGlyphThatFailsTwiceIsRetriedInPlace(t *testing.T) {
	p := newPatienceTest(t, unix.EBUSY, 2)
	report := p.run(t)
	if report.Outcome != apply.Settled || report.Leaves[0].Attempts != 3 || report.Leaves[1].Attempts != 1 {
		t.Errorf("%s after %d and %d attempts: %v", report.Outcome, report.Leaves[0].Attempts, report.Leaves[1].Attempts, applytest.Failures(report))
	}
	if want := []time.Duration{200 * time.Millisecond, 400 * time.Millisecond}; !slices.Equal(p.slept, want) {
		t.Errorf("it waited %v, want %v", p.slept, want)
	}
	retries := 0
	for _, ev := range p.events {
		if ev.Type == "retrying" {
			retries++
			if ev.Repeats != (retries > 1) {
				t.Errorf("attempt %d repeats the first error: %t", retries, ev.Repeats)
			}
			if ev.Attempt != retries || ev.Key != "file:/etc/b" || !strings.Contains(ev.Message, "trying again in") {
				t.Errorf("event %+v", ev)
			}
		}
	}
	if retries != 2 {
		t.Errorf("%d retries are told, want 2", retries)
	}
	// A retry captures nothing: what was found is what was there before the first try.
	if _, err := p.h.Apply(nil, "run"); err != nil {
		t.Fatal(err)
	}
	if got := p.h.ReadFile(t, "/etc/b"); got != "old b" {
		t.Errorf("after destroy /etc/b is %q", got)
	}
}

func TestALeafFailsAfterMaxAttempts(t *testing.T) {
	p := newPatienceTest(t, unix.EBUSY, -1)
	p.policy.Retry.MaxAttempts = 4
	p.policy.Retry.MaxDelay = 300 * time.Millisecond
	report := p.run(t)
	if report.Outcome != "partial" || report.Leaves[0].Outcome != apply.RolledBack || report.Leaves[0].Attempts != 4 {
		t.Errorf("%s, %s after %d attempts", report.Outcome, report.Leaves[0].Outcome, report.Leaves[0].Attempts)
	}
	if want := []time.Duration{200 * time.Millisecond, 300 * time.Millisecond, 300 * time.Millisecond}; !slices.Equal(p.slept, want) {
		t.Errorf("it waited %v, want %v", p.slept, want)
	}
	if a, b := p.h.ReadFile(t, "/etc/a"), p.h.ReadFile(t, "/etc/b"); a != "old a" || b != "old b" {
		t.Errorf("the leaf is %q and %q", a, b)
	}
	for _, g := range report.Leaves[0].Glyphs {
		want := map[string]state.Outcome{"file:/etc/a": apply.RolledBack, "file:/etc/b": apply.Failed, "file:/etc/c": apply.NotReached}
		if g.Outcome != want[g.Key] || (g.Attempts == 4) != (g.Outcome == apply.Failed) {
			t.Errorf("%s is %s after %d attempts, want %s", g.Key, g.Outcome, g.Attempts, want[g.Key])
		}
	}
	if p.h.ReadFile(t, "/etc/good") != "good" {
		t.Error("its sibling did not settle")
	}
}

func TestMaxElapsedCountsFromTheLeafsFirstFailure(t *testing.T) {
	p := newPatienceTest(t, unix.EBUSY, -1)
	p.policy.Retry.MaxAttempts, p.policy.Retry.MaxElapsed = 100, 2*time.Second
	p.run(t)
	var total time.Duration
	for _, d := range p.slept {
		total += d
	}
	if want := 1400 * time.Millisecond; total != want { // 200 + 400 + 800; 1600 more would be too long
		t.Errorf("it waited %v in all (%v), want %v", total, p.slept, want)
	}
}

func TestAPermanentErrorIsNotRetried(t *testing.T) {
	for _, err := range []error{unix.ENOSPC, unix.EROFS, unix.EACCES} {
		p := newPatienceTest(t, err, -1)
		if report := p.run(t); report.Leaves[0].Attempts != 1 || len(p.slept) > 0 || report.Leaves[0].Outcome != apply.RolledBack {
			t.Errorf("%v: %d attempts, %v slept, %s", err, report.Leaves[0].Attempts, p.slept, report.Leaves[0].Outcome)
		}
	}
}

func TestKeepPreservesFinishedStepsAndFailsEachRunUntilFixed(t *testing.T) {
	p := newPatienceTest(t, unix.EACCES, -1)
	p.policy.OnExhaust = "keep"
	for run := range 2 {
		report := p.run(t)
		if report.Outcome != "partial" || report.Leaves[0].Outcome != apply.Kept || len(report.Leaves[0].Failures) == 0 {
			t.Fatalf("run %d: %s, %s %v", run, report.Outcome, report.Leaves[0].Outcome, applytest.Failures(report))
		}
		if a, b := p.h.ReadFile(t, "/etc/a"), p.h.ReadFile(t, "/etc/b"); a != "new a" || b != "old b" {
			t.Errorf("run %d: kept are %q and %q", run, a, b)
		}
	}
	p.fails = 0
	report := p.run(t)
	if report.Outcome != apply.Settled || report.Plan.Summary().Unchanged != 2 { // /etc/a and the sibling's
		t.Errorf("mended: %s, %+v", report.Outcome, report.Plan.Summary())
	}
	was := map[string]string{"/etc/a": "old a", "/etc/b": "old b"}
	if _, err := p.h.Apply(nil, "run"); err != nil {
		t.Fatal(err)
	}
	for path, want := range was {
		if got := p.h.ReadFile(t, path); got != want {
			t.Errorf("after destroy %s is %q", path, got)
		}
	}
}

func writeFile(path string) error { return os.WriteFile(path, nil, 0o600) }
