package state

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"golem/scrolls"
)

// A HandOver moves a managed key from one scroll of a host to another, without a change on the host (docs/design/lists.md).
// The journal keeps it for each of the two, whose next revisions record it.
type HandOver struct {
	Key      scrolls.Key
	NewKey   scrolls.Key // the key that To declares, if it is another one
	From, To string
	FromLeaf string
	Leaf     string // the key's leaf in To
	// IsEdit means that both scrolls keep the key, and edit it alike. To makes the change for both, and only From has the HandOver.
	IsEdit bool
	// Revision is the number of the revision that has recorded the HandOver, or 0.
	Revision int
}

// A storedHandOver is the HandOver of one lineage, with the ids of the lineages.
type storedHandOver struct {
	Lineage  int64       `json:"lineage"`
	Key      scrolls.Key `json:"key"`
	NewKey   scrolls.Key `json:"new_key,omitempty"`
	From     int64       `json:"from"`
	To       int64       `json:"to"`
	FromLeaf string      `json:"from_leaf"`
	IsEdit   bool        `json:"is_edit,omitempty"`
	Revision int         `json:"revision,omitempty"`
}

// lineages returns the lineages that have to record the hand-over.
func (h HandOver) lineages() []string {
	if h.IsEdit {
		return []string{h.From}
	}
	return []string{h.From, h.To}
}

// OpIn returns how a revision of a lineage counts the hand-over.
func (h HandOver) OpIn(lineage string) Op { return handOverOp(h.IsEdit, lineage == h.From) }

func handOverOp(isEdit, isGiver bool) Op {
	switch {
	case isEdit:
		return Replace
	case isGiver:
		return Remove
	}
	return Install
}

// After returns the snapshot as it will be after Tx.HandOver. It does not modify s.
func (s *Snapshot) After(handOvers []HandOver) *Snapshot {
	if len(handOvers) == 0 {
		return s
	}
	if first, rest := firstRound(handOvers); len(rest) > 0 {
		return s.After(first).After(rest)
	}
	after := *s
	after.Records, after.HandOvers, after.lineageIDs = maps.Clone(s.Records), map[string][]HandOver{}, map[string]int64{}
	after.NewHandOvers = slices.Concat(s.NewHandOvers, handOvers)
	maps.Copy(after.lineageIDs, s.lineageIDs)
	for lineage, own := range s.HandOvers {
		after.HandOvers[lineage] = slices.Clone(own)
	}
	moving := map[scrolls.Key]HandOver{}
	for _, h := range handOvers {
		if after.lineageIDs[h.To] == 0 { // the id that SQLite will choose
			after.lineageIDs[h.To] = slices.Max(slices.Collect(maps.Values(after.lineageIDs))) + 1
		}
		for _, lineage := range h.lineages() {
			after.HandOvers[lineage] = append(after.HandOvers[lineage], h)
		}
		if !h.IsEdit {
			moving[h.Key] = h
		}
	}
	after.Applied = make([]Applied, 0, len(s.Applied))
	for _, a := range s.Applied {
		if h, moves := moving[a.Key]; !moves {
			after.Applied = append(after.Applied, a)
		} else if a.Lineage == h.From {
			after.Applied = append(after.Applied, after.move(a, h)...)
		}
	}
	return &after
}

// firstRound splits hand-overs ahead of the first one whose key has moved already.
func firstRound(handOvers []HandOver) (first, rest []HandOver) {
	hasMoved := map[scrolls.Key]bool{}
	for i, h := range handOvers {
		if hasMoved[h.Key] {
			return handOvers[:i], handOvers[i:]
		}
		hasMoved[h.Key] = !h.IsEdit
	}
	return handOvers, nil
}

// move makes the scroll h.To the owner of the applied glyph a, also in the record of the glyph's resource.
// The result has one Applied for each scroll that holds the glyph afterwards.
func (s *Snapshot) move(a Applied, h HandOver) []Applied {
	merged := sharedGlyphFor(a.Glyph, h.From, s.lineageIDs[h.To])
	a.Lineage, a.Leaf, a.Glyph = h.To, h.leafOf(merged), cmp.Or(merged, a.Glyph)
	if name := a.Sort + ":" + a.Resource; s.Records[name] != nil {
		record := *s.Records[name]
		record.Layers, s.Records[name] = slices.Clone(record.Layers), &record
		for i, l := range record.Layers {
			if l.Key == a.Key {
				record.Layers[i].Lineage, record.Layers[i].Glyph = h.To, cmp.Or(merged, l.Glyph)
			}
		}
	}
	if a.Glyph.HasForeignShare() {
		return s.Holders(a)
	}
	return []Applied{a}
}

// leafOf returns the key's leaf after the hand-over. merged is the result of sharedGlyphFor.
func (h HandOver) leafOf(merged *scrolls.Glyph) string {
	if merged != nil {
		return merged.Shares[0].Leaf
	}
	return h.Leaf
}

