package state

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

// ClearLogs deletes the logs that are no longer needed, and records the length and checksum of the others. A log
// is needed while its step's undo is pending, while its run is unfinished or unconfirmed, while a pending trigger may
// still undo its step, and while the ledger has its upgrade. rebooting is a run that the checks after a reboot may still undo; 0 for none.
func (j *Journal) ClearLogs(rebooting int64) error {
	logs := j.Logs()
	names, rows, err := logs.list(j.c, readLogRows)
	if err != nil || len(names) == 0 {
		return err
	}
	needs, err := readLogRetention(j.c, rebooting)
	if err != nil {
		return err
	}
	var gone []LogName
	grown := logRows{}
	for _, name := range names {
		switch {
		case needs.isNeeded(name):
			err = errors.Join(err, logs.collectNewSum(name, rows, grown))
		case !needs.isForeign(name, rows):
			gone = append(gone, name)
		}
	}
	if err != nil {
		return err
	}
	err = j.updateLogRows(grown, gone)
	if err != nil && !errors.Is(err, ErrFull) { // on a full disk, still delete the files; the next call updates the rows
		return err
	}
	return logs.removeFiles(gone)
}

// logRetention holds the step ids that decide which logs to keep.
type logRetention struct {
	undoable    map[int64]bool // steps that golem may still undo automatically
	upgrades    map[int64]bool // upgrades that are in the ledger, or that an automatic undo would put back
	allUpgrades map[int64]bool // all upgrade steps in the journal
}

func readLogRetention(c *conn, rebooting int64) (n logRetention, err error) {
	const undoable = `SELECT step FROM owed UNION SELECT id FROM steps WHERE run IN (
		SELECT ?1 UNION SELECT run FROM pending UNION SELECT id FROM runs WHERE id NOT IN (SELECT run FROM run_ends) UNION ` + runsSincePending + `)`
	var err1, err2, err3 error
	n.undoable, err1 = querySet[int64](c, undoable, rebooting)
	n.upgrades, err2 = querySet[int64](c, "SELECT CAST(resource AS INTEGER) FROM ledger WHERE sort = ?", UpgradeSort)
	n.allUpgrades, err3 = querySet[int64](c, `SELECT id FROM steps WHERE run IN (
		SELECT r.id FROM runs r WHERE (SELECT sort FROM steps WHERE run = r.id LIMIT 1) = ?)`, UpgradeSort) // reads only one step per run
	d, err4 := newDecoder(c)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return n, err
	}
	steps, err := d.readSteps("s.id IN ("+undoable+") AND s.sort = ?2", rebooting, UpgradeSort)
	for _, s := range steps {
		for _, change := range s.Ledger {
			if number, malformed := strconv.ParseInt(change.Resource, 10, 64); malformed == nil {
				n.upgrades[number] = true
			}
		}
	}
	return n, err
}

func (n logRetention) isNeeded(name LogName) bool {
	step := name.stepID()
	return n.undoable[step] || (name == UpgradeLog(step) && n.upgrades[step])
}

// isForeign reports whether a log belongs to an upgrade that is not in this journal. Such a log is kept, because it
// comes from an earlier journal that the user may still restore.
func (n logRetention) isForeign(name LogName, rows logRows) bool {
	_, hasRow := rows[name]
	isKnown := hasRow || n.isNeeded(name) || n.allUpgrades[name.stepID()]
	return name == UpgradeLog(name.stepID()) && !isKnown
}

// dropForeignLog removes an earlier journal's log that has the same step id as the new upgrade step s. A recovery would
// otherwise use the wrong log.
func (tx *Tx) dropForeignLog(s *Step) error {
	if s.Sort != UpgradeSort {
		return nil
	}
	file := tx.j.Logs().File(UpgradeLog(s.ID))
	return errors.Join(tx.deleteLogRow(UpgradeLog(s.ID)), removeIfExists(file), syncPath(filepath.Dir(file)))
}

// collectNewSum sets grown[name] to a log's size and checksum, if the journal records none or a smaller size. A
// damaged log keeps its old row, so that Check and any undo report the damage.
func (l Logs) collectNewSum(name LogName, rows, grown logRows) error {
	stored, hasRow := rows[name]
	st, missing := os.Lstat(l.File(name))
	if missing != nil || st.Size() == stored.Size || !name.isLogOf(name.stepID()) {
		return nil
	}
	f, sum, err := l.open(name, rows)
	if _, isDamaged := errors.AsType[*LogError](err); isDamaged {
		return nil
	}
	if f == nil {
		return err
	}
	defer f.Close()
	// Logs of older releases have no header, so compute the sum from the content. That is safe only for upgrade logs,
	// which got their name once they were complete; other logs may end in a partial write.
	if sum.Size == 0 && !hasRow && name == UpgradeLog(name.stepID()) {
		if sum, err = sum.extend(f, st.Size()); err != nil {
			return fmt.Errorf("read a log: %w", err)
		}
	}
	if !hasRow || sum.Size > stored.Size {
		grown[name] = sum
	}
	return nil
}
