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
	j             *Journal
	c             *conn
	now           time.Time
	lineageIDs    map[string]int64         // by name
	knownGlyphIDs map[*scrolls.Glyph]int64 // shared with the journal's glyph cache
	lineageCount  int64                    // 0 until counted
	// nextRevision holds the revision number that WillCommit announced, by run id and lineage id.
	nextRevision map[[2]int64]int64
}

// lineageID returns the id of a lineage, creating its row if needed.
func (tx *Tx) lineageID(name string) (int64, error) {
	if id := tx.lineageIDs[name]; id != 0 {
		return id, nil
	}
	if name == "" {
		return 0, errors.New("journal the scroll: it has no name")
	}
	id, err := tx.c.queryInt("SELECT id FROM lineages WHERE name = ?", name)
	if err == nil && id == 0 {
		id, err = tx.c.insertRow("INSERT INTO lineages (name) VALUES (?)", name)
		tx.lineageCount = 0
	}
	if err != nil {
		return 0, fmt.Errorf("journal the scroll %q: %w", name, err)
	}
	tx.lineageIDs[name] = id
	return id, nil
}

// glyphID returns the id of a glyph, storing the glyph if it is new; 0 for nil.
func (tx *Tx) glyphID(g *scrolls.Glyph) (int64, error) {
	if g == nil || tx.knownGlyphIDs[g] != 0 {
		return tx.knownGlyphIDs[g], nil
	}
	id, err := tx.storeGlyph(g)
	if err != nil {
		return 0, fmt.Errorf("journal %s: %w", g.Key, err)
	}
	tx.j.glyphCache.addWritten(id, g)
	return id, nil
}

func (tx *Tx) storeGlyph(g *scrolls.Glyph) (int64, error) {
	body, err := g.MarshalStored()
	if err != nil {
		return 0, err
	}
	digest := hashOf(body)
	first, added, err := tx.c.insertRows(insertGlyphSQL, 2, []any{digest, string(body)})
	if err == nil && added == 0 {
		first, err = tx.c.queryInt(glyphIDQuery, digest)
	}
	return first, err
}

const (
	insertGlyphSQL = "INSERT OR IGNORE INTO glyphs (digest, body)" // ON CONFLICT would make SQLite copy each changed page
	glyphIDQuery   = "SELECT id FROM glyphs WHERE digest = ?"
)

// storeGlyphs inserts the new glyphs of several steps in bulk, and caches their ids.
func (tx *Tx) storeGlyphs(steps []*Step) error {
	glyphs, rows := make([]*scrolls.Glyph, 0, len(steps)), make([]any, 0, 2*len(steps))
	var body []byte
	for _, s := range steps {
		for i := range s.Glyphs {
			g := s.Glyphs[i].New
			if g == nil || tx.knownGlyphIDs[g] != 0 {
				continue
			}
			var err error
			if body, err = g.AppendStored(body[:0]); err != nil {
				return fmt.Errorf("journal %s: %w", g.Key, err)
			}
			glyphs, rows = append(glyphs, g), append(rows, hashOf(body), string(body))
		}
	}
	first, added, err := tx.c.insertRows(insertGlyphSQL, 2, rows)
	for i, g := range glyphs {
		id := first + int64(i)
		if err == nil && added < int64(len(glyphs)) { // some already existed, so the ids are not consecutive
			id, err = tx.c.queryInt(glyphIDQuery, rows[2*i])
		}
		if err != nil {
			return fmt.Errorf("journal %s: %w", g.Key, err)
		}
		tx.j.glyphCache.addWritten(id, g)
	}
	return nil
}

