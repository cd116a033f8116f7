package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

const oneWatch = 3 * time.Second

// A clockHost has a clock that only golem's sleeps move.
type clockHost struct {
	*applytest.UnitHost
	clock    time.Duration
	events   []timedEvent
	programs []timedProgram
	// onStep is called before each program, sleep and write, and after each sleep. It may be nil.
	onStep func(op string)
	// probe decides the check "probe NAME". If it is nil, only "probe fails" fails.
	probe func(name string) bool
}

type timedEvent struct {
	apply.Event
	at time.Duration
}

type timedProgram struct {
	line string
	at   time.Duration
}

func newClockHost(t applytest.Cleaner) *clockHost {
	h := &clockHost{UnitHost: applytest.NewUnitHost(t)}
	h.Systemd.State = ""
	h.Arrange = func(opened *theHost.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		answer := opened.Exec
		var mu sync.Mutex // the checks of the host run and pause side by side
		opened.Sleep = func(ctx context.Context, d time.Duration) error {
			mu.Lock()
			defer mu.Unlock()
			h.step("sleep")
			if ctx.Err() == nil {
				h.clock += d
				h.Sleep(d)
				h.step("wake")
			}
			return ctx.Err()
		}
		opened.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			mu.Lock()
			defer mu.Unlock()
			h.step(c.Argv[0])
			h.programs = append(h.programs, timedProgram{strings.Join(c.Argv, " "), h.clock})
			if c.Argv[0] != "probe" {
				return answer(ctx, c)
			}
			if c.Argv[1] == "fails" || (h.probe != nil && !h.probe(c.Argv[1])) {
				return theHost.Output{}, toldToFail("probe")
			}
			return theHost.Output{}, nil
		}
	}
	return h
}

func (h *clockHost) step(op string) {
	if h.onStep != nil {
		h.onStep(op)
	}
}

// options starts the clock and the logs anew, and returns the options of a run that uses them.
func (h *clockHost) options(o apply.Options) apply.Options {
	h.clock, h.events, h.programs = 0, nil, nil
	o.Lineage, o.Now = "run", func() time.Time { return time.Unix(1_000_000, 0).Add(h.clock) }
	o.Run.Command = "apply"
	o.Tell = func(ev apply.Event) {
		if ev.Elapsed == 0 { // a heartbeat comes from another goroutine
			h.events = append(h.events, timedEvent{ev, h.clock})
		}
	}
	return o
}

func (h *clockHost) runAs(ctx context.Context, o apply.Options) (*apply.Report, error) {
	return h.ApplyAs(ctx, h.options(o), func(op, _ string) error {
		if op != "journal checkpoint" { // it follows the run, and a panic there would keep the journal's lock
			h.step(op)
		}
		return nil
	})
}

// run applies leaves. They may fail, but the run must not.
func (h *clockHost) run(leaves ...*scrolls.Leaf) *apply.Report {
	r, err := h.runAs(context.Background(), apply.Options{Scroll: applytest.ScrollOf(leaves...)})
	if err != nil {
		h.T.Fatalf("apply: %v", err)
	}
	return r
}

func (h *clockHost) recover() (r *apply.Recovered) {
	err := h.On(nil, func(o apply.Options) (err error) {
		r, err = apply.Recover(context.Background(), h.options(o))
		return err
	})
	if err != nil {
		h.T.Fatalf("recover: %v", err)
	}
	return r
}

// killedInItsWatch applies leaves, and kills the run at its first sleep.
func (h *clockHost) killedInItsWatch(leaves ...*scrolls.Leaf) {
	h.onStep = func(op string) {
		if op == "sleep" {
			panic(applytest.Death{At: op})
		}
	}
	if !applytest.Dies(func() { h.run(leaves...) }) {
		h.T.Fatalf("the run has no watch")
	}
	h.onStep = nil
}

