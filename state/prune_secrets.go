package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/scrolls"
)

// A SecretFinder returns the sensitive attributes of a glyph, if one of them has a value that is no longer in use.
// Otherwise it returns nil, as it must for each glyph that is applied, or that a pending undo needs.
type SecretFinder func(*scrolls.Glyph) []string

// PruneSecrets is Prune, and also deletes old sensitive values. Each lineage loses the revisions up to the
// last one that declared or tried such a value, but keeps its newest one. Steps that stay lose the values, too.
func (j *Journal) PruneSecrets(before time.Time, find SecretFinder) (*Pruned, error) {
	p, err := j.prune(&pruner{cutoff: before, minRevisions: 1, secrets: &secretPurge{find: find}})
	return p, wrap(translateError(j.path, err), "prune journal")
}

// A secretPurge finds the rows that hold old sensitive values, and rewrites those that a prune must keep.
type secretPurge struct {
	find         SecretFinder
	blanked      map[int64]*scrolls.Glyph // by id: each glyph with an old value, without its sensitive attributes
	stepsToStrip map[int64]bool           // the steps whose undo data may hold an old value
}

// dropRevisions takes the revisions with old values, and all before them, out of stay. stay holds run ids.
func (s *secretPurge) dropRevisions(c *conn, stay map[int64]bool) error {
	if err := s.findGlyphs(c); err != nil {
		return err
	}
	tried := map[int64]bool{} // by run id; the messages of a failed run may quote the value
	err := c.query(func(scan scanner) error {
		var run, glyph int64
		err := scan(&run, &glyph)
		tried[run] = tried[run] || s.blanked[glyph] != nil
		return err
	}, "SELECT s.run, g.new FROM step_glyphs g JOIN steps s ON s.id = g.step WHERE g.new IS NOT NULL")
	if err != nil {
		return err
	}
	hasNewest, isCut := map[int64]bool{}, map[int64]bool{} // by lineage id
	return c.query(func(scan scanner) error {
		var lineage, run int64
		var body []byte
		if err := scan(&lineage, &run, &body); err != nil {
			return err
		}
		declared, err := decodeDeclaredIDs(c, body)
		mustGo := isCut[lineage] || tried[run] || s.isDeclaredIn(declared)
		if hasNewest[lineage] && mustGo {
			isCut[lineage] = true
			delete(stay, run)
		}
		hasNewest[lineage] = true
		return err
	}, "SELECT lineage, run, declared FROM revisions ORDER BY number DESC")
}

func decodeDeclaredIDs(c *conn, body []byte) (declared []declaredBody, err error) {
	if err := json.Unmarshal(body, &declared); err != nil {
		return nil, c.damagedError("what a revision declares cannot be decoded", err)
	}
	return declared, nil
}

func (s *secretPurge) isOld(glyph int64) bool { return s.blanked[glyph] != nil }

func (s *secretPurge) isDeclaredIn(declared []declaredBody) bool {
	return slices.ContainsFunc(declared, func(d declaredBody) bool {
		return slices.ContainsFunc(d.Glyphs, s.isOld) || slices.ContainsFunc(d.Checks, s.isOld)
	})
}

func (s *secretPurge) findGlyphs(c *conn) error {
	s.blanked = map[int64]*scrolls.Glyph{}
	return c.query(func(scan scanner) error {
		var id int64
		var body []byte
		if err := scan(&id, &body); err != nil {
			return err
		}
		g, err := scrolls.UnmarshalStored(body)
		if err != nil {
			return c.damagedError(fmt.Sprintf("glyph %d cannot be decoded", id), err)
		}
		placeholder := fmt.Sprintf("(pruned %d)", id) // the id keeps the glyph's digest unique
		sensitive := slices.DeleteFunc(slices.Clone(s.find(g)), func(name string) bool { return g.Attrs[name] == nil || g.Attrs[name] == placeholder })
		if len(sensitive) > 0 {
			blank := &scrolls.Glyph{Kind: g.Kind, Key: g.Key, Version: g.Version, Attrs: maps.Clone(g.Attrs), Secret: g.Secret}
			for _, name := range sensitive {
				blank.Attrs[name] = placeholder
			}
			s.blanked[id] = blank
		}
		return nil
	}, "SELECT id, body FROM glyphs")
}

