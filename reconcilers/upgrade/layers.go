package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/original"
)

// Glyphs may manage a file that a package ships, and may be added or removed between an upgrade and its rollback. The
// rollback restores the old version's file, taking into account the glyphs that are declared at that time.

// A surface describes a file that glyphs manage: its content with and without their changes, according to the journal.
type surface struct {
	key           string    // the key of the first glyph
	beneath, left host.Node // the content without and with the glyphs' changes
	// isWhole reports that a glyph declares all of the path: its content, its target or its absence.
	isWhole bool
}

// surfaceAt returns a managed path's content with and without its glyphs' changes, or nil if the journal does not have that.
func surfaceAt(w *port.World, at string) (*surface, error) {
	record := w.Record(port.PathSort, at)
	isManaged := record != nil && len(record.Layers) > 0 && len(record.After) > 0
	if !isManaged || port.IsUnknown(record.Found) {
		return nil, nil
	}
	found, err := port.FoundAt(at, record)
	if err != nil {
		return nil, err
	}
	var after port.PathAfter
	if err := json.Unmarshal(record.After, &after); err != nil {
		return nil, fmt.Errorf("read what was left at %s: %w", host.Quoted(at), err)
	}
	s := &surface{key: string(record.Layers[0].Key), beneath: found, left: after.Node}
	for _, layer := range record.Layers {
		var base struct {
			Beneath *host.Node `json:"beneath"`
		}
		if json.Unmarshal(layer.Inverse, &base) == nil && base.Beneath != nil { // only a glyph that replaces the whole file has "beneath" in its undo data
			s.beneath, s.isWhole = base.Beneath.Whole(), true
		}
	}
	return s, nil
}

// beneathGlyphs returns the shipped content of the packages' files that glyphs have changed or deleted. The upgrade's
// log lacks that content.
func beneathGlyphs(w *port.World, db *dpkg.Database, packages []string) (all []replace.PathNode, err error) {
	shipment, err := db.ReadShipment(w.Host, packages)
	if err != nil {
		return nil, err
	}
	for _, at := range slices.Sorted(maps.Keys(shipment.Shippers)) {
		s, err := surfaceAt(w, at)
		if err != nil {
			return nil, err
		}
		if s == nil || s.beneath.Type == host.Dir {
			continue
		}
		now, err := changeset.Look(w.Host, w.Dirs, at)
		if err != nil {
			return nil, err
		}
		stored, err := original.Stored(w, at)
		if err != nil {
			return nil, err
		}
		if stored.Type == host.File {
			s.beneath = stored
		}
		isKnown := s.beneath.Type != host.File || s.beneath.Blob != ""
		if isKnown && now.SameContent(s.left) && !now.SameContent(s.beneath) {
			s.beneath.Provenance = nil
			all = append(all, replace.PathNode{Path: at, Node: s.beneath})
		}
	}
	return all, nil
}

// followGlyphs chooses the content to restore at a path, depending on the glyphs that currently manage it.
func (r *restorer) followGlyphs(p *changeset.Path) error {
	at := string(p.Path)
	s, err := surfaceAt(r.w, at)
	if err != nil || !r.isWhole || p.After.Type == host.Dir {
		return err
	}
	hadSameGlyphs, bare := s != nil && p.Before.SameContent(s.left), *p
	if i := slices.IndexFunc(r.Beneath, func(f replace.PathNode) bool { return f.Path == at }); i >= 0 && r.shipped[at] {
		bare.Before, bare.Packed = r.Beneath[i].Node.Whole(), false
	}
	if s == nil {
		*p = bare
		return nil
	}
	now, err := changeset.Look(r.w.Host, r.w.Dirs, at)
	isApplied := now.SameContent(s.left) && !s.left.SameContent(s.beneath)
	switch {
	case err != nil:
		return err
	case s.isWhole && now.SameContent(s.left):
		r.left[at] = true
		if r.shipped[at] && bare.Before.Type == host.File {
			r.heldBack = append(r.heldBack, replace.PathNode{Path: at, Node: bare.Before})
		}
	case isApplied && r.shipped[at]:
		*p = bare
		r.lostEdits = append(r.lostEdits, fmt.Sprintf("%s comes back as its package ships it; golem apply restores %s", host.Quoted(at), s.key))
	case !hadSameGlyphs:
		*p = bare
	}
	return nil
}

// storeHeldBack saves the old package version of each file that a glyph overwrites, so that removing the glyph later
// restores that version. It drops the entries of paths that are no longer managed.
func storeHeldBack(w *port.World, store port.Store, t *port.Turn, files []replace.PathNode) error {
	for _, key := range slices.Sorted(maps.Keys(w.Ledger)) {
		if e := w.Ledger[key]; e != nil && e.Sort == original.StoredSort && !w.HasPathRecord(e.Resource) {
			port.SetLedgerEntry[host.Node](t, w, e.Sort, e.Resource, nil)
		}
	}
	for _, f := range files {
		if f.Node.Blob == "" {
			text, err := textOf(f.Node)
			if err == nil {
				f.Node.Blob, err = store.Put([]byte(text))
			}
			if err != nil {
				return host.Wrap(err, "keep", f.Path)
			}
		}
		port.SetLedgerEntry(t, w, original.StoredSort, f.Path, &f.Node)
	}
	return nil
}
