package backup

import (
	"context"
	"maps"
	"slices"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/scrolls"
	"golem/state"
)

// declared holds the glyphs that the journal records as applied. During an apply, it includes the steps that have begun.
type declared struct {
	glyphs  map[scrolls.Key]*scrolls.Glyph
	claims  claims.Set
	sources []string // the paths of the scrolls
}

// readDeclared reads the journal. After an error, the result is usable but incomplete.
func readDeclared(ctx context.Context, h *host.Host, journalFile string, all items) (*declared, error) {
	d := &declared{glyphs: map[scrolls.Key]*scrolls.Glyph{}, claims: claims.Set{}}
	for _, file := range all.values("declared") {
		d.claims.Add(file, claims.Whole)
	}
	records, sources, err := readRecords(journalFile)
	if err != nil {
		return d, err
	}
	d.sources = sources
	for _, record := range records {
		for _, layer := range record.Layers {
			if layer.Glyph != nil && !port.Absent(layer.Glyph.Attrs) {
				d.glyphs[layer.Key] = layer.Glyph
			}
		}
		if err := claims.AddRecord(ctx, d.claims, h, record); err != nil {
			return d, err
		}
	}
	return d, nil
}

// readRecords returns the journal's records, and the paths of its scrolls.
func readRecords(journalFile string) (records []*state.Record, sources []string, _ error) {
	journal, err := state.Read(journalFile, state.Options{})
	if err != nil {
		return nil, nil, err
	}
	defer journal.Close()
	snap, err := journal.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	for _, lineage := range snap.Lineages {
		sources = append(sources, lineage.Source)
	}
	records = slices.Collect(maps.Values(snap.Records))
	if snap.Dead != nil { // the unfinished leaf of the apply that has started this program
		for _, step := range snap.Dead.Steps {
			if step.After != nil {
				records = append(records, step.After)
			}
		}
	}
	return records, sources, nil
}

// glyphOf returns the glyph that has one of some keys, or nil.
func (d *declared) glyphOf(keys ...scrolls.Key) *scrolls.Glyph {
	for _, key := range keys {
		if g := d.glyphs[key]; g != nil {
			return g
		}
	}
	return nil
}

// lacksStep reports whether no dataset, database or command of a scroll would restore the item on a rebuilt host.
// That is the case for an undeclared database, and for an item that a scroll defines only by a file in pending.ItemsDir.
func (d *declared) lacksStep(it *item) bool {
	if d.glyphOf(scrolls.MakeKey("file", pending.ItemsDir+"/"+it.name)) == nil {
		return it.database != nil && d.glyphOf(it.database.keys()...) == nil
	}
	for key, g := range d.glyphs {
		run := port.Strings(g.Attrs, "run")
		isFill := slices.Contains(run, "fill") && slices.Contains(run, it.name)
		if isFill || key == scrolls.MakeKey("dataset", it.name) {
			return false
		}
	}
	return true
}
