package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"golem/internal/quickjson"
	"golem/scrolls"
)

// SetOrder records the order of a lineage's keys in the applied scroll. Removals later run in the reverse order.
func (tx *Tx) SetOrder(lineage string, keys []scrolls.Key) error {
	id, err := tx.lineageID(lineage)
	if err != nil {
		return err
	}
	return tx.c.setMeta(fmt.Sprint(orderRowPrefix, id), string(quickjson.AppendTexts(make([]byte, 0, 32*len(keys)), keys)))
}

// MergeOrder returns keys plus those that occur only in earlier, each inserted after the key that precedes it there.
func MergeOrder(keys, earlier []scrolls.Key) []scrolls.Key {
	if len(keys) == 0 {
		return slices.Clone(earlier)
	}
	known := make(map[scrolls.Key]bool, len(keys))
	for _, key := range keys {
		known[key] = true
	}
	behind := map[scrolls.Key][]scrolls.Key{}
	var previous scrolls.Key
	for _, key := range earlier {
		if known[key] {
			previous = key
		} else {
			behind[previous] = append(behind[previous], key)
		}
	}
	all := slices.Grow(behind[""], len(keys))
	for _, key := range keys {
		all = append(append(all, key), behind[key]...)
	}
	return all
}

// Order returns a lineage's keys in the order of the scroll that was applied last.
func (tx *Tx) Order(lineage string) ([]scrolls.Key, error) {
	id, err1 := tx.lineageID(lineage)
	d, err2 := newDecoder(tx.c)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	return d.readOrder(id)
}

func (d *decoder) readOrders(snap *Snapshot) (err error) {
	snap.Order = map[string][]scrolls.Key{}
	for id, name := range d.lineages {
		if snap.Order[name], err = d.readOrder(id); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) readOrder(lineage int64) (keys []scrolls.Key, err error) {
	text, err := d.c.meta(fmt.Sprint(orderRowPrefix, lineage))
	if err != nil {
		return nil, err
	}
	if text == "" {
		return d.orderFromRevisions(lineage)
	}
	if keys, ok := decodeKeysFast([]byte(text)); ok {
		return keys, nil
	}
	if err := json.Unmarshal([]byte(text), &keys); err != nil {
		return nil, d.c.damagedError("the order of keys cannot be decoded", err)
	}
	return keys, nil
}

// orderFromRevisions derives the key order from the revisions, for older journals that store none. It starts from the
// newest successful revision. Later ones only add new keys, because a partial revision lists keys by last change.
func (d *decoder) orderFromRevisions(lineage int64) (keys []scrolls.Key, err error) {
	var revisions []int64 // oldest first
	err = d.c.query(func(scan scanner) error {
		var id int64
		err := scan(&id)
		revisions = append(revisions, id)
		return err
	}, `SELECT id FROM revisions WHERE lineage = ?1 AND number >= (SELECT coalesce(max(v.number), 0)
		FROM revisions v JOIN runs r ON r.id = v.run WHERE v.lineage = ?1 AND v.outcome = 'settled'
		AND r.command IN ('apply', 'adopt', 'rollback')) ORDER BY number`, lineage)
	if err != nil {
		return nil, err
	}
	for _, id := range revisions {
		var text []byte
		if _, err := d.c.queryRow([]any{&text}, "SELECT declared FROM revisions WHERE id = ?", id); err != nil {
			return nil, err
		}
		var declared []declaredBody
		if err := json.Unmarshal(text, &declared); err != nil {
			return nil, d.c.damagedError("what a revision declares cannot be decoded", err)
		}
		var own []scrolls.Key
		for _, leaf := range declared {
			for _, number := range leaf.Glyphs {
				g, err := d.readGlyph(number)
				if err != nil {
					return nil, err
				}
				own = append(own, g.Key)
			}
		}
		keys = MergeOrder(keys, own)
	}
	return keys, nil
}
