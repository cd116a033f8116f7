package state

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A Pruned counts the items that Prune deleted.
type Pruned struct {
	Revisions int   `json:"revisions"`
	Steps     int   `json:"steps"`
	Blobs     int   `json:"blobs"`
	Before    int64 `json:"bytes_before"` // total size of the database and the large blobs
	After     int64 `json:"bytes_after"`
	Owed      int   `json:"owed,omitempty"` // steps that were kept because their undo is pending
	Backups   int   `json:"backups,omitempty"`
}

// A pruner selects old history, and deletes it from a copy of the journal.
type pruner struct {
	c               *conn
	cutoff          time.Time
	keepsFrom       map[string]int // see Journal.KeepRevisionsFrom
	minRevisions    int            // how many revisions each lineage keeps, however old they are
	now             time.Time
	runsToDrop      map[int64]bool  // by run id
	backupsToDrop   map[int64]bool  // by backup id
	stepsToKeep     map[int64]bool  // the steps of kept runs, and those that the applied set or a pending undo needs
	revisionNumbers map[int64]int64 // of the deleted revisions, by run id
	secrets         *secretPurge    // nil unless old secrets go, too
	result          Pruned
}

// Prune deletes the revisions older than before, with their runs, steps and unreferenced blobs. Each lineage keeps the
// revision that was current at that time and all later ones; newest is the minimum number to keep. Prune also keeps the
// backups, steps whose undo is pending, and all data needed to undo the current state. The caller must ensure that no
// run is interrupted or unconfirmed.
//
// Prune writes a new database, and renames it over the old one.
func (j *Journal) Prune(before time.Time, newest int) (*Pruned, error) {
	p, err := j.prune(&pruner{cutoff: before, minRevisions: newest, keepsFrom: j.keepsFrom})
	return p, wrap(translateError(j.path, err), "prune journal")
}

// KeepRevisionsFrom makes Prune keep each named lineage's revisions from the given number on, until the journal is closed.
// PruneSecrets does not keep them: its caller wants old values gone.
func (j *Journal) KeepRevisionsFrom(oldest map[string]int) { j.keepsFrom = oldest }

// DropKept deletes backups, and their blobs unless something else refers to them. Like Prune, it rewrites the
// database, so that no deleted bytes remain in free pages.
func (j *Journal) DropKept(ids []int64) (*Pruned, error) {
	p := &pruner{cutoff: time.Unix(0, 0), backupsToDrop: map[int64]bool{}}
	for _, id := range ids {
		p.backupsToDrop[id] = true
	}
	result, err := j.prune(p)
	return result, wrap(translateError(j.path, err), "delete backups")
}

func (j *Journal) prune(p *pruner) (*Pruned, error) {
	if j.fatalErr != nil {
		return nil, j.fatalErr
	}
	if err := j.checkpoint(); err != nil {
		return nil, err
	}
	if err := checkWALEmpty(j.path); err != nil {
		return nil, err
	}
	size, err := j.diskUsage()
	if err != nil {
		return nil, err
	}
	p.c, p.now, p.runsToDrop, p.stepsToKeep, p.revisionNumbers = j.c, j.opts.Now(), map[int64]bool{}, map[int64]bool{}, map[int64]int64{}
	p.result = Pruned{Before: size, After: size}
	if err := p.selectRuns(); err != nil {
		return nil, err
	}
	if p.secrets != nil {
		if err := p.secrets.selectSteps(p.c, p.runsToDrop); err != nil {
			return nil, err
		}
	}
	if len(p.runsToDrop) == 0 && len(p.backupsToDrop) == 0 && !p.secrets.hasWork() {
		return &p.result, j.removeOrphanBlobs(&p.result) // an interrupted prune may have left blob files
	}
	f, err := j.pruneCopy(p)
	if err != nil {
		return nil, errors.Join(err, removeTempFiles(j.path))
	}
	defer f.Close()
	if err := j.replaceDatabase(f); err != nil {
		return nil, err
	}
	return &p.result, j.removeOrphanBlobs(&p.result)
}

// pruneCopy writes the pruned journal under another name, and checks it.
func (j *Journal) pruneCopy(p *pruner) (*os.File, error) {
	if err := j.opts.injectFault("prune"); err != nil {
		return nil, err
	}
	fresh := j.path + ".new"
	f, err := copyFile(j.path, fresh)
	if err != nil {
		return nil, err
	}
	p.c, err = connect(j.path, fresh, "mode=rw&_pragma=synchronous(off)&_pragma=journal_mode(memory)&_pragma=temp_store(memory)")
	if err == nil {
		err = p.drop()
		if err == nil {
			err = p.c.execScript("VACUUM; PRAGMA journal_mode = wal")
		}
		err = errors.Join(err, p.c.close())
	}
	if err == nil {
		err = verifyCopy(j.path, fresh)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// replaceDatabase renames the pruned copy over the database, and reconnects.
func (j *Journal) replaceDatabase(f *os.File) error {
	if err := j.c.close(); err != nil {
		return err
	}
	j.fatalErr = errors.New("the journal was not opened again after it was pruned")
	err := renameDurably(f, j.path, j.opts, "prune")
	c, again := connect(j.path, j.path, writerParams)
	if again != nil {
		j.c = nil
		return errors.Join(err, again)
	}
	j.c, j.fatalErr, j.snap = c, nil, nil
	j.intents, j.layerCache = map[int64]*intent{}, map[string][]encodedLayer{}
	j.glyphCache, j.opCounts = newGlyphCache(), opCounter{}
	return err
}

// diskUsage returns the size of the database and the large blobs.
func (j *Journal) diskUsage() (int64, error) {
	st, err := os.Stat(j.path)
	if err != nil {
		return 0, err
	}
	beside, err := j.c.queryInt("SELECT sum(size) FROM blobs WHERE body IS NULL")
	return st.Size() + beside, err
}

// removeOrphanBlobs removes the blob files that have no row.
func (j *Journal) removeOrphanBlobs(result *Pruned) error {
	files, err := filepath.Glob(escapeGlob(j.path+".blobs") + "/??/*")
	if err != nil {
		return err
	}
	gone := map[string]bool{}
	for _, file := range files {
		hash := filepath.Base(file)
		there, err := j.c.queryInt("SELECT 1 FROM blobs WHERE hash = ? AND body IS NULL", hash)
		if err != nil {
			return err
		}
		if there != 0 || !validHash(hash) || file != blobFile(j.path+".blobs", hash) {
			continue
		}
		if err := j.opts.injectFault("blob remove"); err != nil {
			return err
		}
		if err := os.Remove(file); err != nil {
			return err
		}
		gone[filepath.Dir(file)] = true
	}
	for dir := range gone {
		if err := syncPath(dir); err != nil {
			return err
		}
	}
	result.After, err = j.diskUsage()
	return err
}

// verifyCopy checks a copy before it takes the journal's place.
func verifyCopy(path, fresh string) error {
	c, err := connect(path, fresh, "mode=ro&immutable=1"+readerParams)
	if err != nil {
		return err
	}
	defer c.close()
	k := &checker{c: c, dir: path + ".blobs"}
	k.blobs, err = querySet[string](c, "SELECT hash FROM blobs")
	for _, check := range []func() error{k.checkIntegrity, k.checkSchema, k.checkGlyphs, k.checkJSONColumns, k.checkAppliedSet} {
		if err == nil {
			err = check()
		}
	}
	for _, f := range k.findings {
		if f.Level == Damage && err == nil {
			err = c.damagedError(fmt.Sprintf("in the new copy, %s: %s", f.What, f.Detail), nil)
		}
	}
	return err
}