// stripCandidatesQuery selects the steps that still have undo data, except pending undos and upgrades. Its last column
// is the run of the revision before the step's, or 0 if that is pruned. It is null for a first revision, and for a
// rollback, by whose steps --no-repeat blocks the undone commits.
const stripCandidatesQuery = `SELECT s.id, (SELECT json_group_array(id) FROM (
		SELECT old AS id FROM step_glyphs WHERE step = s.id UNION SELECT new FROM step_glyphs WHERE step = s.id
		UNION SELECT value ->> 'glyph' FROM json_each(s.before, '$.layers')
		UNION SELECT value ->> 'glyph' FROM json_each(s.after, '$.layers')) WHERE id IS NOT NULL),
	(SELECT coalesce((SELECT run FROM revisions WHERE lineage = v.lineage AND number = v.number - 1), 0)
		FROM revisions v JOIN runs r ON r.id = v.run
		WHERE v.run = s.run AND v.number > 1 AND r.command NOT IN ('` + CommandRollback + `', '` + CommandReturn + `'))
	FROM steps s WHERE coalesce(s.before, s.after, s.inverse, s.expect) IS NOT NULL
		AND s.sort <> '` + UpgradeSort + `' AND s.id NOT IN (SELECT step FROM owed)`

// selectSteps selects the steps that name a glyph with an old value. It adds the steps of each lineage's oldest
// revision: they hold the contents from before it, to which no rollback leads any more.
func (s *secretPurge) selectSteps(c *conn, runsToDrop map[int64]bool) error {
	s.stepsToStrip = map[int64]bool{}
	return c.query(func(scan scanner) error {
		var step int64
		var list []byte
		var earlierRun *int64
		var glyphs []int64
		if err := scan(&step, &list, &earlierRun); err != nil {
			return err
		}
		if err := json.Unmarshal(list, &glyphs); err != nil {
			return c.damagedError(fmt.Sprintf("step %d cannot be decoded", step), err)
		}
		isOfOldestRevision := earlierRun != nil && (*earlierRun == 0 || runsToDrop[*earlierRun])
		if isOfOldestRevision || slices.ContainsFunc(glyphs, s.isOld) {
			s.stepsToStrip[step] = true
		}
		return nil
	}, stripCandidatesQuery)
}

func (s *secretPurge) hasWork() bool { return s != nil && len(s.blanked)+len(s.stepsToStrip) > 0 }

// rewrite removes the old values from the rows that stay in the pruned copy.
func (s *secretPurge) rewrite(c *conn) error {
	if err := createIDTable(c, "stripped", s.stepsToStrip); err != nil {
		return err
	}
	const steps = "(SELECT id FROM stripped)"
	if err := c.execScript(stripStepsSQL + steps + "; " + stripOldGlyphsSQL + steps + "; " + stripAmendmentsSQL + steps); err != nil {
		return err
	}
	for id, g := range s.blanked {
		body, err := g.MarshalStored()
		if err == nil {
			_, err = c.exec("UPDATE glyphs SET digest = ?, body = ? WHERE id = ?", hashOf(body), string(body), id)
		}
		if err != nil {
			return err
		}
	}
	return s.updateDeclarations(c)
}

// updateDeclarations keeps a rollback from applying a blanked glyph. A lineage's newest revision can still declare one,
// because an edit of a check, or of an attribute outside the content id, makes no revision.
func (s *secretPurge) updateDeclarations(c *conn) error {
	outdated := map[int64][]declaredBody{} // by revision id
	err := c.query(func(scan scanner) error {
		var revision int64
		var body []byte
		if err := scan(&revision, &body); err != nil {
			return err
		}
		declared, err := decodeDeclaredIDs(c, body)
		if s.isDeclaredIn(declared) {
			outdated[revision] = declared
		}
		return err
	}, "SELECT id, declared FROM revisions")
	for revision, declared := range outdated {
		if err == nil {
			err = s.updateDeclaration(c, revision, declared)
		}
	}
	return err
}

// updateDeclaration replaces a revision's blanked glyphs with the applied ones of their keys, and drops its blanked checks.
func (s *secretPurge) updateDeclaration(c *conn, revision int64, declared []declaredBody) error {
	for i, leaf := range declared {
		for at, id := range leaf.Glyphs {
			if !s.isOld(id) {
				continue
			}
			applied, err := c.queryInt("SELECT glyph FROM applied WHERE key = ?", s.blanked[id].Key)
			if err != nil {
				return err
			}
			leaf.Glyphs[at] = applied
		}
		declared[i].Glyphs = slices.DeleteFunc(leaf.Glyphs, func(id int64) bool { return id == 0 }) // the key is no longer applied
		declared[i].Checks = slices.DeleteFunc(leaf.Checks, s.isOld)
	}
	body, err := encode(declared)
	if err == nil {
		_, err = c.exec("UPDATE revisions SET declared = ? WHERE id = ?", string(body), revision)
	}
	return err
}
