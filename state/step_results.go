package state

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// Done records that steps succeeded, oldest first. It stores each step's After as the resource's record, applies
// its ledger changes, and updates the applied set. After, Ledger and Changed may have changed since Intend.
func (tx *Tx) Done(steps ...*Step) error {
	same := doneBatch{touched: map[[2]string]bool{}}
	for _, s := range steps {
		in, err := tx.takeIntent(s)
		var amend sql.NullString
		if err == nil {
			amend, err = tx.encodeAmendment(s, in)
		}
		isApart := amend.Valid || slices.ContainsFunc(s.Glyphs, StepGlyph.CrossesLineages)
		if err == nil && (isApart || !same.accepts(s, in)) {
			err = tx.finishBatch(&same)
			same.steps = same.steps[:0]
			clear(same.touched)
		}
		switch {
		case err != nil:
		case isApart:
			err = tx.finishStep(s, in.lineage, amend)
		default:
			same.add(s, in)
		}
		if err != nil {
			return fmt.Errorf("journal end of step %d: %w", s.ID, err)
		}
		tx.j.opCounts.add(in.run, s)
	}
	return wrap(tx.finishBatch(&same), "journal end of steps")
}

// A doneBatch collects consecutive steps that are unchanged since Intend, so that a few SQL statements can mark them
// all as done. No resource or key occurs twice in a batch, because the order would then matter.
type doneBatch struct {
	steps        []*Step
	run, lineage int64
	touched      map[[2]string]bool
}

// maxDoneBatch limits a doneBatch, because SQLite holds the pages that one statement overwrites in memory.
const maxDoneBatch = 1000

func (a *doneBatch) accepts(s *Step, in intent) bool {
	if len(a.steps) == 0 {
		return true
	}
	return len(a.steps) < maxDoneBatch && a.run == in.run && a.lineage == in.lineage && s.ID == a.steps[len(a.steps)-1].ID+1 &&
		!a.touched[[2]string{s.Sort, s.Resource}] &&
		!slices.ContainsFunc(s.Glyphs, func(g StepGlyph) bool { return a.touched[[2]string{"", string(g.Key)}] })
}

func (a *doneBatch) add(s *Step, in intent) {
	a.run, a.lineage, a.steps = in.run, in.lineage, append(a.steps, s)
	a.touched[[2]string{s.Sort, s.Resource}] = true
	for i := range s.Glyphs {
		a.touched[[2]string{"", string(s.Glyphs[i].Key)}] = true
	}
}

// These statements complete a range of steps, and update the records and the applied set from their intents.
const (
	endStepsSQL = `INSERT INTO step_ends (step, status, at, detail) SELECT id, 'done', ?, '' FROM steps WHERE id BETWEEN ? AND ?`

	dropRecordsSQL = `DELETE FROM records WHERE id IN (SELECT r.id FROM steps s CROSS JOIN records r ON r.sort = s.sort AND r.resource = s.resource
		WHERE s.id BETWEEN ? AND ? AND s.after IS NULL)`
	setRecordsSQL = `INSERT INTO records (sort, resource, body) SELECT sort, resource, after FROM steps WHERE id BETWEEN ? AND ? AND after IS NOT NULL
		ON CONFLICT (sort, resource) DO UPDATE SET body = excluded.body`

	dropAppliedSQL = `DELETE FROM applied WHERE lineage = ? AND key IN (SELECT key FROM step_glyphs WHERE step BETWEEN ? AND ? AND new IS NULL)`
	setAppliedSQL  = insertAppliedSQL + `
		SELECT g.key, s.lineage, g.leaf, g.new, s.sort, s.resource, s.id, g.position, ?, g.changed
		FROM step_glyphs g CROSS JOIN steps s ON s.id = g.step WHERE g.step BETWEEN ? AND ? AND g.new IS NOT NULL ` + replaceAppliedSQL
)

