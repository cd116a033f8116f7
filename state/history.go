package state

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golem/scrolls"
)

type scanner = func(...any) error

// interruptedRunQuery selects the newest interrupted run, ignoring recoveries without steps. Only recoveries can follow
// an interrupted run, so the search starts at the newest run that is not a recovery.
const interruptedRunQuery = `SELECT r.id FROM runs r WHERE r.id >= coalesce((SELECT max(id) FROM runs WHERE command <> 'recover'), 0)
	AND NOT EXISTS (SELECT 1 FROM run_ends e WHERE e.run = r.id)
	AND (r.command <> 'recover' OR EXISTS (SELECT 1 FROM steps s WHERE s.run = r.id))
	ORDER BY r.id DESC LIMIT 1`

const runColumns = `r.id, l.name, r.command, r.started, r.uid, r.sudo_user, r.version, r.boot_id, r.machine, r.pid,
	r.source, r.digest, r.target, ` + originColumn

// runFields returns the scan destinations for runColumns. The start time is scanned into started.
func runFields(r *Run, started *int64) []any {
	return []any{
		&r.ID, &r.Lineage, &r.Command, started, &r.UID, &r.SudoUser, &r.Version, &r.BootID, &r.Machine, &r.PID,
		&r.Source, &r.Digest, &r.Target,
		originField{r},
	}
}

func timeFromNanos(nanos int64) time.Time { return time.Unix(0, nanos) }

// Revisions returns the revisions of a lineage (of all lineages for ""), oldest first, without their Declared field.
func (s *store) Revisions(lineage string) ([]*Revision, error) {
	return s.revisions(revisionQuery+" WHERE (? = '' OR rl.name = ?) ORDER BY v.id", lineage, lineage)
}

// RevisionsOf is like Revisions, but reads only the revisions whose scroll had the given digest.
func (s *store) RevisionsOf(lineage, digest string) ([]*Revision, error) {
	// The unary + disables the index on rl.name, with which SQLite would scan all revisions of the lineage.
	return s.revisions(revisionQuery+" WHERE v.run IN (SELECT id FROM runs WHERE digest = ?) AND +rl.name = ? ORDER BY v.id", digest, lineage)
}

// LeavesWithSteps returns, by run id, the leaves in which each run had steps.
func (s *store) LeavesWithSteps() (map[int64][]string, error) {
	return read(s, func(c *conn) (map[int64][]string, error) {
		all := map[int64][]string{}
		return all, c.query(func(scan scanner) error {
			var run int64
			var leaf string
			err := scan(&run, &leaf)
			all[run] = append(all[run], leaf)
			return err
		}, "SELECT DISTINCT run, leaf FROM steps")
	})
}

func (s *store) revisions(query string, args ...any) ([]*Revision, error) {
	return read(s, func(c *conn) (all []*Revision, err error) {
		err = c.query(func(scan scanner) error {
			rev, err := scanRevision(c, scan)
			all = append(all, rev)
			return err
		}, query, args...)
		return all, err
	})
}

const revisionQuery = `SELECT v.id, rl.name, v.number, v.kind, v.at, v.outcome, v.leaves, v.counts, ` + runColumns + `
	FROM revisions v JOIN lineages rl ON rl.id = v.lineage JOIN runs r ON r.id = v.run JOIN lineages l ON l.id = r.lineage`

func scanRevision(c *conn, scan scanner) (*Revision, error) {
	rev := &Revision{}
	var at, started int64
	var leaves, counts []byte
	fields := []any{&rev.ID, &rev.Lineage, &rev.Number, &rev.Kind, &at, &rev.Outcome, &leaves, &counts}
	if err := scan(append(fields, runFields(&rev.Run, &started)...)...); err != nil {
		return nil, err
	}
	rev.At, rev.Run.Started = timeFromNanos(at), timeFromNanos(started)
	if err := errors.Join(json.Unmarshal(leaves, &rev.Leaves), json.Unmarshal(counts, &rev.Counts)); err != nil {
		return nil, c.damagedError(fmt.Sprintf("revision %s@%d cannot be decoded", rev.Lineage, rev.Number), err)
	}
	return rev, nil
}

