package file

import (
	"context"
	"encoding/json"
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

// An edit whose kind only a later golem knows keeps nobody from changing and undoing the other edits of its file, and
// stays as that golem has it.
func TestAnEditOfAnUnknownKindIsLeftAlone(t *testing.T) {
	root := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.WriteFile(root+"/f", []byte("a\n"), 0o644))
	h, err := host.OpenHost(root)
	must(err)
	defer h.Close()
	store := laws.Store{}
	w := port.NewWorld(h, store)
	defer w.Close()
	var record *state.Record
	run := func(line string, drop bool, want string) {
		t.Helper()
		g := &scrolls.Glyph{Kind: "line", Key: scrolls.Key("line:/f:" + line), Attrs: scrolls.Attrs{"path": "/f", "line": line}}
		r := port.Request{Lineage: "l", Leaf: "l", Sort: port.PathSort, Resource: "/f", Record: record, Set: []*scrolls.Glyph{g}}
		if drop {
			r.Set, r.Drop = nil, map[scrolls.Key]*scrolls.Glyph{g.Key: g}
		}
		turn, err := Reconciler{}.Turn(context.Background(), w, r)
		must(err)
		must(Reconciler{}.Prepare(context.Background(), w, turn))
		must(Reconciler{}.Capture(context.Background(), w, store, []*port.Turn{turn}))
		_, err = Reconciler{}.Enact(context.Background(), w, store, []*port.Turn{turn})
		must(err)
		record = turn.Step.After
		w.Forget()
		if now, err := os.ReadFile(root + "/f"); err != nil || string(now) != want {
			t.Errorf("%v, it says\n%s\nwant\n%s", err, now, want)
		}
	}
	run("one", false, "a\none\n")
	later := state.Layer{
		Key: "verse:/f:x", Lineage: "other", Changed: true, Inverse: json.RawMessage(`{"rhyme":"x"}`),
		Glyph: &scrolls.Glyph{Kind: "verse", Key: "verse:/f:x", Attrs: scrolls.Attrs{"path": "/f"}},
	}
	record.Layers = append(record.Layers, later)
	must(os.WriteFile(root+"/f", []byte("a\none\nverse\n"), 0o644))
	run("two", false, "a\none\nverse\ntwo\n")
	run("one", true, "a\nverse\ntwo\n")
	run("two", true, "a\nverse\n")
	if record == nil || len(record.Layers) != 1 || string(record.Layers[0].Inverse) != string(later.Inverse) || !record.Layers[0].Changed {
		t.Errorf("the journal has %+v of it", record)
	}
}