func (tx *Tx) finishBatch(a *doneBatch) error {
	if len(a.steps) == 0 {
		return nil
	}
	first, last := a.steps[0].ID, a.steps[len(a.steps)-1].ID
	ifAny := func(needs func(*Step) bool, statement string, args ...any) (int64, error) { // each statement scans the batch, so skip needless ones
		if !slices.ContainsFunc(a.steps, needs) {
			return 0, nil
		}
		return tx.c.exec(statement, append(args, first, last)...)
	}
	_, err1 := tx.c.exec(endStepsSQL, tx.now.UnixNano(), first, last)
	_, err2 := ifAny(func(s *Step) bool { return s.After == nil }, dropRecordsSQL)
	_, err3 := ifAny(func(s *Step) bool { return s.After != nil }, setRecordsSQL)
	_, err4 := ifAny((*Step).removesGlyph, dropAppliedSQL, a.lineage)
	set, err5 := ifAny((*Step).declaresGlyph, setAppliedSQL, tx.nextRevision[[2]int64{a.run, a.lineage}])
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil {
		return err
	}
	for _, s := range a.steps {
		for i := range s.Glyphs {
			if s.Glyphs[i].New != nil {
				set--
			}
		}
		if err := tx.applyLedgerChanges(s); err != nil {
			return err
		}
		s.Status = Done
	}
	if set == 0 {
		return nil
	}
	for _, s := range a.steps { // some rows were not written, so a key belongs to another lineage
		for i := range s.Glyphs {
			if err := tx.checkOwner(s.Glyphs[i].Key, a.lineage); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Step) removesGlyph() bool {
	return slices.ContainsFunc(s.Glyphs, func(g StepGlyph) bool { return g.New == nil })
}

func (s *Step) declaresGlyph() bool {
	return slices.ContainsFunc(s.Glyphs, func(g StepGlyph) bool { return g.New != nil })
}

// finishStep marks one step as done. Unlike finishBatch, it handles amendments, and keys that lineages share.
func (tx *Tx) finishStep(s *Step, lineage int64, amend sql.NullString) error {
	after, err := tx.encodeRecord(s.After)
	if err := errors.Join(err, checkStep(s), tx.requireBlobs("the step", stepBodies(s, true)...)); err != nil {
		return err
	}
	if err := tx.insertStepEnd(s.ID, Done, "", amend); err != nil {
		return err
	}
	if err := tx.setRecord(s.Sort, s.Resource, after); err != nil {
		return err
	}
	if err := tx.applyLedgerChanges(s); err != nil {
		return err
	}
	for i := range s.Glyphs {
		if err := tx.updateApplied(s, lineage, i); err != nil {
			return err
		}
	}
	s.Status = Done
	return nil
}

func (tx *Tx) applyLedgerChanges(s *Step) error {
	for _, c := range s.Ledger {
		if err := tx.setLedgerEntry(c.Sort, c.Resource, c.After); err != nil {
			return err
		}
	}
	return nil
}

// takeIntent returns an unfinished step's fields as Intend stored them, and drops them from the cache.
func (tx *Tx) takeIntent(s *Step) (intent, error) {
	if in, ok := tx.j.intents[s.ID]; ok {
		delete(tx.j.intents, s.ID)
		return *in, nil
	}
	var in intent
	var end sql.NullString
	ok, err := tx.c.queryRow([]any{&in.run, &in.lineage, &in.after, &in.ledger, &end},
		"SELECT run, lineage, after, ledger, (SELECT max(status) FROM step_ends WHERE step = id) FROM steps WHERE id = ?", s.ID)
	if err != nil {
		return in, err
	}
	if !ok || end.Valid {
		return in, fmt.Errorf("it is %s, not intended", cmp.Or(end.String, "not journaled"))
	}
	err = tx.c.query(func(scan scanner) error {
		var changed bool
		err := scan(&changed)
		in.changed = append(in.changed, changed)
		return err
	}, "SELECT changed FROM step_glyphs WHERE step = ? ORDER BY position", s.ID)
	return in, err
}

// encodeAmendment encodes the step's fields that changed since Intend; NULL if none did.
func (tx *Tx) encodeAmendment(s *Step, in intent) (sql.NullString, error) {
	record, err1 := tx.encodeRecordIfChanged(s.After, in)
	ledger, err2 := encodeLedger(s.Ledger)
	if err := errors.Join(err1, err2); err != nil {
		return sql.NullString{}, err
	}
	a := amendment{Record: record}
	if ledger != in.ledger {
		a.Ledger = json.RawMessage(cmp.Or(ledger.String, "null"))
	}
	if changed := changedFlags(s); !slices.Equal(changed, in.changed) {
		if len(changed) != len(in.changed) {
			return sql.NullString{}, errors.New("it has other glyphs than intended")
		}
		a.Changed = changed
	}
	if a.Record == nil && a.Ledger == nil && a.Changed == nil {
		return sql.NullString{}, nil
	}
	body, err := encode(a)
	return sql.NullString{String: string(body), Valid: true}, err
}

// encodeRecordIfChanged encodes r, a step's After. It returns nil if r is unchanged since Intend.
func (tx *Tx) encodeRecordIfChanged(r *Record, in intent) (json.RawMessage, error) {
	if in.hasRecord(r) {
		return nil, nil
	}
	after, err := tx.encodeRecord(r)
	if err == nil && in.record != nil {
		in.after, err = tx.encodeRecord(in.record)
	}
	if err != nil || after == in.after {
		return nil, err
	}
	return json.RawMessage(cmp.Or(after.String, "null")), nil
}

func (tx *Tx) insertStepEnd(step int64, status Status, detail string, amend sql.NullString) error {
	_, err := tx.c.insertRow("INSERT INTO step_ends (step, status, at, detail, amend) VALUES (?, ?, ?, ?, ?)",
		step, status, tx.now.UnixNano(), detail, amend)
	return err
}

func (tx *Tx) setRecord(sort, resource string, body sql.NullString) error {
	return tx.setBody("records", sort, resource, body.Valid, body)
}

func (tx *Tx) setLedgerEntry(sort, resource string, e *Entry) error {
	if e == nil {
		if err := tx.clearStuck(sort, resource); err != nil {
			return err
		}
		return tx.setBody("ledger", sort, resource, false, nil)
	}
	return tx.setBody("ledger", sort, resource, true, jsonOrNull(e.Body))
}

func (tx *Tx) ledgerEntry(sort, resource string) (*Entry, error) {
	var body sql.NullString
	ok, err := tx.c.queryRow([]any{&body}, "SELECT body FROM ledger WHERE sort = ? AND resource = ?", sort, resource)
	if err != nil || !ok {
		return nil, err
	}
	return &Entry{sort, resource, columnJSON(body)}, nil
}

// setBody writes a resource's row in the records or ledger table. If there is false, it deletes the row.
func (tx *Tx) setBody(table, sort, resource string, there bool, body any) error {
	if !there {
		_, err := tx.c.exec("DELETE FROM "+table+" WHERE sort = ? AND resource = ?", sort, resource)
		return err
	}
	_, err := tx.c.insertRow("INSERT INTO "+table+` (sort, resource, body) VALUES (?, ?, ?)
		ON CONFLICT (sort, resource) DO UPDATE SET body = excluded.body`, sort, resource, body)
	return err
}

// updateApplied updates the applied set for the i-th glyph of a finished step.
func (tx *Tx) updateApplied(s *Step, lineage int64, i int) error {
	g := &s.Glyphs[i]
	if g.CrossesLineages() {
		if err := tx.takeOver(g.Key, lineage); err != nil {
			return err
		}
	}
	if g.New == nil {
		_, err := tx.c.exec("DELETE FROM applied WHERE key = ? AND lineage = ?", g.Key, lineage)
		return err
	}
	glyph, err := tx.glyphID(g.New)
	if err != nil {
		return err
	}
	err = tx.putApplied(appliedRow{
		key: g.Key, lineage: lineage, leaf: g.Leaf, glyph: glyph, sort: s.Sort, resource: s.Resource,
		step: s.ID, position: i, changed: g.Changed,
	})
	if err != nil || g.New.HasOwnShare() {
		return err
	}
	return tx.handOver(g.New, lineage)
}

// MarkUndoPending records that a step's undo failed. The next run tries again.
func (tx *Tx) MarkUndoPending(s *Step) error {
	_, err := tx.c.exec("INSERT INTO owed (step) VALUES (?) ON CONFLICT (step) DO NOTHING", s.ID)
	return wrap(err, "journal that step %d is still to undo", s.ID)
}

// MarkIrreversible records that a step cannot be undone. It counts as done, and no later run retries its undo.
func (tx *Tx) MarkIrreversible(s *Step) error {
	if s.Status != Done {
		if err := tx.Done(s); err != nil {
			return err
		}
	}
	_, err := tx.c.exec("DELETE FROM owed WHERE step = ?", s.ID)
	return wrap(err, "journal that step %d stands", s.ID)
}

// Reverse records that an intended or done step was undone. It restores the record and the ledger, and recomputes
// the step's keys in the applied set. Reverse the newest step first.
func (tx *Tx) Reverse(s *Step, detail string) error {
	return wrap(tx.reverse(s, detail), "journal the undo of step %d", s.ID)
}

func (tx *Tx) reverse(s *Step, detail string) error {
	var end sql.NullString
	ok, err := tx.c.queryRow([]any{&end}, "SELECT (SELECT max(status) FROM step_ends WHERE step = id) FROM steps WHERE id = ?", s.ID)
	if err != nil {
		return err
	}
	if !ok || (end.Valid && Status(end.String) != Done) {
		return fmt.Errorf("it is %s", cmp.Or(end.String, "not journaled"))
	}
	before, err := tx.encodeRecord(s.Before)
	if err != nil {
		return err
	}
	delete(tx.j.intents, s.ID)
	tx.j.opCounts = opCounter{}
	if err := tx.insertStepEnd(s.ID, Reversed, detail, sql.NullString{}); err != nil {
		return err
	}
	if _, err := tx.c.exec("DELETE FROM owed WHERE step = ?", s.ID); err != nil {
		return err
	}
	if err := tx.NoteUndo(s.ID, ""); err != nil {
		return err
	}
	if err := tx.setRecord(s.Sort, s.Resource, before); err != nil {
		return err
	}
	for _, c := range slices.Backward(s.Ledger) {
		now, err := tx.ledgerEntry(c.Sort, c.Resource)
		if err == nil && !c.Overtaken(now) {
			err = tx.setLedgerEntry(c.Sort, c.Resource, c.Before)
		}
		if err != nil {
			return err
		}
	}
	for _, g := range s.Glyphs {
		if err := tx.recomputeApplied(g.Key); err != nil {
			return err
		}
	}
	s.Status, s.Detail = Reversed, detail
	return nil
}
