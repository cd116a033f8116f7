package state

import (
	"cmp"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"golem/scrolls"
)

// Snapshot reads a consistent view of everything that a plan needs.
func (s *store) Snapshot() (*Snapshot, error) { return s.snapshot(true) }

// Outline is a cheaper Snapshot that omits Applied, Unknown, Order, Records, Ledger, MovedDirs, NotInEffect, Claims, SincePending and HandOvers.
func (s *store) Outline() (*Snapshot, error) { return s.snapshot(false) }

func (s *store) snapshot(whole bool) (snap *Snapshot, err error) {
	err = s.withConn(func(c *conn) error {
		snap = &Snapshot{Lineages: map[string]*Lineage{}, Records: map[string]*Record{}, Ledger: map[string]*Entry{}}
		if c == nil {
			return nil
		}
		d, err := newDecoder(c)
		if err == nil {
			d.expected = s.expected
			d.useCache(s.glyphCache)
			snap.Journal, err = c.meta(IDRow.name)
		}
		parts := []func(*Snapshot) error{d.readLineages}
		if whole {
			parts = append(parts, s.readApplied(d), d.readOrders, d.readRecords, d.readLedger, d.readMovedDirs, d.readNotInEffect, d.readClaims, d.readSincePending, d.readOpenHandOvers)
		}
		for _, read := range append(parts, d.readStuck, d.readBreaks, d.readDue, d.readUnitsRan, d.readPending, d.readPendingUndos, d.readInterruptedRun) {
			if err == nil {
				err = read(snap)
			}
		}
		if err == nil && s.lastRunID > 0 {
			var newest int64
			newest, err = c.queryInt("SELECT max(id) FROM runs")
			snap.Lost = int(max(0, s.lastRunID-newest))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return snap, nil
}

// Snapshot returns the journal's current state, which is cached until the next write. The caller must not modify
// the elements of Applied.
func (j *Journal) Snapshot() (*Snapshot, error) {
	if j.snap == nil {
		if err := j.c.execScript("PRAGMA cache_size = -2048"); err != nil { // a small cache: pages are read only once
			return nil, err
		}
		snap, err := j.store.Snapshot()
		if err = cmp.Or(err, j.c.execScript("PRAGMA cache_size = "+cacheSize)); err != nil {
			return nil, err
		}
		j.snap, j.expected = snap, nil // the glyphs are in the cache now
	}
	own := *j.snap // a shallow copy, so that the caller can set its fields
	own.Lineages, own.Records, own.Stuck = maps.Clone(own.Lineages), maps.Clone(own.Records), maps.Clone(own.Stuck)
	own.Applied, own.Ledger = slices.Clip(own.Applied), map[string]*Entry{}
	for name, e := range j.snap.Ledger {
		entry := *e
		own.Ledger[name] = &entry
	}
	return &own, nil
}

// Names returns a snapshot with only the Lineages field.
func (s *store) Names() (*Snapshot, error) {
	snap := &Snapshot{Lineages: map[string]*Lineage{}}
	return snap, s.withConn(func(c *conn) error {
		clear(snap.Lineages)
		if c == nil {
			return nil
		}
		return (&decoder{c: c}).readLineages(snap)
	})
}

func (d *decoder) readUnitsRan(snap *Snapshot) (err error) {
	snap.UnitsRan, err = d.c.meta(UnitsRanRow.name)
	return err
}

func (d *decoder) readBreaks(snap *Snapshot) error {
	n, err := d.c.queryInt("SELECT count(*) FROM meta WHERE name GLOB '" + lineageRowPrefixes[BreaksRow] + "*' AND value <> ''")
	snap.HasBreaks = n > 0
	return err
}

func (d *decoder) readNotInEffect(snap *Snapshot) (err error) {
	snap.NotInEffect, err = d.c.meta(NotInEffectRow.name)
	return err
}

func (d *decoder) readLineages(snap *Snapshot) error {
	snap.lineageIDs = map[string]int64{}
	return d.c.query(func(scan scanner) error {
		l := &Lineage{}
		var id int64
		err := scan(&id, &l.Name, &l.Dir, &l.Revision, &l.Source)
		snap.Lineages[l.Name], snap.lineageIDs[l.Name] = l, id
		return err
	}, `SELECT id, name, dir, (SELECT coalesce(max(number), 0) FROM revisions v WHERE v.lineage = l.id),
		coalesce((SELECT r.source FROM revisions v JOIN runs r ON r.id = v.run
			WHERE v.lineage = l.id AND r.command = 'apply' AND r.source <> '' ORDER BY v.number DESC LIMIT 1), '') FROM lineages l`)
}

// readApplied returns a function that reads the applied set. Keys of unknown kinds are only listed in Unknown.
func (s *store) readApplied(d *decoder) func(*Snapshot) error {
	return func(snap *Snapshot) error {
		all, unknown := slices.Grow([]Applied(nil), len(s.expected)), []Applied(nil)
		var row Applied
		var lineage, glyph, position, revision int64
		var body sql.RawBytes
		into := []any{(*string)(&row.Key), &lineage, &row.Leaf, &glyph, &row.Sort, &row.Resource, &row.Step, &position, &revision, &row.Changed, &body}
		err := d.c.query(func(scan scanner) error {
			err := scan(into...)
			a := row
			a.Position, a.Revision = int(position), int(revision)
			if err != nil {
				return err
			}
			if a.Lineage, err = d.lineageName(lineage); err != nil {
				return err
			}
			if !s.opts.isKnownKind(string(a.Key)) {
				unknown = append(unknown, a)
				return nil
			}
			if a.Glyph, err = d.decodeGlyph(glyph, a.Key, body); err != nil {
				return err
			}
			if a.Leaf, a.Sort = d.intern(a.Leaf), d.intern(a.Sort); a.Key == a.Glyph.Key {
				a.Key = a.Glyph.Key // share one string to save memory
			}
			all = append(all, a)
			return nil
		}, `SELECT a.key, a.lineage, a.leaf, a.glyph, a.sort, a.resource, a.step, a.position, a.revision, a.changed, g.body
			FROM applied a LEFT JOIN glyphs g ON g.id = a.glyph`)
		if err == nil {
			all, err = d.splitByLineage(snap, all)
		}
		for _, some := range [][]Applied{all, unknown} { // sort here, since ORDER BY would copy the glyph bodies, too
			slices.SortFunc(some, func(a, b Applied) int {
				return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.Position, b.Position), cmp.Compare(a.Lineage, b.Lineage))
			})
		}
		for _, a := range unknown {
			snap.Unknown = append(snap.Unknown, a.Key)
		}
		snap.Applied = all
		return err
	}
}

// InForce returns the glyphs of known kinds that a lineage now manages, in the order they were applied. Shared keys
// that another lineage applied last come at the end.
func (tx *Tx) InForce(lineage string) ([]InForce, error) {
	id, err1 := tx.lineageID(lineage)
	d, err2 := newDecoder(tx.c)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	d.useCache(tx.j.glyphCache)
	d.written = tx.j.glyphCache.written
	all := make([]InForce, 0, len(tx.knownGlyphIDs))
	var key, leaf string
	var glyph int64
	into := []any{&key, &leaf, &glyph}
	err := tx.c.query(func(scan scanner) error {
		if err := scan(into...); err != nil || !tx.j.opts.isKnownKind(key) {
			return err
		}
		g, err := d.readGlyph(glyph)
		all = append(all, InForce{scrolls.Key(key), d.intern(leaf), g})
		return err
	}, "SELECT key, leaf, glyph FROM applied WHERE lineage = ? ORDER BY step, position", id)
	if err != nil || len(d.lineages) == 1 {
		return all, err
	}
	shared, err := tx.sharedInForce(d, id)
	return append(all, shared...), err
}

func (d *decoder) readRecords(snap *Snapshot) error {
	snap.Records = make(map[string]*Record, len(snap.Applied))
	var sort, resource string
	var body sql.RawBytes
	into := []any{&sort, &resource, &body}
	return d.c.query(func(scan scanner) error {
		if err := scan(into...); err != nil {
			return err
		}
		name := sort + ":" + resource
		r, err := d.decodeRecord(name[:len(sort)], name[len(sort)+1:], body)
		snap.Records[name] = r
		return err
	}, "SELECT sort, resource, body FROM records")
}

func (d *decoder) readLedger(snap *Snapshot) error {
	return d.c.query(func(scan scanner) error {
		e := &Entry{}
		var body sql.NullString
		err := scan(&e.Sort, &e.Resource, &body)
		e.Body = columnJSON(body)
		snap.Ledger[e.Sort+":"+e.Resource] = e
		return err
	}, "SELECT sort, resource, body FROM ledger")
}

func (d *decoder) readDue(snap *Snapshot) error {
	return d.c.query(func(scan scanner) error {
		var due Due
		var lineage int64
		var step sql.NullInt64
		var body sql.NullString
		err := scan(&lineage, &due.Leaf, &due.Name, &step, &body)
		if err != nil {
			return err
		}
		due.Step, due.Body = step.Int64, columnJSON(body)
		due.Lineage, err = d.lineageName(lineage)
		snap.Due = append(snap.Due, due)
		return err
	}, "SELECT lineage, leaf, name, step, body FROM due ORDER BY step, lineage, leaf, name")
}

// runsSincePending selects the runs from the one on that set off the oldest pending trigger. Checks have due rows, too.
const runsSincePending = `SELECT id FROM runs WHERE id >=
	(SELECT min(s.run) FROM due d JOIN steps s ON s.id = d.step WHERE d.name NOT LIKE 'check %')`

func (d *decoder) readSincePending(snap *Snapshot) error {
	if n, err := d.c.queryInt("SELECT count(*) FROM due"); err != nil || n == 0 {
		return err
	}
	steps, err := d.readSteps("s.run IN (" + runsSincePending + ")")
	if err != nil {
		return err
	}
	snap.SincePending, snap.RevisionOfRun = slices.DeleteFunc(steps, func(s *Step) bool { return s.Status != Done }), map[int64]int{}
	return d.c.query(func(scan scanner) error {
		var run, number int64
		err := scan(&run, &number)
		snap.RevisionOfRun[run] = int(number)
		return err
	}, "SELECT run, number FROM revisions WHERE run IN ("+runsSincePending+")")
}

func (d *decoder) readPending(snap *Snapshot) error {
	var p Pending
	var body sql.NullString
	ok, err := d.c.queryRow([]any{&p.Run, &body}, "SELECT run, body FROM pending")
	if ok {
		p.Body = columnJSON(body)
		snap.Pending = &p
	}
	return err
}

func (d *decoder) readPendingUndos(snap *Snapshot) (err error) {
	n, err := d.c.queryInt("SELECT count(*) FROM owed")
	if err == nil && n > 0 {
		snap.Owed, err = d.readSteps("s.id IN (SELECT step FROM owed)")
	}
	return err
}

func (d *decoder) readInterruptedRun(snap *Snapshot) error {
	id, err := d.c.queryInt(interruptedRunQuery)
	if err != nil || id == 0 {
		return err
	}
	dead := &Dead{}
	var started int64
	_, err = d.c.queryRow(runFields(&dead.Run, &started),
		"SELECT "+runColumns+" FROM runs r JOIN lineages l ON l.id = r.lineage WHERE r.id = ?", id)
	if err != nil {
		return err
	}
	dead.Run.Started = timeFromNanos(started)
	ended := map[string]bool{}
	err = eachJSON(d.c, fmt.Sprintf("a leaf's end in run %d", id), func(o LeafOutcome) {
		ended[o.Leaf] = true
		dead.Leaves = append(dead.Leaves, o)
	}, "SELECT body FROM leaf_ends WHERE run = ? ORDER BY id", id)
	if err != nil {
		return err
	}
	steps, err := d.readSteps("s.run = ?", id)
	for _, s := range steps {
		awaitsUndo := slices.ContainsFunc(snap.Owed, func(owed *Step) bool { return owed.ID == s.ID })
		switch {
		case s.Status == Intended, s.Status == Done && (!ended[s.Leaf] || awaitsUndo):
			dead.Steps = append(dead.Steps, s)
		case s.Status == Done:
			dead.Settled = append(dead.Settled, s)
		}
	}
	snap.Dead = dead
	return err
}
