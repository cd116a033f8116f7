package state

import (
	"errors"
	"fmt"

	"golem/scrolls"
)

// WillCommit announces that this transaction will end with the Commit of run. Done then stores the revision number
// right away, which saves updating the rows in Commit.
func (tx *Tx) WillCommit(run *Run) error {
	lineage, err := tx.lineageID(run.Lineage)
	if err != nil {
		return err
	}
	last, err := tx.c.queryInt(lastRevisionQuery, lineage)
	tx.nextRevision = map[[2]int64]int64{{run.ID, lineage}: last + 1}
	return err
}

const lastRevisionQuery = "SELECT max(number) FROM revisions WHERE lineage = ?"

// Commit stores a run's revision, gives it the lineage's next number, and ends the run.
func (tx *Tx) Commit(rev *Revision) error {
	lineage, err := tx.lineageID(rev.Lineage)
	if err != nil {
		return err
	}
	last, err := tx.c.queryInt(lastRevisionQuery, lineage)
	if err != nil {
		return err
	}
	rev.Number, rev.Kind = int(last)+1, "reconcile"
	if last == 0 {
		rev.Kind = "init"
	}
	if rev.At.IsZero() {
		rev.At = tx.now
	}
	if rev.Counts == nil {
		if rev.Counts, err = tx.countOps(rev.Run.ID); err != nil {
			return err
		}
	}
	if err := tx.recordHandOvers(lineage, rev); err != nil {
		return err
	}
	if err := tx.writeRevision(lineage, rev); err != nil {
		return fmt.Errorf("commit %s@%d: %w", rev.Lineage, rev.Number, err)
	}
	_, err = tx.c.exec(`UPDATE applied SET revision = ?
		WHERE revision = 0 AND step IN (SELECT id FROM steps WHERE run = ?)`, rev.Number, rev.Run.ID)
	if err != nil {
		return err
	}
	if err := tx.SetClaims(rev.Lineage, claimsOf(rev.Declared)); err != nil {
		return err
	}
	return tx.endRun(rev.Run.ID, rev.Outcome)
}

func (tx *Tx) writeRevision(lineage int64, rev *Revision) error {
	declared := make([]declaredBody, len(rev.Declared))
	for i, d := range rev.Declared {
		declared[i] = declaredBody{Leaf: d.Leaf, Policy: d.Policy, Needs: d.Needs, Claims: d.Claims, InModule: d.InModule}
		var err1, err2 error
		declared[i].Glyphs, err1 = tx.glyphIDs(d.Glyphs)
		declared[i].Checks, err2 = tx.glyphIDs(d.Checks)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
	}
	leaves, err1 := encode(rev.Leaves)
	counts, err2 := encode(rev.Counts)
	body, err3 := encode(declared)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	var err error
	rev.ID, err = tx.c.insertRow(`INSERT INTO revisions (lineage, number, kind, run, at, outcome, leaves, counts, declared)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`, lineage, rev.Number, rev.Kind, rev.Run.ID, rev.At.UnixNano(), rev.Outcome,
		string(leaves), string(counts), string(body))
	return err
}

// glyphIDs returns the id of each glyph, storing the new ones.
func (tx *Tx) glyphIDs(glyphs []*scrolls.Glyph) ([]int64, error) {
	ids := make([]int64, len(glyphs))
	for i, g := range glyphs {
		var err error
		if ids[i], err = tx.glyphID(g); err != nil {
			return nil, err
		}
	}
	return ids, nil
}
