package enginetest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A watchedHost notes when each program ran, on a clock that only waits and the check "probe slow" move.
type watchedHost struct {
	*applytest.UnitHost
	clock time.Duration
	ran   map[string][]time.Duration
	said  []string
	// retries counts the events "retrying".
	retries int
	// probeFrom is the time from which a probe passes.
	probeFrom time.Duration
}

func newWatchedHost(t *testing.T) *watchedHost {
	h := &watchedHost{UnitHost: applytest.NewUnitHost(t), ran: map[string][]time.Duration{}}
	pass := func(d time.Duration) { h.clock += d; h.Sleep(d) }
	h.Arrange = func(opened *theHost.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		answer := opened.Exec
		opened.Sleep = func(_ context.Context, d time.Duration) error { pass(d); return nil }
		opened.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			line := strings.Join(c.Argv, " ")
			if _, rest, ok := strings.Cut(line, " start "); ok {
				line = "systemctl start " + rest
			}
			h.ran[line] = append(h.ran[line], h.clock)
			switch {
			case line == "probe slow":
				pass(2 * time.Second)
			case c.Argv[0] != "probe" && c.Argv[0] != "true":
				return answer(ctx, c)
			case h.clock < h.probeFrom:
				return theHost.Output{}, toldToFail("probe")
			}
			return theHost.Output{}, nil
		}
	}
	return h
}

// run applies a leaf that starts two units with a file between them, restarts a third, and has a check. program is the first unit's.
func (h *watchedHost) run(t *testing.T, policy scrolls.Policy, program string, check *scrolls.Glyph, more ...*scrolls.Glyph) *apply.Report {
	t.Helper()
	h.Ctl("start", "web.service")
	unit := func(name, program string) *scrolls.Glyph {
		return applytest.FileGlyph("/etc/systemd/system/"+name+".service", "[Service]\nExecStart="+program+"\n")
	}
	leaf := leafUnder(policy, applytest.LeafOf("site", append([]*scrolls.Glyph{
		unit("one", program), applytest.Service("one", "state", "running"), unit("two", "/fake/run"), applytest.Service("two", "state", "running"),
		applytest.Service("web", "restart_on", []any{"file:/etc/systemd/**"}),
	}, more...)...))
	leaf.Checks = []*scrolls.Glyph{check}
	report, err := h.ApplyAs(t.Context(), apply.Options{
		Scroll: applytest.ScrollOf(leaf), Lineage: "run", Now: func() time.Time { return time.Unix(1_000_000, 0).Add(h.clock) },
		Tell: func(ev apply.Event) {
			h.said = append(h.said, ev.Message)
			if ev.Type == "retrying" {
				h.retries++
			}
		},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestStaysUpWatchesALeafsUnitsTogetherBeforeItsChecks(t *testing.T) {
	for staysUp, want := range map[time.Duration]time.Duration{0: 3 * time.Second, 20 * time.Second: 20 * time.Second, -1: 0} {
		h := newWatchedHost(t)
		r := h.run(t, steadyPolicy(func(p *scrolls.Policy) { p.StaysUp = staysUp }), "/fake/run", applytest.CommandCheck("probe", "slow"))
		if asked := h.ran["probe slow"]; r.Outcome != apply.Settled || !slices.Equal(asked, []time.Duration{want}) {
			t.Errorf("with StaysUp %s, the leaf is %s after probes at %v, want %s", staysUp, r.Outcome, asked, want)
		}
		says := slices.Contains(h.said, "waiting until one.service, two.service and web.service have stayed up for "+want.String())
		if says != (staysUp >= 0) {
			t.Errorf("with StaysUp %s, golem says %q", staysUp, h.said)
		}
	}
}

func TestAUnitThatGoesDownLaterIsRetriedAndFailsItsOwnGlyph(t *testing.T) {
	for name, probeFrom := range map[string]time.Duration{"the check passes": 0, "the check fails, too": time.Hour} {
		h := newWatchedHost(t)
		h.probeFrom = probeFrom
		r := h.run(t, steadyPolicy(func(p *scrolls.Policy) { p.SetsRetry = true }), "/fake/dies", applytest.CommandCheck("probe"))
		failures := applytest.Failures(r)
		if r.Outcome != apply.RolledBack || len(failures) != 1 || failures[0].Key != "service:one.service" || len(h.ran["systemctl start -- one.service"]) != 6 {
			t.Errorf("%s: %s after starts at %v: %+v", name, r.Outcome, h.ran["systemctl start -- one.service"], failures)
		}
		h.Is("two.service", "inactive")
		h.Is("web.service", "active")
	}
}

func TestAServiceGetsTimeToStartBeforeACheckFailsOrACommandUsesIt(t *testing.T) {
	for _, attempts := range []int{1, 2} {
		h := newWatchedHost(t)
		h.probeFrom = 3 * time.Second
		if r := h.run(t, steadyPolicy(func(p *scrolls.Policy) { p.Retry.MaxAttempts = attempts }), "/fake/run", applytest.CommandCheck("probe")); r.Outcome != apply.Settled {
			t.Errorf("with %d attempts, the leaf is %s after probes at %v", attempts, r.Outcome, h.ran["probe"])
		}
	}
	h := newWatchedHost(t)
	h.run(t, steadyPolicy(nil), "/fake/run", applytest.CommandCheck("probe"), applytest.Glyph("command", scrolls.Attrs{"name": "migrate", "run": []any{"true"}, "irreversible": true}))
	if at := h.ran["true"]; len(at) != 1 || at[0] != 3*time.Second {
		t.Errorf("the command ran at %v", at)
	}
}

func TestACheckUsesNoAttemptBeforeTheEndOfTheWatch(t *testing.T) {
	h := newWatchedHost(t)
	h.probeFrom = 3050 * time.Millisecond
	r := h.run(t, steadyPolicy(nil), "/fake/run", applytest.CommandCheck("probe"))
	if r.Outcome != apply.Settled || h.retries != 1 || h.ran["probe"][0] != 3*time.Second {
		t.Errorf("the leaf is %s after %d retries, and probes at %v", r.Outcome, h.retries, h.ran["probe"])
	}
}
