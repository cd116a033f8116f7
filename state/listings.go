package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/scrolls"
)

// A HeldScroll is a scroll that manages something on the host, or has a hand-over to record.
type HeldScroll struct {
	Name    string           `json:"Name"`
	Listing *scrolls.Listing `json:"Listing"` // nil unless an inventory's list has given the scroll to the host
}

// SetListing records which inventory's list has given a lineage to the host. nil deletes the record.
func (tx *Tx) SetListing(lineage string, listing *scrolls.Listing) error {
	if listing != nil {
		return ListingRow.Of(lineage).Store(tx, listing)
	}
	_, err := tx.c.exec("DELETE FROM meta WHERE name = ?", ListingRow.Of(lineage).name)
	return wrap(err, "journal the list of %s", lineage)
}

// HeldScrolls returns the host's scrolls by name. It decodes no glyph.
func (s *store) HeldScrolls() ([]HeldScroll, error) {
	return read(s, func(c *conn) (all []HeldScroll, _ error) {
		d, err := newDecoder(c)
		if err != nil {
			return nil, err
		}
		names, err1 := querySet[string](c, "SELECT name FROM lineages WHERE id IN (SELECT lineage FROM applied)")
		sharing, err2 := querySet[string](c, sharingLineagesQuery)
		open, err3 := d.handOversByLineage(openHandOversRow)
		if err := cmp.Or(err1, err2, err3); err != nil {
			return nil, err
		}
		held := slices.Concat(slices.Collect(maps.Keys(names)), slices.Collect(maps.Keys(sharing)), slices.Collect(maps.Keys(open)))
		for _, name := range slices.Compact(slices.Sorted(slices.Values(held))) {
			one := HeldScroll{Name: name}
			text, err := c.meta(ListingRow.Of(name).name)
			if err != nil {
				return nil, err
			}
			if err := json.Unmarshal([]byte(cmp.Or(text, "null")), &one.Listing); err != nil {
				return nil, c.damagedError(fmt.Sprintf("the list of %q cannot be decoded", name), err)
			}
			all = append(all, one)
		}
		return all, nil
	})
}

// sharingLineagesQuery selects the lineages without a row of their own in the applied set, whose newest revision has glyphs.
// Such a lineage only shares the keys of others.
const sharingLineagesQuery = `SELECT name FROM lineages l WHERE id NOT IN (SELECT lineage FROM applied)
	AND (SELECT declared FROM revisions WHERE lineage = l.id ORDER BY number DESC LIMIT 1) NOT IN ('[]', 'null')`
