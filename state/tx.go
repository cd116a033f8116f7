package state

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"golem/scrolls"
)

// A Tx is one transaction. It is valid only inside the function that Do calls.
type Tx struct {
	j        *Journal
	c        *conn
	now      time.Time
	numbers  map[string]int64         // of lineages
	glyphs   map[*scrolls.Glyph]int64 // the journal's: a glyph never changes once it is loaded
	lineages int64                    // how many there are; 0: not counted
	// becomes has the revision of a run that this transaction will commit, by the run's ID and its lineage's number.
	becomes map[[2]int64]int64
}

// lineage returns the number of a lineage, and makes its row if there is none.
func (tx *Tx) lineage(name string) (int64, error) {
	if id := tx.numbers[name]; id != 0 {
		return id, nil
	}
	if name == "" {
		return 0, errors.New("journal the scroll: it has no name")
	}
	id, err := tx.c.number("SELECT id FROM lineages WHERE name = ?", name)
	if err == nil && id == 0 {
		id, err = tx.c.exec("INSERT INTO lineages (name) VALUES (?)", name)
		tx.lineages = 0
	}
	if err != nil {
		return 0, fmt.Errorf("journal the scroll %q: %w", name, err)
	}
	tx.numbers[name] = id
	return id, nil
}

// glyph returns the number of a glyph, which is stored once however often it is written; 0 for none.
func (tx *Tx) glyph(g *scrolls.Glyph) (int64, error) {
	if g == nil || tx.glyphs[g] != 0 {
		return tx.glyphs[g], nil
	}
	id, err := tx.storeGlyph(g)
	if err != nil {
		return 0, fmt.Errorf("journal %s: %w", g.Key, err)
	}
	tx.j.known.wrote(id, g)
	return id, nil
}

func (tx *Tx) storeGlyph(g *scrolls.Glyph) (int64, error) {
	body, err := g.MarshalStored()
	if err != nil {
		return 0, err
	}
	digest := hashOf(body)
	first, added, err := tx.c.insert(newGlyph, 2, []any{digest, string(body)})
	if err == nil && added == 0 {
		first, err = tx.c.number(glyphNumber, digest)
	}
	return first, err
}

const (
	newGlyph    = "INSERT OR IGNORE INTO glyphs (digest, body)" // with a conflict clause, SQLite would copy each page that it changes
	glyphNumber = "SELECT id FROM glyphs WHERE digest = ?"
)

// storeGlyphs stores together the glyphs that steps declare, and remembers their numbers.
func (tx *Tx) storeGlyphs(steps []*Step) error {
	glyphs, rows := make([]*scrolls.Glyph, 0, len(steps)), make([]any, 0, 2*len(steps))
	var body []byte
	for _, s := range steps {
		for i := range s.Glyphs {
			g := s.Glyphs[i].New
			if g == nil || tx.glyphs[g] != 0 {
				continue
			}
			var err error
			if body, err = g.AppendStored(body[:0]); err != nil {
				return fmt.Errorf("journal %s: %w", g.Key, err)
			}
			glyphs, rows = append(glyphs, g), append(rows, hashOf(body), string(body))
		}
	}
	first, added, err := tx.c.insert(newGlyph, 2, rows)
	for i, g := range glyphs {
		id := first + int64(i)
		if err == nil && added < int64(len(glyphs)) { // some were stored before
			id, err = tx.c.number(glyphNumber, rows[2*i])
		}
		if err != nil {
			return fmt.Errorf("journal %s: %w", g.Key, err)
		}
		tx.j.known.wrote(id, g)
	}
	return nil
}

