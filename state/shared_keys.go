package state

import (
	"cmp"
	"slices"

	"golem/scrolls"
)

// A key that several lineages declare has one row in the applied set (docs/design/shared-keys.md). The row belongs to one of them, and
// its glyph has the declarations of all. A Snapshot lists the key once for each lineage.

// CrossesLineages reports whether another lineage than the step's declares the key, too.
func (g StepGlyph) CrossesLineages() bool { return g.Old.HasForeignShare() || g.New.HasForeignShare() }

// SeenBy returns a managed key from the view of a lineage, which need not declare the key, nor exist.
func (s *Snapshot) SeenBy(a Applied, lineage string) Applied {
	a.Glyph = a.Glyph.SeenBy(s.lineageIDs[a.Lineage], s.lineageIDs[lineage], a.Leaf)
	a.Lineage, a.Leaf = lineage, a.Glyph.Leaf
	return a
}

// LineageOf returns the name of the other lineage that a share belongs to, or "" for a share of the glyph's own.
func (s *Snapshot) LineageOf(share scrolls.Share) string {
	for name, id := range s.lineageIDs {
		if id == share.Scroll {
			return name
		}
	}
	return ""
}

// Holders returns a managed key from the view of each lineage that declares it, sorted by lineage.
func (s *Snapshot) Holders(a Applied) []Applied {
	var names []string
	for _, share := range a.Glyph.SharesIn(a.Leaf) {
		if !share.Gone {
			names = append(names, cmp.Or(s.LineageOf(share), a.Lineage))
		}
	}
	slices.Sort(names)
	var all []Applied
	for _, name := range slices.Compact(names) {
		all = append(all, s.SeenBy(a, name))
	}
	return all
}

// splitByLineage replaces each row that several lineages declare by its Holders. A key whose last step was another
// lineage's gets the step and revision of its own lineage, unless the history has none.
func (d *decoder) splitByLineage(snap *Snapshot, rows []Applied) ([]Applied, error) {
	if len(snap.Lineages) < 2 {
		return rows, nil
	}
	moved, err := querySet[string](d.c, "SELECT m.key FROM moves m JOIN steps s ON s.id = m.step WHERE m.lineage <> s.lineage")
	if err != nil {
		return nil, err
	}
	all := make([]Applied, 0, len(rows))
	for _, row := range rows {
		if !row.Glyph.HasForeignShare() && !moved[string(row.Key)] {
			all = append(all, row)
			continue
		}
		for _, a := range snap.Holders(row) {
			_, err := d.c.queryRow([]any{&a.Step, &a.Position, &a.Revision}, lastOwnStepQuery, a.Key, snap.lineageIDs[a.Lineage])
			if err != nil {
				return nil, err
			}
			all = append(all, a)
		}
	}
	return all, nil
}

const lastOwnStepQuery = `SELECT g.step, g.position, coalesce(r.number, CAST(p.value AS INTEGER), 0) ` + fromDoneSteps +
	` AND g.key = ? AND s.lineage = ? AND g.op <> 'remove' ORDER BY g.step DESC LIMIT 1`

// sharedInForce returns the keys that a lineage declares, but whose rows belong to other lineages.
func (tx *Tx) sharedInForce(d *decoder, lineage int64) (all []InForce, err error) {
	err = tx.c.query(func(scan scanner) error {
		var key, leaf string
		var owner, glyph int64
		if err := scan(&key, &leaf, &owner, &glyph); err != nil || !tx.j.opts.isKnownKind(key) {
			return err
		}
		g, err := d.readGlyph(glyph)
		if err != nil {
			return err
		}
		if seen := g.SeenBy(owner, lineage, leaf); seen.HasOwnShare() {
			all = append(all, InForce{seen.Key, seen.Leaf, seen})
		}
		return nil
	}, `SELECT a.key, a.leaf, a.lineage, a.glyph FROM applied a CROSS JOIN glyphs g ON g.id = a.glyph
		WHERE a.lineage <> ? AND instr(g.body, '"shares":')`, lineage)
	return all, err
}

// takeOver gives a shared key's row to the lineage that is about to write it.
func (tx *Tx) takeOver(key scrolls.Key, lineage int64) error {
	_, err := tx.c.exec("UPDATE applied SET lineage = ? WHERE key = ?", lineage, key)
	return err
}

// handOver gives a key that a lineage no longer declares to one of the lineages that still do.
func (tx *Tx) handOver(g *scrolls.Glyph, from int64) error {
	heir := g.Shares[slices.IndexFunc(g.Shares, scrolls.Share.IsForeign)].Scroll
	seen := g.SeenBy(from, heir, "")
	return tx.moveWithLayer(g.Key, from, heir, seen.Leaf, seen)
}
