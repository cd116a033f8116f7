package enginetest

import (
	"context"
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

// A region stays as one golem wrote it, though a later golem would make other comments of its markers.
func TestRegionKeepsTheMarkersItWasWrittenWith(t *testing.T) {
	root := t.TempDir()
	target := root + "/it.golem"
	write := func(text string) {
		if err := os.WriteFile(target, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("a\n")
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	store := laws.Store{}
	w := port.NewWorld(h, store)
	defer w.Close()
	var record *state.Record
	run := func(content string, drop bool, want string) {
		t.Helper()
		g := &scrolls.Glyph{Kind: "region", Key: "region:/it.golem:n", Attrs: scrolls.Attrs{"path": "/it.golem", "name": "n", "content": content}}
		r := port.Request{Lineage: "l", Leaf: "l", Sort: port.PathSort, Resource: "/it.golem", Record: record, Set: []*scrolls.Glyph{g}}
		if drop {
			r.Set, r.Drop = nil, map[scrolls.Key]*scrolls.Glyph{g.Key: g}
		}
		turn, err := file.Reconciler{}.Turn(context.Background(), w, r)
		if err == nil {
			err = file.Reconciler{}.Prepare(context.Background(), w, turn)
		}
		if err == nil && turn.Step != nil {
			record = turn.Step.After
			if err = (file.Reconciler{}).Capture(context.Background(), w, store, []*port.Turn{turn}); err == nil {
				_, err = file.Reconciler{}.Enact(context.Background(), w, store, []*port.Turn{turn})
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		w.Forget()
		if now, err := os.ReadFile(target); err != nil || string(now) != want {
			t.Errorf("%v, it says\n%s\nwant\n%s", err, now, want)
		}
	}
	run("x", false, "a\n# BEGIN golem n\nx\n# END golem n\n")
	edit.CommentTypes["golem"] = "//"
	defer delete(edit.CommentTypes, "golem")
	run("x", false, "a\n# BEGIN golem n\nx\n# END golem n\n")
	write("his\na\n# BEGIN golem n\nx\n# END golem n\n")
	run("x", false, "his\na\n# BEGIN golem n\nx\n# END golem n\n")
	run("y", false, "his\na\n# BEGIN golem n\ny\n# END golem n\n")
	run("y", true, "his\na\n")
	run("y", false, "his\na\n// BEGIN golem n\ny\n// END golem n\n")
}
