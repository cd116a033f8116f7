package state

import "strings"

// SetStuck records that a run could not remove what a step is about: a by-product, which stays on the ledger. Only
// runs of the same lineage try again.
func (tx *Tx) SetStuck(s *Step) error {
	return tx.c.setMeta(stuckMeta+s.Sort+":"+s.Resource, s.Lineage)
}

func (tx *Tx) clearStuck(sort, resource string) error {
	_, err := tx.c.change("DELETE FROM meta WHERE name = ?", stuckMeta+sort+":"+resource)
	return err
}

func (d *decoder) readStuck(snap *Snapshot) error {
	snap.Stuck = map[string]string{}
	return d.c.query(func(scan scanner) error {
		var name, lineage string
		err := scan(&name, &lineage)
		snap.Stuck[strings.TrimPrefix(name, stuckMeta)] = lineage
		return err
	}, "SELECT name, value FROM meta WHERE name LIKE '"+stuckMeta+"%'")
}
