package state

import (
	"database/sql"
	"errors"
	"maps"
)

// selectRuns selects the runs to delete, and the steps to keep.
func (p *pruner) selectRuns() error {
	stay, err := p.runsToKeep()
	if err == nil && p.secrets != nil {
		err = p.secrets.dropRevisions(p.c, stay)
	}
	if err != nil {
		return err
	}
	whole := map[int64]bool{} // runs that were pruned before, and whose remaining steps are all kept
	err = p.c.query(func(scan scanner) error {
		var run, started int64
		var revision, number sql.NullInt64
		var pruned bool
		if err := scan(&run, &started, &revision, &number, &pruned); err != nil {
			return err
		}
		if stay[run] || !revision.Valid && !pruned && !timeFromNanos(started).Before(p.cutoff) {
			return nil
		}
		p.runsToDrop[run] = true
		if revision.Valid {
			p.revisionNumbers[run] = number.Int64
		} else if pruned {
			whole[run] = true
		}
		return nil
	}, `SELECT r.id, r.started, v.id, v.number, m.name IS NOT NULL FROM runs r LEFT JOIN revisions v ON v.run = r.id
		LEFT JOIN meta m ON m.name = '`+prunedRowPrefix+`' || r.id`)
	if err == nil {
		err = p.selectSteps()
	}
	if err != nil {
		return err
	}
	err = p.c.query(func(scan scanner) error {
		var step, run int64
		err := scan(&step, &run)
		if !p.stepsToKeep[step] {
			delete(whole, run)
		}
		return err
	}, "SELECT id, run FROM steps")
	for run := range whole {
		delete(p.runsToDrop, run) // an earlier prune already deleted all that can be deleted
	}
	return err
}

func (p *pruner) hasKeptStep(run int64) (bool, error) {
	steps, err := querySet[int64](p.c, "SELECT id FROM steps WHERE run = ?", run)
	for step := range steps {
		if p.stepsToKeep[step] {
			return true, err
		}
	}
	return false, err
}

// runsToKeep returns the runs of the revisions to keep: for each lineage, the revision that was current at the cutoff
// and all later ones, but at least minRevisions, and those of keepsFrom.
//
// Clocks can be wrong, so the revision number decides the order. All revisions after one that is newer than the
// cutoff are kept. Times in the future are ignored.
func (p *pruner) runsToKeep() (map[int64]bool, error) {
	type line struct {
		all    []int64
		runs   []int64 // the runs of the last revision before the cutoff, and of all later ones
		closed bool    // a revision newer than the cutoff was seen
	}
	lines := map[int64]*line{}
	err := p.c.query(func(scan scanner) error {
		var lineage, run, at int64
		if err := scan(&lineage, &run, &at); err != nil {
			return err
		}
		l := lines[lineage]
		if l == nil {
			l = &line{}
			lines[lineage] = l
		}
		switch old := timeFromNanos(at).Before(p.cutoff); {
		case old && !l.closed:
			l.runs = nil
		case !old && !timeFromNanos(at).After(p.now):
			l.closed = true
		}
		l.runs, l.all = append(l.runs, run), append(l.all, run)
		return nil
	}, "SELECT lineage, run, at FROM revisions ORDER BY lineage, number")
	stay := map[int64]bool{}
	for _, l := range lines {
		for _, run := range l.all[len(l.all)-min(max(len(l.runs), p.minRevisions), len(l.all)):] {
			stay[run] = true
		}
	}
	for lineage, oldest := range p.keepsFrom {
		runs, queryErr := querySet[int64](p.c, "SELECT v.run FROM revisions v JOIN lineages l ON l.id = v.lineage WHERE l.name = ? AND v.number >= ?", lineage, oldest)
		maps.Copy(stay, runs)
		err = errors.Join(err, queryErr)
	}
	return stay, err
}

// selectSteps selects the steps to keep. Keeping a step also keeps the last step of each of its keys, so that the
// applied set can still be recomputed.
func (p *pruner) selectSteps() error {
	keys, last, err := p.doneSteps()
	if err != nil {
		return err
	}
	var queue []int64
	add := func(step int64) {
		if !p.stepsToKeep[step] {
			p.stepsToKeep[step] = true
			queue = append(queue, step)
		}
	}
	err = p.c.query(func(scan scanner) error {
		var step, run int64
		err := scan(&step, &run)
		if err == nil && !p.runsToDrop[run] {
			add(step)
		}
		return err
	}, "SELECT id, run FROM steps")
	if err != nil {
		return err
	}
	owed, err := querySet[int64](p.c, "SELECT step FROM owed")
	if err != nil {
		return err
	}
	for step := range owed {
		add(step)
	}
	p.result.Owed = len(owed)
	applied, err := querySet[int64](p.c, appliedStepsQuery)
	for step := range applied {
		add(step)
	}
	for len(queue) > 0 {
		step := queue[0]
		queue = queue[1:]
		for _, key := range keys[step] {
			add(last[key])
		}
	}
	return err
}

// appliedStepsQuery selects the step of each managed key and, for a shared key, the last step of each lineage that
// declares it. SQLite takes op from the row that has the maximum.
const appliedStepsQuery = `SELECT step FROM applied UNION SELECT step FROM (SELECT max(g.step) AS step, g.op AS op ` + fromDoneSteps +
	` AND g.key IN (SELECT key FROM applied) GROUP BY g.key, s.lineage) WHERE op <> 'remove'`

// doneSteps returns the keys of each done step, and the last done step of each key.
func (p *pruner) doneSteps() (keys map[int64][]string, last map[string]int64, err error) {
	keys, last = map[int64][]string{}, map[string]int64{}
	err = p.c.query(func(scan scanner) error {
		var key string
		var step int64
		err := scan(&key, &step)
		keys[step] = append(keys[step], key)
		last[key] = step
		return err
	}, `SELECT g.key, g.step FROM step_glyphs g JOIN step_ends e ON e.step = g.step AND e.status = 'done'
		WHERE NOT EXISTS (SELECT 1 FROM step_ends x WHERE x.step = g.step AND x.status = 'reversed') ORDER BY g.step, g.position`)
	return keys, last, err
}