// sharedGlyphFor returns a merged glyph whose own shares pass from the giver to the lineage with the given id. It returns nil if g
// is not merged. A leaf gets the giver's name ahead of its path, if the heir has a leaf of the same path.
func sharedGlyphFor(g *scrolls.Glyph, giver string, heir int64) *scrolls.Glyph {
	if g.Shares == nil {
		return nil
	}
	own := *g
	own.Shares = slices.Clone(g.Shares)
	for i, share := range g.Shares {
		isHeirs := func(other scrolls.Share) bool { return other.Scroll == heir && other.Leaf == share.Leaf }
		if share.Scroll == heir {
			own.Shares[i].Scroll = 0
		} else if share.Scroll == 0 && slices.ContainsFunc(g.Shares, isHeirs) {
			own.Shares[i].Leaf = giver + "/" + share.Leaf
		}
	}
	slices.SortStableFunc(own.Shares, scrolls.Share.Compare)
	return &own
}

// HandOver journals hand-overs. snap is the journal's state before them.
func (tx *Tx) HandOver(snap *Snapshot, handOvers []HandOver) error {
	if first, rest := firstRound(handOvers); len(rest) > 0 {
		if err := tx.HandOver(snap, first); err != nil {
			return err
		}
		return tx.HandOver(snap.After(first), rest)
	}
	open, err := readHandOvers(tx.c, openHandOversRow)
	if err != nil {
		return err
	}
	held := map[[2]string]*scrolls.Glyph{}
	for _, a := range snap.Applied {
		held[[2]string{a.Lineage, string(a.Key)}] = a.Glyph
	}
	for _, h := range handOvers {
		from, err1 := tx.lineageID(h.From)
		to, err2 := tx.lineageID(h.To)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		stored := storedHandOver{Lineage: from, Key: h.Key, NewKey: h.NewKey, From: from, To: to, FromLeaf: h.FromLeaf, IsEdit: h.IsEdit}
		if open = append(open, stored); h.IsEdit {
			continue
		}
		g := held[[2]string{h.From, string(h.Key)}]
		if g == nil {
			return wrap(ErrMissing, "hand %s over", h.Key)
		}
		merged := sharedGlyphFor(g, h.From, to)
		if err := cmp.Or(tx.takeOver(h.Key, from), tx.moveWithLayer(h.Key, from, to, h.leafOf(merged), merged)); err != nil {
			return err
		}
		stored.Lineage = to
		open = append(open, stored)
	}
	return openHandOversRow.Store(tx, open)
}

// recordHandOvers counts a lineage's open hand-overs in its new revision, and keeps them for a rollback.
func (tx *Tx) recordHandOvers(lineage int64, rev *Revision) error {
	open, err := readHandOvers(tx.c, openHandOversRow)
	isOwn := func(h storedHandOver) bool { return h.Lineage == lineage }
	if err != nil || !slices.ContainsFunc(open, isOwn) {
		return err
	}
	recorded, err1 := readHandOvers(tx.c, handOversRow)
	oldest, err2 := tx.c.queryInt("SELECT min(number) FROM revisions WHERE lineage = ?", lineage)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	recorded = slices.DeleteFunc(recorded, func(h storedHandOver) bool { return isOwn(h) && int64(h.Revision) < oldest }) // pruned
	for _, h := range open {
		if h.Revision = rev.Number; isOwn(h) {
			recorded = append(recorded, h)
			rev.Counts[handOverOp(h.IsEdit, h.From == lineage)]++
		}
	}
	return cmp.Or(handOversRow.Store(tx, recorded), openHandOversRow.Store(tx, slices.DeleteFunc(open, isOwn)))
}

func readHandOvers(c *conn, row Row) (all []storedHandOver, _ error) {
	text, err := c.meta(row.name)
	if err != nil || text == "" {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return nil, c.damagedError("the hand-overs between scrolls cannot be decoded", err)
	}
	return all, nil
}

// handOversByLineage reads the given rows, oldest hand-over first.
func (d *decoder) handOversByLineage(rows ...Row) (map[string][]HandOver, error) {
	var all map[string][]HandOver
	for _, row := range rows {
		stored, err := readHandOvers(d.c, row)
		if err != nil {
			return nil, err
		}
		for _, h := range stored {
			lineage, err1 := d.lineageName(h.Lineage)
			from, err2 := d.lineageName(h.From)
			to, err3 := d.lineageName(h.To)
			if err := cmp.Or(err1, err2, err3); err != nil {
				return nil, err
			}
			if all == nil {
				all = map[string][]HandOver{}
			}
			all[lineage] = append(all[lineage], HandOver{Key: h.Key, NewKey: h.NewKey, From: from, To: to, FromLeaf: h.FromLeaf, IsEdit: h.IsEdit, Revision: h.Revision})
		}
	}
	return all, nil
}

func (d *decoder) readOpenHandOvers(snap *Snapshot) (err error) {
	snap.HandOvers, err = d.handOversByLineage(openHandOversRow)
	return err
}

// HandOversAfter returns the hand-overs of a lineage that came after one of its revisions, oldest first.
func (s *store) HandOversAfter(lineage string, revision int) ([]HandOver, error) {
	return read(s, func(c *conn) ([]HandOver, error) {
		d, err := newDecoder(c)
		if err != nil {
			return nil, err
		}
		all, err := d.handOversByLineage(handOversRow, openHandOversRow)
		return slices.DeleteFunc(all[lineage], func(h HandOver) bool { return h.Revision != 0 && h.Revision <= revision }), err
	})
}
