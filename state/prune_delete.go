package state

import (
	"encoding/json"
	"fmt"
	"slices"
)

// drop deletes the selected rows from the copy, with the append-only triggers removed meanwhile.
func (p *pruner) drop() error {
	if err := p.c.execScript("PRAGMA foreign_keys = 0; BEGIN; " + eachTrigger("DROP TRIGGER %[1]s_no_%[2]s; ")); err != nil {
		return err
	}
	if err := p.dropHistory(); err != nil {
		return err
	}
	if p.secrets != nil {
		if err := p.secrets.rewrite(p.c); err != nil {
			return err
		}
	}
	if err := p.dropUnreferenced(); err != nil {
		return err
	}
	return p.c.execScript(appendOnlyTriggersSQL() + "COMMIT")
}

// dropHistory deletes the selected runs and backups. Steps in stepsToKeep remain, but those of a selected run lose
// their undo data unless their undo is pending.
func (p *pruner) dropHistory() error {
	err := createIDTable(p.c, "gone", p.runsToDrop)
	if err == nil {
		err = createIDTable(p.c, "stays", p.stepsToKeep)
	}
	if err == nil {
		err = createIDTable(p.c, "unkept", p.backupsToDrop)
	}
	if err != nil {
		return err
	}
	for run, number := range p.revisionNumbers {
		needed, err := p.hasKeptStep(run)
		if err == nil && needed {
			err = p.c.setMeta(fmt.Sprint(prunedRowPrefix, run), fmt.Sprint(number))
		}
		if err != nil {
			return err
		}
	}
	for _, statement := range dropStatements {
		n, err := p.c.exec(statement.sql)
		if err != nil {
			return err
		}
		switch statement.counts {
		case "revisions":
			p.result.Revisions = int(n)
		case "steps":
			p.result.Steps = int(n)
		case "backups":
			p.result.Backups = int(n)
		}
	}
	return nil
}

func createIDTable[K comparable](c *conn, table string, ids map[K]bool) error {
	if err := c.execScript("CREATE TEMP TABLE " + table + " (id PRIMARY KEY)"); err != nil {
		return err
	}
	for id := range ids {
		if _, err := c.insertRow("INSERT INTO "+table+" (id) VALUES (?)", id); err != nil {
			return err
		}
	}
	return nil
}

const (
	stepsToStripSQL  = "(SELECT id FROM steps WHERE run IN (SELECT id FROM gone) AND id NOT IN (SELECT step FROM owed))"
	stepsToDeleteSQL = "(SELECT id FROM steps WHERE run IN (SELECT id FROM gone) AND id NOT IN (SELECT id FROM stays))"
	notInStepsSQL    = "NOT IN (SELECT id FROM steps)"

	// These three delete the undo data of the steps whose ids are appended.
	stripStepsSQL      = "UPDATE steps SET before = NULL, after = NULL, inverse = NULL, expect = NULL, ledger = NULL WHERE id IN "
	stripOldGlyphsSQL  = "UPDATE step_glyphs SET old = NULL WHERE step IN "
	stripAmendmentsSQL = `UPDATE step_ends SET amend = CASE WHEN json_extract(amend, '$.changed') IS NULL THEN NULL
		ELSE json_object('changed', json_extract(amend, '$.changed')) END WHERE amend IS NOT NULL AND step IN `
)

var dropStatements = []struct{ counts, sql string }{
	{"revisions", "DELETE FROM revisions WHERE run IN (SELECT id FROM gone)"},
	{"", "DELETE FROM leaf_ends WHERE run IN (SELECT id FROM gone)"},
	{"", "DELETE FROM step_glyphs WHERE step IN " + stepsToDeleteSQL},
	{"", "DELETE FROM step_ends WHERE step IN " + stepsToDeleteSQL},
	{"steps", "DELETE FROM steps WHERE id IN " + stepsToDeleteSQL},
	{"", "DELETE FROM moves WHERE step " + notInStepsSQL},
	{"", stripStepsSQL + stepsToStripSQL},
	{"", stripOldGlyphsSQL + stepsToStripSQL},
	{"", stripAmendmentsSQL + stepsToStripSQL},
	{"", "DELETE FROM run_ends WHERE run IN (SELECT id FROM gone) AND run NOT IN (SELECT run FROM steps)"},
	{"", "DELETE FROM runs WHERE id IN (SELECT id FROM gone) AND id NOT IN (SELECT run FROM steps)"},
	{"backups", "DELETE FROM kept WHERE id IN (SELECT id FROM unkept)"},
	{"", "UPDATE kept SET step = NULL WHERE step " + notInStepsSQL},
	{"", "UPDATE kept SET run = NULL WHERE run NOT IN (SELECT id FROM runs)"},
	{"", "DELETE FROM meta WHERE name LIKE '" + prunedRowPrefix + "%' AND CAST(substr(name, " + fmt.Sprint(len(prunedRowPrefix)+1) + ") AS INTEGER) NOT IN (SELECT id FROM runs)"},
	{"", "DELETE FROM meta WHERE name LIKE '" + originRowPrefix + "%' AND CAST(substr(name, " + fmt.Sprint(len(originRowPrefix)+1) + ") AS INTEGER) NOT IN (SELECT id FROM runs)"},
	{"", "DELETE FROM meta WHERE name LIKE '" + undoneRowPrefix + "%' AND CAST(substr(name, " + fmt.Sprint(len(undoneRowPrefix)+1) + ") AS INTEGER) NOT IN (SELECT id FROM runs)"},
	{"", "DELETE FROM meta WHERE name LIKE '" + outputRowPrefix + "%' AND CAST(substr(name, " + fmt.Sprint(len(outputRowPrefix)+1) + ") AS INTEGER) NOT IN (SELECT id FROM runs EXCEPT SELECT id FROM gone)"},
	{"", "DELETE FROM meta WHERE name LIKE '" + undoRowPrefix + "%' AND CAST(substr(name, " + fmt.Sprint(len(undoRowPrefix)+1) + ") AS INTEGER) " + notInStepsSQL},
}

