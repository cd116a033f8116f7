package process_test

import (
	"context"
	"encoding/json"
	"os"
	"strings"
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

// A unit stays as an earlier golem spelled it, and its process is not restarted, until something in it changes.
func TestAnUnchangedUnitKeepsTheFormattingOfAnOlderGolem(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	root := t.TempDir()
	sd := &fake.Systemd{Root: root}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(sd.Boot())
	must(os.MkdirAll(root+"/etc/systemd/system", 0o755))
	h, err := host.OpenHost(root)
	must(err)
	defer h.Close()
	var ran []string
	laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
		ran = append(ran, strings.Join(c.Argv, " "))
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	store := laws.Store{}
	w := port.NewWorld(h, store)
	defer w.Close()
	var record *state.Record
	run := func(attrs scrolls.Attrs) *port.Turn {
		t.Helper()
		attrs["name"], ran = "own", nil
		g := &scrolls.Glyph{Kind: "process", Key: "process:own", Attrs: attrs}
		turn, err := process.Reconciler.Turn(context.Background(), w, port.Request{
			Lineage: "l", Leaf: "l", Sort: process.Sort, Resource: "own", Record: record, Set: []*scrolls.Glyph{g},
		})
		must(err)
		if turn.Step == nil {
			return turn
		}
		must(process.Reconciler.Prepare(context.Background(), w, turn))
		must(process.Reconciler.Capture(context.Background(), w, store, []*port.Turn{turn}))
		_, err = process.Reconciler.Enact(context.Background(), w, store, []*port.Turn{turn})
		must(err)
		record = turn.Step.After
		w.Forget()
		return turn
	}
	run(scrolls.Attrs{"command": []any{"/fake/run"}})

	const file = "/etc/systemd/system/own.service"
	respell := func(edit func(string) string) {
		text, err := os.ReadFile(root + file)
		must(err)
		earlier := edit(string(text))
		must(os.WriteFile(root+file, []byte(earlier), 0o644))
		var left process.State
		must(json.Unmarshal(record.After, &left))
		for i := range left.Paths {
			if p := &left.Paths[i]; p.Path == file {
				p.Node = p.Node.With(host.FileNode([]byte(earlier)))
			}
		}
		record.After = host.Encode(left)
	}
	spellAsEarlier := func() { respell(func(text string) string { return "# Spelled by an earlier golem.\n" + text }) }
	spellAsEarlier()

	is := func(when, want string, restarts bool) {
		t.Helper()
		if text, err := os.ReadFile(root + file); err != nil || !strings.HasPrefix(string(text), want) {
			t.Errorf("%s: %v, the unit is\n%s", when, err, text)
		}
		if all := strings.Join(ran, "\n"); strings.Contains(all, " restart ") != restarts {
			t.Errorf("%s: it ran\n%s", when, all)
		}
	}
	if turn := run(scrolls.Attrs{"command": []any{"/fake/run"}}); turn.Step != nil || turn.Acts {
		t.Errorf("something is done about the same process: %+v", turn.Changes)
	}
	run(scrolls.Attrs{"command": []any{"/fake/run"}, "enabled": false})
	is("disabled", "# Spelled", false)
	run(scrolls.Attrs{"command": []any{"/fake/run"}, "enabled": false})
	is("the same again", "# Spelled", false)
	run(scrolls.Attrs{"command": []any{"/fake/run", "other"}, "enabled": false})
	is("another command", "# Made", true)

	run(scrolls.Attrs{"command": []any{"/fake/run"}, "settings": map[string]any{"After": "cron.service"}})
	spellAsEarlier()
	run(scrolls.Attrs{"command": []any{"/fake/run"}, "settings": map[string]any{"After": "cron.service"}})
	is("a setting that is in [Unit] already", "# Spelled", false)

	// afterUpgrade applies a setting again that an older golem wrote into [Service].
	afterUpgrade := func(name, value string) *port.Turn {
		attrs := scrolls.Attrs{"command": []any{"/fake/run"}, "settings": map[string]any{name: value}}
		run(attrs)
		line := name + "=" + value + "\n"
		respell(func(text string) string {
			return "# Spelled\n" + strings.Replace(strings.Replace(text, line, "", 1), "[Service]\n", "[Service]\n"+line, 1)
		})
		return run(attrs)
	}
	says := afterUpgrade("Description", "Queue worker").Changes[0].Reason
	if is("a misplaced description", "# Made", false); !strings.HasPrefix(says, "an older golem wrote") {
		t.Errorf("the plan says %q", says)
	}
	turn := afterUpgrade("Requisite", "nosuch.service")
	if is("a misplaced need of a missing unit", "# Spelled", false); turn.Step != nil || len(turn.Warnings) != 1 {
		t.Errorf("the turn has the changes %+v and the warnings %+v", turn.Changes, turn.Warnings)
	}
}
