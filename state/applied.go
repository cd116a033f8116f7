package state

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"

	"golem/scrolls"
)

// An appliedRow is one row of the applied set, the table of keys that golem currently manages.
type appliedRow struct {
	key            scrolls.Key
	lineage        int64
	leaf           string
	glyph          int64
	sort, resource string
	step           int64
	position       int
	revision       int
	changed        bool
}

const (
	insertAppliedSQL  = "INSERT INTO applied (key, lineage, leaf, glyph, sort, resource, step, position, revision, changed) "
	replaceAppliedSQL = `ON CONFLICT (key) DO UPDATE SET leaf = excluded.leaf, glyph = excluded.glyph, sort = excluded.sort,
		resource = excluded.resource, step = excluded.step, position = excluded.position,
		revision = excluded.revision, changed = excluded.changed WHERE lineage = excluded.lineage`
)

// putApplied inserts or updates a row of the applied set. It fails if the key belongs to another lineage.
func (tx *Tx) putApplied(r appliedRow) error {
	n, err := tx.c.exec(insertAppliedSQL+"VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?) "+replaceAppliedSQL,
		r.key, r.lineage, r.leaf, r.glyph, r.sort, r.resource, r.step, r.position, r.revision, r.changed)
	if err == nil && n == 0 {
		err = tx.checkOwner(r.key, r.lineage)
	}
	return err
}

// recomputeApplied recomputes one key's row of the applied set from the steps.
func (tx *Tx) recomputeApplied(key scrolls.Key) error {
	rows, err := computeApplied(tx.c, key)
	if err != nil {
		return err
	}
	if _, err := tx.c.exec("DELETE FROM applied WHERE key = ?", key); err != nil {
		return err
	}
	if r, ok := rows[key]; ok {
		return tx.putApplied(r)
	}
	return nil
}

// computeApplied rebuilds the applied set from the history. Each key's row comes from its last done step that was not
// reversed, plus any later moves. A non-empty key limits the result to that key.
func computeApplied(c *conn, key scrolls.Key) (map[scrolls.Key]appliedRow, error) {
	rows := map[scrolls.Key]appliedRow{}
	steps, moves, args := doneStepsQuery+" ORDER BY g.step, g.position", keyMovesQuery, []any(nil)
	if key != "" { // only the key's last step matters
		steps, moves, args = doneStepsQuery+" AND g.key = ? ORDER BY g.step DESC, g.position DESC LIMIT 1", keyMovesQuery+" WHERE key = ?", []any{key}
	}
	err := c.query(func(scan scanner) error {
		var r appliedRow
		var glyph, revision sql.NullInt64
		var amend []byte
		err := scan(&r.key, &r.lineage, &r.leaf, &glyph, &r.sort, &r.resource, &r.step, &r.position, &revision, &r.changed, &amend)
		if err != nil {
			return err
		}
		r.glyph, r.revision = glyph.Int64, int(revision.Int64)
		var a amendment
		if amend != nil {
			if err := json.Unmarshal(amend, &a); err != nil {
				return c.damagedError(fmt.Sprintf("the end of step %d cannot be decoded", r.step), err)
			}
		}
		if r.position < len(a.Changed) {
			r.changed = a.Changed[r.position]
		}
		rows[r.key] = r
		if !glyph.Valid {
			delete(rows, r.key)
		}
		return nil
	}, steps, args...)
	if err == nil {
		err = c.rewriteAppliedPaths(rows)
	}
	if err != nil {
		return nil, err
	}
	return rows, applyKeyMoves(c, rows, moves+" ORDER BY id", args)
}

const doneStepsQuery = `SELECT g.key, s.lineage, g.leaf, g.new, s.sort, s.resource, g.step, g.position,
		coalesce(r.number, CAST(p.value AS INTEGER)), g.changed, e.amend ` + fromDoneSteps

const fromDoneSteps = `FROM step_glyphs g JOIN steps s ON s.id = g.step JOIN step_ends e ON e.step = g.step AND e.status = 'done'
	LEFT JOIN revisions r ON r.run = s.run LEFT JOIN meta p ON p.name = '` + prunedRowPrefix + `' || s.run
	WHERE NOT EXISTS (SELECT 1 FROM step_ends x WHERE x.step = g.step AND x.status = 'reversed')`

