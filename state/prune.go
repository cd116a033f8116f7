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
	Before    int64 `json:"bytes_before"` // of the database and the large blobs
	After     int64 `json:"bytes_after"`
	Owed      int   `json:"owed,omitempty"` // steps that were kept because their undo is pending
	Backups   int   `json:"backups,omitempty"`
}

// A pruner selects old history, and deletes it from a copy of the journal.
type pruner struct {
	c       *conn
	before  time.Time
	newest  int // for each lineage, however old
	now     time.Time
	runs    map[int64]bool  // by run id
	unkept  map[int64]bool  // by backup id
	keep    map[int64]bool  // all steps of the other runs, and the steps that the applied set needs
	numbers map[int64]int64 // of the deleted revisions, by run id
	did     Pruned
}

// Prune deletes the revisions older than before, with their runs, steps and unreferenced blobs. For each lineage,
// it keeps the revision that was current at that time, all later ones, and at least newest revisions. It also
// keeps the backups, steps whose undo is pending, and all that is needed to undo the current state. No run may be
// interrupted or unconfirmed.
//
// Prune writes a new database, and renames it over the old one.
func (j *Journal) Prune(before time.Time, newest int) (*Pruned, error) {
	p, err := j.prune(&pruner{before: before, newest: newest})
	return p, wrap(explain(j.path, err), "prune journal")
}

// DropKept deletes backups, and their blobs unless something else refers to them. Like Prune, it rewrites the
// database, so that no deleted bytes remain in free pages.
func (j *Journal) DropKept(ids []int64) (*Pruned, error) {
	p := &pruner{before: time.Unix(0, 0), unkept: map[int64]bool{}}
	for _, id := range ids {
		p.unkept[id] = true
	}
	did, err := j.prune(p)
	return did, wrap(explain(j.path, err), "delete backups")
}

// prune deletes the history and the backups that p selects.
func (j *Journal) prune(p *pruner) (*Pruned, error) {
	if j.broken != nil {
		return nil, j.broken
	}
	if err := j.checkpoint(); err != nil {
		return nil, err
	}
	if err := checkLogEmpty(j.path); err != nil {
		return nil, err
	}
	size, err := j.bytes()
	if err != nil {
		return nil, err
	}
	p.c, p.now, p.runs, p.keep, p.numbers = j.c, j.o.Now(), map[int64]bool{}, map[int64]bool{}, map[int64]int64{}
	p.did = Pruned{Before: size, After: size}
	if err := p.choose(); err != nil {
		return nil, err
	}
	if len(p.runs) == 0 && len(p.unkept) == 0 {
		return &p.did, j.dropLoose(&p.did) // an interrupted prune may have left blob files
	}
	f, err := j.pruneCopy(p)
	if err != nil {
		return nil, errors.Join(err, sweep(j.path))
	}
	defer f.Close()
	if err := j.swap(f); err != nil {
		return nil, err
	}
	return &p.did, j.dropLoose(&p.did)
}

// pruneCopy writes the pruned journal under another name, and checks it.
func (j *Journal) pruneCopy(p *pruner) (*os.File, error) {
	if err := j.o.fault("prune"); err != nil {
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
			err = p.c.script("VACUUM; PRAGMA journal_mode = wal")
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

// swap renames the pruned copy over the database, and reconnects.
func (j *Journal) swap(f *os.File) error {
	if err := j.c.close(); err != nil {
		return err
	}
	j.broken = errors.New("the journal was not opened again after it was pruned")
	err := publish(f, j.path, j.o, "prune")
	c, again := connect(j.path, j.path, writing)
	if again != nil {
		j.c = nil
		return errors.Join(err, again)
	}
	j.c, j.broken, j.snap = c, nil, nil
	j.intents, j.layers = map[int64]*intent{}, map[string][]encodedLayer{}
	j.known, j.tally = newMemory(), tally{}
	return err
}

// bytes returns the size of the database and the large blobs.
func (j *Journal) bytes() (int64, error) {
	st, err := os.Stat(j.path)
	if err != nil {
		return 0, err
	}
	beside, err := j.c.number("SELECT sum(size) FROM blobs WHERE body IS NULL")
	return st.Size() + beside, err
}

// dropLoose removes the blob files that have no row.
func (j *Journal) dropLoose(did *Pruned) error {
	files, err := filepath.Glob(globbed(j.path+".blobs") + "/??/*")
	if err != nil {
		return err
	}
	gone := map[string]bool{}
	for _, file := range files {
		hash := filepath.Base(file)
		there, err := j.c.number("SELECT 1 FROM blobs WHERE hash = ? AND body IS NULL", hash)
		if err != nil {
			return err
		}
		if there != 0 || !validHash(hash) || file != blobFile(j.path+".blobs", hash) {
			continue
		}
		if err := j.o.fault("blob remove"); err != nil {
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
	did.After, err = j.bytes()
	return err
}

// verifyCopy checks a copy before it takes the journal's place.
func verifyCopy(path, fresh string) error {
	c, err := connect(path, fresh, "mode=ro&immutable=1"+reading)
	if err != nil {
		return err
	}
	defer c.close()
	k := &checker{c: c, dir: path + ".blobs"}
	k.blobs, err = column[string](c, "SELECT hash FROM blobs")
	for _, check := range []func() error{k.pages, k.schema, k.glyphs, k.bodies, k.applied} {
		if err == nil {
			err = check()
		}
	}
	for _, f := range k.findings {
		if f.Level == Damage && err == nil {
			err = c.damaged(fmt.Sprintf("in the new copy, %s: %s", f.What, f.Detail), nil)
		}
	}
	return err
}