// Begin records the start of a run and sets its ID. Call it in the transaction of the first Intend, so that a run
// without changes writes nothing. After an interrupted run, only a recovery may begin.
func (tx *Tx) Begin(run *Run) error {
	if run.Command != "recover" {
		dead, err := tx.c.queryInt(interruptedRunQuery)
		if err != nil {
			return err
		}
		if dead != 0 {
			return &UnsettledError{dead}
		}
	}
	lineage, err := tx.lineageID(run.Lineage)
	if err != nil {
		return err
	}
	if run.Started.IsZero() {
		run.Started = tx.now
	}
	run.PID, run.Machine = cmp.Or(run.PID, tx.j.opts.PID), cmp.Or(run.Machine, tx.j.opts.Machine)
	run.ID, err = tx.c.insertRow(`INSERT INTO runs
		(lineage, command, started, uid, sudo_user, version, boot_id, machine, pid, source, digest, target)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		lineage, run.Command, run.Started.UnixNano(), run.UID, run.SudoUser, run.Version, run.BootID,
		run.Machine, run.PID, run.Source, run.Digest, run.Target)
	if err == nil {
		err = tx.storeOrigin(run)
	}
	tx.j.opCounts = opCounter{run.ID, map[Op]int{}}
	return wrap(err, "journal run")
}

func (tx *Tx) endRun(run int64, outcome Outcome) error {
	_, err := tx.c.insertRow("INSERT INTO run_ends (run, at, outcome) VALUES (?, ?, ?)", run, tx.now.UnixNano(), outcome)
	return wrap(err, "end run %d", run)
}

// LeafEnd records the outcome of a leaf. From then on, a recovery does not undo the leaf.
func (tx *Tx) LeafEnd(run int64, o LeafOutcome) error {
	body, err := encode(o)
	if err == nil {
		_, err = tx.c.insertRow("INSERT INTO leaf_ends (run, leaf, outcome, body) VALUES (?, ?, ?, ?)", run, o.Leaf, o.Outcome, string(body))
	}
	return wrap(err, "end leaf %s of run %d", o.Leaf, run)
}

// BindLineage ties an unnamed scroll to the directory it was first applied from. An empty dir removes the tie.
func (tx *Tx) BindLineage(name, dir string) error {
	id, err := tx.lineageID(name)
	if err == nil {
		_, err = tx.c.exec("UPDATE lineages SET dir = ? WHERE id = ?", dir, id)
	}
	return wrap(err, "bind the scroll %q", name)
}

// RenameLineage gives a lineage another name, throughout its history.
func (tx *Tx) RenameLineage(old, name string) error {
	taken, err := tx.c.queryInt("SELECT id FROM lineages WHERE name = ?", name)
	if err != nil {
		return err
	}
	if taken != 0 || name == "" {
		return fmt.Errorf("rename %q: there is a scroll %q already", old, name)
	}
	n, err := tx.c.exec("UPDATE lineages SET name = ? WHERE name = ?", name, old)
	if err == nil && n == 0 {
		err = ErrMissing
	}
	if err != nil {
		return fmt.Errorf("rename the scroll %q: %w", old, err)
	}
	delete(tx.lineageIDs, old)
	return wrap(tx.renameLineageRows(old, name), "rename the scroll %q", old)
}

// Keep records a backup and sets its ID. Store the backup's blob first, e.g. with PutFile.
func (tx *Tx) Keep(k *Kept) error {
	if err := tx.requireBlobs("what is kept of "+k.Path, k.Node); err != nil {
		return err
	}
	if k.Blob != "" {
		err := tx.requireBlob(k.Blob)
		if w := tx.j.blobs.pending[k.Blob]; w != nil { // the backup's row has a foreign key to the blob's row
			err = tx.insertBlobRows(map[string]*pendingBlob{k.Blob: w})
		}
		if err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
	}
	if k.At.IsZero() {
		k.At = tx.now
	}
	var err error
	k.ID, err = tx.c.insertRow(`INSERT INTO kept (at, run, step, path, node, blob, size, reason)
		VALUES (?, nullif(?, 0), nullif(?, 0), ?, ?, nullif(?, ''), ?, ?)`,
		k.At.UnixNano(), k.Run, k.Step, k.Path, jsonOrNull(k.Node), k.Blob, k.Size, k.Reason)
	return wrap(err, "keep %s", k.Path)
}

// SetDue records that a trigger or check must still run. Call it in the transaction of the step that causes it.
func (tx *Tx) SetDue(d Due) error {
	lineage, err := tx.lineageID(d.Lineage)
	if err == nil {
		err = checkJSON("due "+d.Name, d.Body)
	}
	if err == nil {
		_, err = tx.c.insertRow(`INSERT INTO due (lineage, leaf, name, step, body) VALUES (?, ?, ?, ?, ?)
			ON CONFLICT (lineage, leaf, name) DO UPDATE SET step = excluded.step, body = excluded.body`,
			lineage, d.Leaf, d.Name, d.Step, jsonOrNull(d.Body))
	}
	return wrap(err, "journal that %s is pending", d.Name)
}

// ClearDue removes a pending trigger or check that SetDue recorded.
func (tx *Tx) ClearDue(d Due) error {
	lineage, err := tx.lineageID(d.Lineage)
	if err == nil {
		_, err = tx.c.exec("DELETE FROM due WHERE lineage = ? AND leaf = ? AND name = ?", lineage, d.Leaf, d.Name)
	}
	return wrap(err, "clear %s", d.Name)
}

// SetPending records the run that waits for confirmation. nil clears the record.
func (tx *Tx) SetPending(p *Pending) error {
	_, err := tx.c.exec("DELETE FROM pending")
	if err == nil && p != nil {
		if err = checkJSON("pending confirmation", p.Body); err == nil {
			_, err = tx.c.insertRow("INSERT INTO pending (id, run, body) VALUES (1, ?, ?)", p.Run, jsonOrNull(p.Body))
		}
	}
	return wrap(err, "journal pending confirmation")
}
