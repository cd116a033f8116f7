package state

import "strings"

// SetStuck records that a step failed to remove a by-product, like a parent directory. The by-product stays in the
// ledger, and only runs of the same lineage try again.
func (tx *Tx) SetStuck(s *Step) error {
	return tx.c.setMeta(stuckRowPrefix+s.Sort+":"+s.Resource, s.Lineage)
}

func (tx *Tx) clearStuck(sort, resource string) error {
	_, err := tx.c.exec("DELETE FROM meta WHERE name = ?", stuckRowPrefix+sort+":"+resource)
	return err
}

func (d *decoder) readStuck(snap *Snapshot) error {
	snap.Stuck = map[string]string{}
	return d.c.query(func(scan scanner) error {
		var name, lineage string
		err := scan(&name, &lineage)
		snap.Stuck[strings.TrimPrefix(name, stuckRowPrefix)] = lineage
		return err
	}, "SELECT name, value FROM meta WHERE name LIKE '"+stuckRowPrefix+"%'")
}