// Revision returns one revision with its Declared field, or ErrMissing.
func (s *store) Revision(lineage string, number int) (*Revision, error) {
	rev, err := read(s, func(c *conn) (rev *Revision, err error) {
		err = c.query(func(scan scanner) (err error) {
			rev, err = scanRevision(c, scan)
			return err
		}, revisionQuery+" WHERE rl.name = ? AND v.number = ?", lineage, number)
		if err == nil && rev != nil {
			rev.Declared, err = s.readDeclared(c, rev.ID)
		}
		if err == nil && rev != nil {
			err = dropUndone(c, rev)
		}
		return rev, err
	})
	if err == nil && rev == nil {
		err = ErrMissing
	}
	if err != nil {
		return nil, fmt.Errorf("read revision %s@%d: %w", lineage, number, err)
	}
	return rev, nil
}

// readDeclared reads a revision's leaves with their glyphs and checks.
func (s *store) readDeclared(c *conn, revision int64) ([]Declared, error) {
	var text []byte
	if _, err := c.queryRow([]any{&text}, "SELECT declared FROM revisions WHERE id = ?", revision); err != nil {
		return nil, err
	}
	var bodies []declaredBody
	if err := json.Unmarshal(text, &bodies); err != nil {
		return nil, c.damagedError("what it declares cannot be decoded", err)
	}
	d, err := newDecoder(c)
	if err != nil {
		return nil, err
	}
	d.useCache(s.glyphCache)
	declared := make([]Declared, len(bodies))
	for i, b := range bodies {
		declared[i].Leaf, declared[i].Policy, declared[i].Needs, declared[i].InModule = b.Leaf, b.Policy, b.Needs, b.InModule
		declared[i].Claims = b.Claims
		var err1, err2 error
		declared[i].Glyphs, err1 = d.readGlyphs(b.Glyphs)
		declared[i].Checks, err2 = d.readGlyphs(b.Checks)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
	}
	return declared, nil
}

func (d *decoder) readGlyphs(ids []int64) ([]*scrolls.Glyph, error) {
	var all []*scrolls.Glyph
	for _, id := range ids {
		g, err := d.readGlyph(id)
		if err != nil {
			return nil, err
		}
		all = append(all, g)
	}
	return all, nil
}

// Schema returns the journal's schema version; 0 if there is no journal.
func (s *store) Schema() (int, error) {
	return read(s, func(c *conn) (int, error) { return schemaVersion(c, len(migrations)) })
}

// StepsOf returns every step of a run, oldest first.
func (s *store) StepsOf(run int64) ([]*Step, error) {
	return read(s, func(c *conn) ([]*Step, error) {
		d, err := newDecoder(c)
		if err != nil {
			return nil, err
		}
		d.useCache(s.glyphCache)
		return d.readSteps("s.run = ?", run)
	})
}

// readSteps reads the steps that match an SQL condition, oldest first.
func (d *decoder) readSteps(where string, args ...any) ([]*Step, error) {
	var steps []*Step
	byID := map[int64]*Step{}
	ends := map[int64][]byte{}
	err := d.c.query(func(scan scanner) error {
		s, amend, err := d.scanStep(scan)
		if err != nil {
			return err
		}
		steps = append(steps, s)
		byID[s.ID], ends[s.ID] = s, amend
		return nil
	}, `SELECT s.id, s.run, s.lineage, s.leaf, s.sort, s.resource, s.before, s.after, s.inverse, s.expect, s.ledger,
		coalesce(x.status, e.status, 'intended'), coalesce(x.detail, e.detail, ''), e.amend
		FROM steps s LEFT JOIN step_ends e ON e.step = s.id AND e.status <> 'reversed'
		LEFT JOIN step_ends x ON x.step = s.id AND x.status = 'reversed' WHERE `+where+` ORDER BY s.id`, args...)
	if err != nil {
		return nil, err
	}
	err = d.c.query(func(scan scanner) error {
		var id, position int64
		var old, new sql.NullInt64
		var g StepGlyph
		err := scan(&id, &position, &g.Op, &g.Key, &g.CID, &old, &new, &g.Leaf, &g.Changed, &g.Reason)
		if err == nil {
			g.Old, err = d.readGlyph(old.Int64)
		}
		if err == nil {
			g.New, err = d.readGlyph(new.Int64)
		}
		if err != nil {
			return err
		}
		if byID[id] == nil { // the two queries disagree, so the database is corrupt
			return d.c.damagedError(fmt.Sprintf("step %d cannot be read", id), nil)
		}
		byID[id].Glyphs = append(byID[id].Glyphs, g)
		return nil
	}, `SELECT g.step, g.position, g.op, g.key, g.cid, g.old, g.new, g.leaf, g.changed, g.reason
		FROM steps s JOIN step_glyphs g ON g.step = s.id WHERE `+where+` ORDER BY g.step, g.position`, args...)
	if err != nil {
		return nil, err
	}
	for _, s := range steps {
		if err := d.applyAmendment(s, ends[s.ID]); err != nil {
			return nil, err
		}
	}
	return steps, d.c.rewriteStepPaths(steps)
}