// dropUnreferenced deletes the glyphs and blobs that no row refers to.
func (p *pruner) dropUnreferenced() error {
	glyphs, err := p.glyphRefs()
	if err != nil {
		return err
	}
	blobs, err := p.blobRefs(glyphs)
	if err != nil {
		return err
	}
	if _, err := deleteAllExcept(p.c, "glyphs", "id", glyphs); err != nil {
		return err
	}
	p.result.Blobs, err = deleteAllExcept(p.c, "blobs", "hash", blobs)
	return err
}

// deleteAllExcept deletes all rows of a table except the given ids, and returns how many it deleted.
func deleteAllExcept[K comparable](c *conn, table, id string, ids map[K]bool) (int, error) {
	if err := createIDTable(c, "named_"+table, ids); err != nil {
		return 0, err
	}
	n, err := c.exec("DELETE FROM " + table + " WHERE " + id + " NOT IN (SELECT id FROM named_" + table + ")")
	return int(n), err
}

// glyphRefs returns the ids of all glyphs that some row refers to.
func (p *pruner) glyphRefs() (map[int64]bool, error) {
	refs, err := querySet[int64](p.c, `SELECT glyph FROM applied UNION SELECT old FROM step_glyphs WHERE old IS NOT NULL
		UNION SELECT new FROM step_glyphs WHERE new IS NOT NULL UNION SELECT glyph FROM moves WHERE glyph IS NOT NULL`)
	if err != nil {
		return nil, err
	}
	err = eachJSON(p.c, "what a revision declares", func(declared []declaredBody) {
		for _, d := range declared {
			for _, id := range slices.Concat(d.Glyphs, d.Checks) {
				refs[id] = true
			}
		}
	}, "SELECT declared FROM revisions")
	if err != nil {
		return nil, err
	}
	return refs, eachJSON(p.c, "a record", func(body *recordBody) {
		if body != nil {
			for _, l := range body.Layers {
				refs[l.Glyph] = true
			}
		}
	}, `SELECT body FROM records UNION ALL SELECT before FROM steps WHERE before IS NOT NULL
		UNION ALL SELECT after FROM steps WHERE after IS NOT NULL
		UNION ALL SELECT amend ->> 'record' FROM step_ends WHERE amend ->> 'record' IS NOT NULL`)
}

// eachJSON runs a query with one JSON column, and calls use with each decoded value.
func eachJSON[T any](c *conn, what string, use func(T), query string, args ...any) error {
	return c.query(func(scan scanner) error {
		var text []byte
		if err := scan(&text); err != nil {
			return err
		}
		var body T
		if err := json.Unmarshal(text, &body); err != nil {
			return c.damagedError(what+" cannot be decoded", err)
		}
		use(body)
		return nil
	}, query, args...)
}

// blobRefs returns the hashes of all blobs that some row, or one of the given glyphs, refers to.
func (p *pruner) blobRefs(glyphs map[int64]bool) (map[string]bool, error) {
	refs, err := querySet[string](p.c, "SELECT blob FROM kept WHERE blob IS NOT NULL")
	if err != nil {
		return nil, err
	}
	err = eachJSONValue(p.c, func(_ string, body []byte, _ bool) {
		for _, hash := range blobsIn(body) {
			refs[hash] = true
		}
	})
	if err != nil {
		return nil, err
	}
	d, err := newDecoder(p.c)
	if err != nil {
		return nil, err
	}
	for id := range glyphs {
		if id == 0 {
			continue
		}
		g, err := d.readGlyph(id)
		if err != nil {
			return nil, err
		}
		for _, hash := range fileRefs(g) {
			refs[hash] = true
		}
	}
	return refs, nil
}