// when returns the time of a leaf's first event of a type.
func (h *clockHost) when(leaf, event string) time.Duration {
	at := slices.IndexFunc(h.events, func(ev timedEvent) bool { return ev.Leaf == leaf && ev.Type == event })
	if at < 0 {
		h.T.Fatalf("%s has no event %s", leaf, event)
	}
	return h.events[at].at
}

func (h *clockHost) order(event string) (leaves []string) {
	for _, ev := range h.events {
		if ev.Type == event {
			leaves = append(leaves, ev.Leaf)
		}
	}
	return leaves
}

// timesOf returns the times of the programs whose command line has a text.
func (h *clockHost) timesOf(text string) (times []time.Duration) {
	for _, p := range h.programs {
		if strings.Contains(p.line, text) {
			times = append(times, p.at)
		}
	}
	return times
}

func (h *clockHost) took(what string, want time.Duration) {
	if h.clock != want {
		h.T.Fatalf("%s sleeps for %s, want %s", what, h.clock, want)
	}
}

// withoutJitter has the default policy, but exact delays.
func withoutJitter(leaf *scrolls.Leaf) *scrolls.Leaf {
	leaf.Policy.Retry.JitterFraction = 0
	return leaf
}

func processGlyph(name, program, version string) *scrolls.Glyph {
	return applytest.Glyph("process", scrolls.Attrs{"name": name, "command": []any{program, version}})
}

func worker(name, program, version string, more ...*scrolls.Glyph) *scrolls.Leaf {
	return withoutJitter(applytest.LeafOf(name, append(more, processGlyph(name, program, version))...))
}

// restarted is a leaf whose unit is restarted by a trigger.
func restarted(name, program, version string, more ...*scrolls.Glyph) *scrolls.Leaf {
	file := applytest.FileGlyph("/etc/systemd/system/"+name+".service", "[Service]\nExecStart="+program+" "+version+"\n")
	unit := applytest.Service(name, "state", "running", "restart_on", []any{string(file.Key), "file:/etc/" + name + ".d/*"})
	return withoutJitter(applytest.LeafOf(name, append(more, file, unit)...))
}

// workers returns the leaves w0, w1 and so on, of both forms.
func workers(n int, program, version string) (all []*scrolls.Leaf) {
	for i := range n {
		form := []func(name, program, version string, more ...*scrolls.Glyph) *scrolls.Leaf{worker, restarted}[i%2]
		all = append(all, form(fmt.Sprint("w", i), program, version))
	}
	return all
}

func probing(leaf *scrolls.Leaf, name string) *scrolls.Leaf {
	leaf.Checks = []*scrolls.Glyph{applytest.CommandCheck("probe", name)}
	leaf.Checks[0].Leaf = leaf.Path
	return leaf
}

func inOneLeaf(leaves []*scrolls.Leaf) *scrolls.Leaf {
	var glyphs []*scrolls.Glyph
	for _, leaf := range leaves {
		glyphs = append(glyphs, leaf.Glyphs...)
	}
	return withoutJitter(applytest.LeafOf("all", glyphs...))
}

// spacer is a leaf that runs alone, and so keeps its neighbours from overlapping.
func spacer(i int) *scrolls.Leaf {
	leaf := applytest.LeafOf(fmt.Sprint("spacer", i), applytest.FileGlyph(fmt.Sprint("/etc/spacer", i), ""))
	leaf.Policy.Retry.MaxAttempts = 1
	return leaf
}

func oneAtATime(leaves []*scrolls.Leaf) (all []*scrolls.Leaf) {
	for i, leaf := range leaves {
		all = append(all, leaf, spacer(i))
	}
	return all
}

func wantOutcomes(t *testing.T, r *apply.Report, want ...string) {
	t.Helper()
	var got []string
	for _, l := range r.Leaves {
		got = append(got, string(l.Outcome))
	}
	if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		t.Fatalf("the leaves are %v, want %v: %+v", got, want, applytest.Failures(r))
	}
}
