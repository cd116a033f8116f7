package backup

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// declared holds the glyphs that the journal records as applied. During an apply, it includes the steps that have begun.
type declared struct {
	glyphs  map[scrolls.Key]*scrolls.Glyph
	claims  map[string]files.Claim // by path without links
	sources []string               // the paths of the scrolls
}

// readDeclared reads the journal. After an error, the result is usable but incomplete.
func readDeclared(ctx context.Context, h *host.Host, journalFile string, all items) (*declared, error) {
	d := &declared{glyphs: map[scrolls.Key]*scrolls.Glyph{}, claims: map[string]files.Claim{}}
	for _, file := range all.values("declared") {
		d.claims[file] = files.Claim{Content: true}
	}
	journal, err := state.Read(journalFile, state.Options{})
	if err != nil {
		return d, err
	}
	defer journal.Close()
	snap, err := journal.Snapshot()
	if err != nil {
		return d, err
	}
	for _, lineage := range snap.Lineages {
		d.sources = append(d.sources, lineage.Source)
	}
	records := slices.Collect(maps.Values(snap.Records))
	if snap.Dead != nil { // the unfinished leaf of the apply that has started this program
		for _, step := range snap.Dead.Steps {
			if step.After != nil {
				records = append(records, step.After)
			}
		}
	}
	for _, record := range records {
		for _, layer := range record.Layers {
			if err := d.add(ctx, h, record.Resource, layer); err != nil {
				return d, err
			}
		}
	}
	return d, nil
}

func (d *declared) add(ctx context.Context, h *host.Host, resource string, layer state.Layer) error {
	g := layer.Glyph
	if g == nil || port.Absent(g.Attrs) {
		return nil
	}
	d.glyphs[layer.Key] = g
	has := func(name string) bool { return g.Attrs[name] != nil }
	switch g.Kind {
	case "file":
		hasContent := has("content") || has("content_base64") || has("source")
		d.claims[resource] = files.Claim{Content: hasContent && g.Attrs["overwrite"] != false}
	case "link", "swap":
		d.claims[resource] = files.Claim{Content: true}
	case "directory":
		d.claims[resource] = files.Claim{Exists: true, Owner: has("owner"), Group: has("group"), Mode: has("mode")}
	case "archive":
		held, err := port.ReadHeld(layer)
		if err != nil {
			return err
		}
		for _, e := range held.Entries {
			if e.Type != host.Dir {
				d.claims[path.Join(resource, string(e.Path))] = files.Claim{Content: true}
			}
		}
	case "git":
		for _, name := range trackedFiles(ctx, h, resource) {
			d.claims[path.Join(resource, name)] = files.Claim{Content: true}
		}
	}
	return nil
}

// trackedFiles lists a checkout's files and its .git. It lists none of a broken checkout, whose files then count as data.
func trackedFiles(ctx context.Context, h *host.Host, dir string) []string {
	var out host.Output
	err := files.With(h, dir+"/.git", func(e files.Entry) (err error) {
		if !e.Exists() {
			return fs.ErrNotExist
		}
		out, err = h.Do(ctx, host.Command{ // as the owner, who controls the checkout's configuration
			Argv: []string{"git", "--git-dir=" + e.Path, "--work-tree=" + dir, "ls-files", "-z"}, Env: []string{"HOME=/nonexistent"},
			As: &host.Credentials{UID: int(e.Stat.Uid), GID: int(e.Stat.Gid)}, Timeout: host.QueryTimeout,
		})
		return err
	})
	if err != nil {
		return nil
	}
	return strings.Split(string(out.Stdout)+".git", "\x00")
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
