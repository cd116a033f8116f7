package state

import "maps"

// An opCounter counts the current run's glyphs by operation as their steps finish, which saves a query in Commit.
type opCounter struct {
	run    int64 // 0 if the counts are not valid
	counts map[Op]int
}

func (t *opCounter) add(run int64, s *Step) {
	for i := 0; run == t.run && i < len(s.Glyphs); i++ {
		t.counts[s.Glyphs[i].Op]++
	}
}

// countOps counts the glyphs of a run's done steps by op.
func (tx *Tx) countOps(run int64) (map[Op]int, error) {
	if run == tx.j.opCounts.run {
		return maps.Clone(tx.j.opCounts.counts), nil
	}
	counts := map[Op]int{}
	err := tx.c.query(func(scan scanner) error {
		var op Op
		var n int
		err := scan(&op, &n)
		counts[op] = n
		return err
	}, `SELECT g.op, count(*) FROM steps s JOIN step_glyphs g ON g.step = s.id WHERE s.run = ?
		AND EXISTS (SELECT 1 FROM step_ends e WHERE e.step = s.id AND e.status = 'done')
		AND NOT EXISTS (SELECT 1 FROM step_ends e WHERE e.step = s.id AND e.status = 'reversed')
		GROUP BY g.op`, run)
	return counts, err
}
