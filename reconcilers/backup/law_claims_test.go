package backup

import (
	"errors"
	"os"
	"path"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A declaration is one way to declare a file. The table in claims/enginetest has the other features.
type declaration struct {
	kind   *port.Kind
	attrs  scrolls.Attrs
	isData bool
}

var declarations = []declaration{
	{&file.FileKind, scrolls.Attrs{"content": "first"}, false},
	{&file.FileKind, scrolls.Attrs{"source": "https://example.invalid/it"}, false},
	{&file.FileKind, scrolls.Attrs{"content": "first", "overwrite": false}, true},
	{&file.FileKind, scrolls.Attrs{"mode": "0644"}, true},
	{&file.FileKind, scrolls.Attrs{"ensure": "absent"}, true}, // the next apply removes the file again, with a backup
	{&file.LinkKind, scrolls.Attrs{"target": "other"}, false},
	{&file.LineKind, scrolls.Attrs{"line": "first"}, true},
	{&archive.Kind, scrolls.Attrs{}, false},
}

// recordOf returns the journal's record of a file that is declared in this way.
func (d declaration) recordOf(file string) *state.Record {
	key := scrolls.MakeKey(d.kind.Name, file)
	layer := state.Layer{Key: key, Lineage: "run", Glyph: &scrolls.Glyph{Kind: d.kind.Name, Version: 1, Key: key, Attrs: d.attrs}}
	if d.kind.Sort == port.ArchiveSort {
		entry := port.ArchiveEntry{Path: host.Bytes(path.Base(file)), Type: host.File}
		file, layer.Inverse = path.Dir(file), host.Encode(port.HeldArchive{Entries: []port.HeldEntry{{ArchiveEntry: entry}}})
	}
	return &state.Record{Sort: d.kind.Sort, Resource: file, Found: []byte("{}"), After: []byte("{}"), Layers: []state.Layer{layer}}
}

// journalRecords writes a journal that has some records.
func (r *rig) journalRecords(records []*state.Record) {
	j, err := state.Open(r.settings.journal(), state.Options{})
	r.must(err)
	run := &state.Run{Lineage: "run", Command: "apply"}
	err = j.Do(func(tx *state.Tx) error {
		if err := tx.Begin(run); err != nil {
			return err
		}
		var steps []*state.Step
		for _, record := range records {
			steps = append(steps, &state.Step{
				Run: run.ID, Lineage: "run", Leaf: "a", Sort: record.Sort, Resource: record.Resource, After: record, Inverse: []byte("{}"), Expect: []byte("{}"),
			})
		}
		return errors.Join(tx.Intend(steps), tx.Done(steps...), tx.LeafEnd(run.ID, state.LeafOutcome{Leaf: "a", Outcome: state.Settled}))
	})
	r.must(errors.Join(err, j.Close()))
}

func TestLawARestoreReplacesExactlyTheApplicationsBytes(t *testing.T) {
	t.Cleanup(steady.Cases(15, 200))
	port.Register(file.Type, archive.Type)
	rapid.Check(t, func(t *rapid.T) {
		r, drawn := newRig(t), rapid.Permutation(declarations).Draw(t, "declarations")[:len(drawnDirs)]
		r.declare("all", "path ROOT/srv")
		var records []*state.Record
		for i, dir := range drawnDirs {
			r.write(dir+"/f", "saved")
			records = append(records, drawn[i].recordOf(r.root+dir+"/f"))
		}
		r.run("run")
		r.journalRecords(records)
		want := map[string]string{}
		for i, dir := range drawnDirs {
			r.write(dir+"/f", "live")
			if want[dir] = "live"; drawn[i].isData {
				want[dir] = "saved"
			}
			if drawn[i].isData && rapid.Bool().Draw(t, "lost") {
				r.must(os.Remove(r.root + dir + "/f"))
			}
		}
		r.run("restore", "latest", "all")
		for dir, text := range want {
			r.holds(dir+"/f", text)
		}
	})
}