const keyMovesQuery = "SELECT key, step, lineage, leaf, glyph FROM moves"

// applyKeyMoves updates rows for keys that moved to another leaf or lineage after they were applied.
func applyKeyMoves(c *conn, rows map[scrolls.Key]appliedRow, moves string, args []any) error {
	return c.query(func(scan scanner) error {
		var m appliedRow
		var glyph sql.NullInt64
		if err := scan(&m.key, &m.step, &m.lineage, &m.leaf, &glyph); err != nil {
			return err
		}
		r, ok := rows[m.key]
		if !ok || r.step != m.step {
			return nil
		}
		r.lineage, r.leaf = m.lineage, m.leaf
		if glyph.Valid {
			r.glyph = glyph.Int64
		}
		rows[m.key] = r
		return nil
	}, moves, args...)
}

// UpdateGlyph records a change that does not touch the host: a key moved to another leaf, or its glyph changed in a way
// that keeps its content id. A nil g keeps the stored glyph.
func (tx *Tx) UpdateGlyph(lineage string, key scrolls.Key, leaf string, g *scrolls.Glyph) error {
	id, err := tx.lineageID(lineage)
	if err == nil && g.HasForeignShare() {
		err = tx.takeOver(key, id)
	}
	if err != nil {
		return err
	}
	return tx.move(key, id, id, leaf, g)
}

// MoveKey transfers a managed key to another lineage, both in the applied set and in its resource's record.
func (tx *Tx) MoveKey(key scrolls.Key, from, to, leaf string) error {
	was, err1 := tx.lineageID(from)
	is, err2 := tx.lineageID(to)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	return tx.moveWithLayer(key, was, is, leaf, nil)
}

// moveWithLayer moves a key between the lineages with the ids was and is. A nil g keeps the stored glyph.
func (tx *Tx) moveWithLayer(key scrolls.Key, was, is int64, leaf string, g *scrolls.Glyph) error {
	glyph, err := tx.glyphID(g)
	if err == nil {
		err = tx.move(key, was, is, leaf, g)
	}
	if err != nil {
		return err
	}
	var sort, resource string
	var body sql.NullString
	ok, err := tx.c.queryRow([]any{&sort, &resource, &body}, `SELECT r.sort, r.resource, r.body FROM applied a
		JOIN records r ON r.sort = a.sort AND r.resource = a.resource WHERE a.key = ?`, key)
	if err != nil || !ok {
		return err
	}
	var rec recordBody
	if err := json.Unmarshal([]byte(body.String), &rec); err != nil {
		return tx.c.damagedError(fmt.Sprintf("the record of %q cannot be decoded", resource), err)
	}
	for i, l := range rec.Layers {
		if l.Key == key {
			rec.Layers[i].Lineage, rec.Layers[i].Glyph = is, cmp.Or(glyph, l.Glyph)
		}
	}
	data, err := encode(rec)
	if err != nil {
		return err
	}
	return tx.setRecord(sort, resource, sql.NullString{String: string(data), Valid: true})
}

func (tx *Tx) move(key scrolls.Key, was, is int64, leaf string, g *scrolls.Glyph) error {
	glyph, err := tx.glyphID(g)
	if err != nil {
		return err
	}
	n, err := tx.c.exec("UPDATE applied SET lineage = ?, leaf = ?, glyph = coalesce(nullif(?, 0), glyph) WHERE key = ? AND lineage = ?",
		is, leaf, glyph, key, was)
	if err == nil && n == 0 {
		err = ErrMissing
	}
	if err == nil {
		_, err = tx.c.insertRow(`INSERT INTO moves (key, step, lineage, leaf, glyph, at)
			SELECT key, step, ?, ?, nullif(?, 0), ? FROM applied WHERE key = ?`, is, leaf, glyph, tx.now.UnixNano(), key)
	}
	return wrap(err, "move %s", key)
}
