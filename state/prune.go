package state

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A Pruned says what pruning dropped.
type Pruned struct {
	Revisions int   `json:"revisions"`
	Steps     int   `json:"steps"`
	Blobs     int   `json:"blobs"`
	Before    int64 `json:"bytes_before"` // of the database and the bytes beside it
	After     int64 `json:"bytes_after"`
	Owed      int   `json:"owed,omitempty"` // steps that are still to be undone, and are kept whole
	Backups   int   `json:"backups,omitempty"`
}

// A pruner works on a copy of the journal.
type pruner struct {
	c       *conn
	before  time.Time
	newest  int // so many revisions of each lineage stay, however old
	now     time.Time
	runs    map[int64]bool  // whose history goes
	unkept  map[int64]bool  // backups that go
	keep    map[int64]bool  // steps that stay: all of other runs, and what is in force
	numbers map[int64]int64 // of the revisions that go, by run
	did     Pruned
}

// Prune drops the history from before a moment: revisions, their runs and steps, and what only they refer to.
// Of each lineage the revision that was the newest at that moment stays, with all later ones, and at least so many of the
// newest. So does what undoing the present state needs, and what golem displaced, and the steps that ended runs could not undo. No run may be unsettled or pending.
//
// It writes a new database, which takes the old one's place in one rename.
func (j *Journal) Prune(before time.Time, newest int) (*Pruned, error) {
	p, err := j.prune(&pruner{before: before, newest: newest})
	return p, wrap(explain(j.path, err), "prune journal")
}

// DropKept deletes things that golem displaced and kept, and their bytes if nothing else names them. It works as Prune does, so
// that they are nowhere in the new database.
func (j *Journal) DropKept(ids []int64) (*Pruned, error) {
	p := &pruner{before: time.Unix(0, 0), unkept: map[int64]bool{}}
	for _, id := range ids {
		p.unkept[id] = true
	}
	did, err := j.prune(p)
	return did, wrap(explain(j.path, err), "delete backups")
}

// prune does what a pruner was told, which is when history is old, and which backups go.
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
		return &p.did, j.dropLoose(&p.did) // a prune that died may have left some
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

// swap lets the copy take the journal's place.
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

// bytes is how much the journal takes on disk.
func (j *Journal) bytes() (int64, error) {
	st, err := os.Stat(j.path)
	if err != nil {
		return 0, err
	}
	beside, err := j.c.number("SELECT sum(size) FROM blobs WHERE body IS NULL")
	return st.Size() + beside, err
}

// dropLoose removes the bytes beside the database that no row names.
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
