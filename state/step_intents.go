package state

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golem/scrolls"
)

// An intent holds a step's fields as Intend stored them, so that Done can detect later changes.
type intent struct {
	run, lineage  int64
	after, ledger sql.NullString
	changed       []bool
	// record is set instead of after if it has few layers, because it then takes less memory than its JSON.
	record *Record
}

// hasRecord reports whether r is known to be unchanged since Intend. It compares pointers, to avoid encoding r.
func (in *intent) hasRecord(r *Record) bool {
	same := func(a, b json.RawMessage) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }
	return in.record != nil && r != nil && same(in.record.Found, r.Found) && same(in.record.After, r.After) &&
		slices.EqualFunc(in.record.Layers, r.Layers, func(a, b Layer) bool {
			return a.Key == b.Key && a.Lineage == b.Lineage && a.Glyph == b.Glyph && a.Changed == b.Changed && same(a.Inverse, b.Inverse)
		})
}

// cloneSmallRecord returns a shallow copy of r; nil if r is nil or has many layers.
func cloneSmallRecord(r *Record) *Record {
	if r == nil || len(r.Layers) >= layerCacheThreshold {
		return nil
	}
	own := *r
	own.Layers = slices.Clone(r.Layers)
	return &own
}

const stepsPerInsert = 100

// Intend records steps before the host is touched, and sets their IDs. Store their blobs first, e.g. with PutBytes.
func (tx *Tx) Intend(steps []*Step) error {
	for some := range slices.Chunk(steps, stepsPerInsert) {
		if err := tx.storeGlyphs(some); err != nil {
			return err
		}
		if err := tx.insertSteps(some); err != nil {
			return err
		}
	}
	return nil
}

func (tx *Tx) insertSteps(steps []*Step) error {
	made := make([]intent, len(steps))
	rows := make([]any, 0, 10*len(steps))
	for i, s := range steps {
		var err error
		if made[i], rows, err = tx.appendStepRow(s, rows); err != nil {
			return fmt.Errorf("journal step on %q: %w", s.Resource, err)
		}
	}
	first, _, err := tx.c.insertRows("INSERT INTO steps (run, lineage, leaf, sort, resource, before, after, inverse, expect, ledger)", 10, rows)
	if err != nil {
		return fmt.Errorf("journal steps: %w", err)
	}
	rows = rows[:0]
	for i, s := range steps {
		s.ID, s.Status = first+int64(i), Intended
		tx.j.intents[s.ID] = &made[i]
		if err := tx.dropForeignLog(s); err != nil {
			return fmt.Errorf("journal step on %q: %w", s.Resource, err)
		}
		if rows, err = tx.appendGlyphRows(s, made[i].lineage, rows); err != nil {
			return fmt.Errorf("journal step on %q: %w", s.Resource, err)
		}
	}
	_, _, err = tx.c.insertRows("INSERT INTO step_glyphs (step, position, op, key, cid, old, new, leaf, changed, reason)", 10, rows)
	return wrap(err, "journal steps")
}

// appendStepRow validates a step and appends its columns to rows.
func (tx *Tx) appendStepRow(s *Step, rows []any) (intent, []any, error) {
	if err := checkStep(s); err != nil {
		return intent{}, nil, err
	}
	if err := tx.requireBlobs("the step", stepBodies(s, true)...); err != nil {
		return intent{}, nil, err
	}
	lineage, err := tx.lineageID(s.Lineage)
	if err != nil {
		return intent{}, nil, err
	}
	before, err1 := tx.encodeRecord(s.Before)
	after, err2 := tx.encodeRecord(s.After)
	ledger, err3 := encodeLedger(s.Ledger)
	if err := errors.Join(err1, err2, err3); err != nil {
		return intent{}, nil, err
	}
	rows = append(rows, s.Run, lineage, s.Leaf, s.Sort, s.Resource, stringOrNull(before), stringOrNull(after), jsonOrNull(s.Inverse), jsonOrNull(s.Expect), stringOrNull(ledger))
	in := intent{run: s.Run, lineage: lineage, ledger: ledger, changed: changedFlags(s), record: cloneSmallRecord(s.After)}
	if in.record == nil {
		in.after = after
	}
	return in, rows, nil
}

func (tx *Tx) appendGlyphRows(s *Step, lineage int64, rows []any) ([]any, error) {
	for i := range s.Glyphs {
		g := &s.Glyphs[i]
		if !g.CrossesLineages() {
			if err := tx.checkOwner(g.Key, lineage); err != nil {
				return nil, err
			}
		}
		was, err1 := tx.glyphID(g.Old)
		is, err2 := tx.glyphID(g.New)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		rows = append(rows, s.ID, i, string(g.Op), string(g.Key), string(g.CID), idOrNull(was), idOrNull(is), g.Leaf, g.Changed, g.Reason)
	}
	return rows, nil
}

// checkOwner refuses a key that belongs to another lineage.
func (tx *Tx) checkOwner(key scrolls.Key, lineage int64) error {
	if tx.lineageCount == 0 {
		var err error
		if tx.lineageCount, err = tx.c.queryInt("SELECT count(*) FROM lineages"); err != nil {
			return err
		}
	}
	if tx.lineageCount == 1 {
		return nil
	}
	var name string
	owned, err := tx.c.queryRow([]any{&name}, `SELECT l.name FROM applied a JOIN lineages l ON l.id = a.lineage
		WHERE a.key = ? AND a.lineage <> ?`, key, lineage)
	if owned {
		err = &OwnedError{key, name}
	}
	return err
}

// checkStep refuses a step that could not be read back, or not be reversed.
func checkStep(s *Step) error {
	for _, r := range []*Record{s.Before, s.After} {
		if r != nil && (r.Sort != s.Sort || r.Resource != s.Resource) {
			return fmt.Errorf("its record is of %s:%s", r.Sort, r.Resource)
		}
	}
	for _, c := range s.Ledger {
		for _, e := range []*Entry{c.Before, c.After} {
			if e != nil && (e.Sort != c.Sort || e.Resource != c.Resource) {
				return fmt.Errorf("an entry of %s:%s is of %s:%s", c.Sort, c.Resource, e.Sort, e.Resource)
			}
		}
	}
	for _, g := range s.Glyphs {
		if (g.Op == Remove) == g.New.HasOwnShare() {
			return fmt.Errorf("%s of %s does not fit what is declared after it", g.Op, g.Key)
		}
	}
	return checkJSON("step", stepBodies(s, false)...) // layers are checked when they are encoded
}

// stepBodies returns the JSON values that a reconciler put into a step, including each Layer.Inverse if layers is set.
func stepBodies(s *Step, layers bool) []json.RawMessage {
	return appendBodies(make([]json.RawMessage, 0, 8), s, layers)
}

func appendBodies(bodies []json.RawMessage, s *Step, layers bool) []json.RawMessage {
	bodies = append(bodies, s.Inverse, s.Expect)
	for _, r := range []*Record{s.Before, s.After} {
		if r == nil {
			continue
		}
		bodies = append(bodies, r.Found, r.After)
		for i := 0; layers && i < len(r.Layers); i++ {
			bodies = append(bodies, r.Layers[i].Inverse)
		}
	}
	for _, c := range s.Ledger {
		for _, e := range []*Entry{c.Before, c.After} {
			if e != nil {
				bodies = append(bodies, e.Body)
			}
		}
	}
	return bodies
}

func changedFlags(s *Step) []bool {
	all := make([]bool, len(s.Glyphs))
	for i, g := range s.Glyphs {
		all[i] = g.Changed
	}
	return all
}