func (d *decoder) scanStep(scan scanner) (*Step, []byte, error) {
	s := &Step{}
	var lineage int64
	var before, after, ledger, amend []byte
	var inverse, expect sql.NullString
	err := scan(&s.ID, &s.Run, &lineage, &s.Leaf, &s.Sort, &s.Resource, &before, &after, &inverse, &expect, &ledger,
		&s.Status, &s.Detail, &amend)
	if err != nil {
		return nil, nil, err
	}
	s.Inverse, s.Expect = columnJSON(inverse), columnJSON(expect)
	if s.Lineage, err = d.lineageName(lineage); err == nil {
		s.Before, err = d.decodeRecord(s.Sort, s.Resource, before)
	}
	if err == nil {
		s.After, err = d.decodeRecord(s.Sort, s.Resource, after)
	}
	if err == nil {
		s.Ledger, err = d.decodeLedger(ledger)
	}
	return s, amend, err
}

// applyAmendment updates s with the fields that changed between Intend and Done. body is an encoded amendment, or nil.
func (d *decoder) applyAmendment(s *Step, body []byte) error {
	if body == nil {
		return nil
	}
	var a amendment
	err := json.Unmarshal(body, &a)
	if err != nil || (a.Changed != nil && len(a.Changed) != len(s.Glyphs)) {
		return d.c.damagedError(fmt.Sprintf("the end of step %d cannot be decoded", s.ID), err)
	}
	if a.Record != nil {
		if s.After, err = d.decodeRecord(s.Sort, s.Resource, nilIfJSONNull(a.Record)); err != nil {
			return err
		}
	}
	if a.Ledger != nil {
		if s.Ledger, err = d.decodeLedger(nilIfJSONNull(a.Ledger)); err != nil {
			return err
		}
	}
	for i, changed := range a.Changed {
		s.Glyphs[i].Changed = changed
	}
	return nil
}

func nilIfJSONNull(body json.RawMessage) []byte {
	if string(body) == "null" {
		return nil
	}
	return body
}

// KeptList returns the backups of files that golem overwrote or deleted, oldest first.
func (s *store) KeptList() ([]*Kept, error) { return s.queryBackups("") }

// KeptByID returns one backup, or ErrMissing.
func (s *store) KeptByID(id int64) (*Kept, error) {
	list, err := s.queryBackups(" WHERE id = ?", id)
	if err == nil && len(list) == 0 {
		err = ErrMissing
	}
	if err != nil {
		return nil, fmt.Errorf("read kept %d: %w", id, err)
	}
	return list[0], nil
}

func (s *store) queryBackups(where string, args ...any) ([]*Kept, error) {
	return read(s, func(c *conn) (list []*Kept, err error) {
		err = c.query(func(scan scanner) error {
			k := &Kept{}
			var at int64
			var run, step sql.NullInt64
			var node, blob sql.NullString
			err := scan(&k.ID, &at, &run, &step, &k.Path, &node, &blob, &k.Size, &k.Reason)
			k.At, k.Run, k.Step, k.Node, k.Blob = timeFromNanos(at), run.Int64, step.Int64, columnJSON(node), blob.String
			list = append(list, k)
			return err
		}, "SELECT id, at, run, step, path, node, blob, size, reason FROM kept"+where+" ORDER BY id", args...)
		return list, err
	})
}