// Begin writes that a run began and gives it its ID. It belongs in the transaction of the first intents, so
// that a run that does nothing leaves nothing. While an earlier run is unsettled, only a recovery may begin.
func (tx *Tx) Begin(run *Run) error {
	if run.Command != "recover" {
		dead, err := tx.c.number(deadRun)
		if err != nil {
			return err
		}
		if dead != 0 {
			return &UnsettledError{dead}
		}
	}
	lineage, err := tx.lineage(run.Lineage)
	if err != nil {
		return err
	}
	if run.Started.IsZero() {
		run.Started = tx.now
	}
	run.PID, run.Machine = cmp.Or(run.PID, tx.j.o.PID), cmp.Or(run.Machine, tx.j.o.Machine)
	run.ID, err = tx.c.exec(`INSERT INTO runs
		(lineage, command, started, uid, sudo_user, version, boot_id, machine, pid, source, digest, target)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		lineage, run.Command, run.Started.UnixNano(), run.UID, run.SudoUser, run.Version, run.BootID,
		run.Machine, run.PID, run.Source, run.Digest, run.Target)
	if err == nil {
		err = tx.noteOrigin(run)
	}
	tx.j.tally = tally{run.ID, map[Op]int{}}
	return wrap(err, "journal run")
}

// endRun says that a run ended without a revision.
func (tx *Tx) endRun(run int64, outcome Outcome) error {
	_, err := tx.c.exec("INSERT INTO run_ends (run, at, outcome) VALUES (?, ?, ?)", run, tx.now.UnixNano(), outcome)
	return wrap(err, "end run %d", run)
}

// LeafEnd says how a leaf of a run ended. From then on, recovery leaves the leaf alone.
func (tx *Tx) LeafEnd(run int64, o LeafOutcome) error {
	body, err := encode(o)
	if err == nil {
		_, err = tx.c.exec("INSERT INTO leaf_ends (run, leaf, outcome, body) VALUES (?, ?, ?, ?)", run, o.Leaf, o.Outcome, string(body))
	}
	return wrap(err, "end leaf %s of run %d", o.Leaf, run)
}

// BindLineage binds a defaulted name to the directory it was first applied from; an empty dir frees it.
func (tx *Tx) BindLineage(name, dir string) error {
	id, err := tx.lineage(name)
	if err == nil {
		_, err = tx.c.change("UPDATE lineages SET dir = ? WHERE id = ?", dir, id)
	}
	return wrap(err, "bind the scroll %q", name)
}

// RenameLineage gives a lineage another name, throughout its history.
func (tx *Tx) RenameLineage(old, name string) error {
	taken, err := tx.c.number("SELECT id FROM lineages WHERE name = ?", name)
	if err != nil {
		return err
	}
	if taken != 0 || name == "" {
		return fmt.Errorf("rename %q: there is a scroll %q already", old, name)
	}
	n, err := tx.c.change("UPDATE lineages SET name = ? WHERE name = ?", name, old)
	if err == nil && n == 0 {
		err = ErrMissing
	}
	if err != nil {
		return fmt.Errorf("rename the scroll %q: %w", old, err)
	}
	delete(tx.numbers, old)
	return wrap(tx.renameLineageRows(old, name), "rename the scroll %q", old)
}

// Keep records something that golem displaced and gives it its ID. Its bytes must have been put before.
func (tx *Tx) Keep(k *Kept) error {
	if err := tx.needBlobs("what is kept of "+k.Path, k.Node); err != nil {
		return err
	}
	if k.Blob != "" {
		err := tx.needBlob(k.Blob)
		if w := tx.j.blobs.waiting[k.Blob]; w != nil { // the row of what is kept refers to that of its bytes
			err = tx.rows(map[string]*waiting{k.Blob: w})
		}
		if err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
	}
	if k.At.IsZero() {
		k.At = tx.now
	}
	var err error
	k.ID, err = tx.c.exec(`INSERT INTO kept (at, run, step, path, node, blob, size, reason)
		VALUES (?, nullif(?, 0), nullif(?, 0), ?, ?, nullif(?, ''), ?, ?)`,
		k.At.UnixNano(), k.Run, k.Step, k.Path, null(k.Node), k.Blob, k.Size, k.Reason)
	return wrap(err, "keep %s", k.Path)
}

// SetDue records that a trigger or check must still run. It belongs in the transaction of the step that calls
// for it.
func (tx *Tx) SetDue(d Due) error {
	lineage, err := tx.lineage(d.Lineage)
	if err == nil {
		err = checkJSON("due "+d.Name, d.Body)
	}
	if err == nil {
		_, err = tx.c.exec(`INSERT INTO due (lineage, leaf, name, step, body) VALUES (?, ?, ?, ?, ?)
			ON CONFLICT (lineage, leaf, name) DO UPDATE SET step = excluded.step, body = excluded.body`,
			lineage, d.Leaf, d.Name, d.Step, null(d.Body))
	}
	return wrap(err, "journal that %s is pending", d.Name)
}

// ClearDue records that it ran.
func (tx *Tx) ClearDue(d Due) error {
	lineage, err := tx.lineage(d.Lineage)
	if err == nil {
		_, err = tx.c.change("DELETE FROM due WHERE lineage = ? AND leaf = ? AND name = ?", lineage, d.Leaf, d.Name)
	}
	return wrap(err, "clear %s", d.Name)
}

// SetPending records that a run waits to be confirmed; nil, that none does.
func (tx *Tx) SetPending(p *Pending) error {
	_, err := tx.c.change("DELETE FROM pending")
	if err == nil && p != nil {
		if err = checkJSON("pending confirmation", p.Body); err == nil {
			_, err = tx.c.exec("INSERT INTO pending (id, run, body) VALUES (1, ?, ?)", p.Run, null(p.Body))
		}
	}
	return wrap(err, "journal pending confirmation")
}
