package process_test

import (
	"context"
	"errors"
	"os"
	"testing"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/process"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

// A timer runs its service at any moment, also between a plan and its apply.
func TestARunOfATimerDoesNotMakeAnApprovedPlanStale(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	root := t.TempDir()
	sd := &fake.Systemd{Root: root}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(errors.Join(sd.Boot(), os.MkdirAll(root+"/etc/systemd/system", 0o755)))
	h, err := host.OpenHost(root)
	must(err)
	defer h.Close()
	laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	ctx, store := context.Background(), laws.Store{}
	w := port.NewWorld(h, store)
	defer w.Close()
	glyph := func(command string, schedule any) *scrolls.Glyph {
		a := scrolls.Attrs{"name": "own", "command": []any{command}}
		if schedule != nil {
			a["schedule"] = schedule
		}
		return &scrolls.Glyph{Kind: "process", Key: "process:own", Attrs: a}
	}
	var record *state.Record
	look := func(set ...*scrolls.Glyph) *port.Turn {
		t.Helper()
		w.Forget()
		r := port.Request{Lineage: "l", Leaf: "l", Sort: process.Sort, Resource: "own", Record: record, Set: set}
		if len(set) == 0 {
			old := record.Layers[0]
			r.Drop = map[scrolls.Key]*scrolls.Glyph{old.Key: old.Glyph}
		}
		turn, err := process.Reconciler.Turn(ctx, w, r)
		must(err)
		return turn
	}
	run := func(verb string) {
		t.Helper()
		if a, _ := sd.Run("systemctl", verb, "own.service"); a.Code != 0 {
			t.Fatal(a.Err)
		}
	}
	make := func(g *scrolls.Glyph) {
		t.Helper()
		turn := look(g)
		must(process.Reconciler.Prepare(context.Background(), w, turn))
		must(process.Reconciler.Capture(ctx, w, store, []*port.Turn{turn}))
		_, err := process.Reconciler.Enact(ctx, w, store, []*port.Turn{turn})
		must(err)
		record = turn.Step.After
	}

	make(glyph("/fake/run", "daily"))
	removes, changes := look(), look(glyph("/fake/run", "weekly"))
	run("start")
	if look().Moved(removes) || look(glyph("/fake/run", "weekly")).Moved(changes) {
		t.Error("a run of the timer counts as a change of the host")
	}

	run("stop")
	make(glyph("/fake/run", nil)) // without a timer, whether it runs is what is declared
	removes = look()
	run("stop")
	if !look().Moved(removes) {
		t.Error("a service that somebody stopped does not count as a change of the host")
	}
}
