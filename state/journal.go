package state

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Options configure Open and Read. The zero value accepts a journal of any machine.
type Options struct {
	// Machine and Root are this run's machine id and root directory. A journal is bound to the first pair that writes
	// to it. Machine is empty for an OS image, whose journal is bound to the first machine that boots it.
	Machine, Root string
	// Rebind binds a journal of another machine or root to this one, instead of failing.
	Rebind bool
	// LockTimeout is how long to wait for another run to end.
	LockTimeout time.Duration
	// Interrupt, when closed, ends the wait for another run.
	Interrupt <-chan struct{}
	PID       int              // written to the lock file; default os.Getpid
	Now       func() time.Time // default time.Now
	// KnownKinds lists the supported glyph kinds; empty means all. Keys of other kinds go into Snapshot.Unknown.
	KnownKinds []string
	// Fault lets tests inject errors. It is called with the operation's name before writes like "commit" or "lock".
	Fault func(op string) error
}

func (o Options) withDefaults() Options {
	o.PID = cmp.Or(o.PID, os.Getpid())
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Root != "" {
		o.Root = filepath.Clean(o.Root)
	}
	return o
}

func (o Options) isKnownKind(key string) bool {
	kind, _, _ := strings.Cut(key, ":")
	return len(o.KnownKinds) == 0 || slices.Contains(o.KnownKinds, kind)
}

func (o Options) injectFault(op string) error {
	if o.Fault == nil {
		return nil
	}
	return o.Fault(op)
}

// A Journal is an open journal that only this process may write. It is not safe for concurrent use.
type Journal struct {
	store
	keepsFrom map[string]int // see KeepRevisionsFrom

	c        *conn
	lock     *lock
	inTx     bool  // a transaction is open
	fatalErr error // blocks further writes: a commit's result is unknown, or reopening after a prune failed
	// needsID is set until a new journal's id is stored. To save a sync, that happens as part of the first transaction,
	// or in Close if there is none.
	needsID bool

	blobs    blobDir
	intents  map[int64]*intent // this process's unfinished steps, by step id
	opCounts opCounter         // counts the ops of the run that this process began
	// layerCache holds the last encoding of each record that has many layers.
	layerCache map[string][]encodedLayer
	// Reusable buffers for encodeRecord. A file that many leaves edit has a long record in every step.
	recordBuf []byte
	layerBuf  []encodedLayer
	snap      *Snapshot // cached until the next write
}

// Open opens the journal at path for writing, creating or migrating it if needed. It locks the journal until Close.
func Open(path string, o Options) (*Journal, error) {
	o = o.withDefaults()
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	given := path
	if path, err = resolveJournalLink(path); err != nil {
		return nil, err
	}
	if err := makeJournalDir(filepath.Dir(path)); err != nil {
		return nil, translateError(path, fmt.Errorf("make the journal's directory: %w", err))
	}
	l, err := takeLock(path, o)
	if err != nil {
		return nil, translateError(path, err)
	}
	j := &Journal{
		lock: l, intents: map[int64]*intent{}, layerCache: map[string][]encodedLayer{},
		blobs: blobDir{dir: path + ".blobs", opts: o, pending: map[string]*pendingBlob{}},
	}
	j.store = store{
		path: path, unresolvedPath: given, isLocked: true, opts: o, glyphCache: newGlyphCache(), lastRunID: l.lastRunID, openPendingBlob: j.blobs.openPending,
		withConn: func(fn func(*conn) error) error { return fn(j.c) },
	}
	if err := j.openDatabase(); err != nil {
		if j.c != nil {
			_ = j.c.close()
		}
		l.release()
		return nil, translateError(path, err)
	}
	return j, nil
}

func (j *Journal) openDatabase() error {
	if err := removeTempFiles(j.path); err != nil {
		return err
	}
	found, err := checkFile(j.path)
	if err != nil {
		return err
	}
	if !found {
		if err := createJournal(j.path, j.opts); err != nil {
			return err
		}
	}
	if err := restorePrivateModes(j.path); err != nil {
		return err
	}
	if j.c, err = connect(j.path, j.path, writerParams); err != nil {
		return err
	}
	if err := migrate(j.c, j.opts, migrations); err != nil {
		return err
	}
	return j.bindToMachine()
}

// writerParams configure a writer's connection. With synchronous=FULL, each commit syncs the write-ahead log once.
// Checkpoints wait for Close, so that the database file does not change under readers during a run.
const writerParams = "mode=rw&_pragma=busy_timeout(5000)&_pragma=journal_mode(wal)&_pragma=synchronous(full)" +
	"&_pragma=foreign_keys(1)&_pragma=recursive_triggers(1)&_pragma=wal_autocheckpoint(0)" +
	"&_pragma=cache_size(" + cacheSize + ")&_txlock=immediate" + safetyParams

// cacheSize is the size of a writer's page cache. SQLite reads a negative number as KiB.
const cacheSize = "-16384"

// bindToMachine checks the journal's machine and root. It stores this run's if no machine is stored, or Rebind is set.
func (j *Journal) bindToMachine() error {
	err := checkBinding(j.c, j.opts)
	_, elsewhere := errors.AsType[*BoundError](err)
	if err != nil && !(elsewhere && j.opts.Rebind) {
		return err
	}
	id, err1 := j.c.meta(IDRow.name)
	machine, err2 := j.c.meta(MachineRow.name)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if j.needsID = id == ""; j.needsID || !elsewhere && (j.opts.Machine == "" || machine == j.opts.Machine) {
		return nil
	}
	return j.Do((*Tx).storeBinding)
}

// assignJournalID gives a new journal a random id, and binds it to this machine and root.
func (tx *Tx) assignJournalID() error {
	id := make([]byte, 16)
	_, _ = rand.Read(id)
	return errors.Join(IDRow.SetText(tx, hex.EncodeToString(id)), tx.storeBinding())
}

func (tx *Tx) storeBinding() error {
	return errors.Join(MachineRow.SetText(tx, tx.j.opts.Machine), RootRow.SetText(tx, tx.j.opts.Root))
}

func checkBinding(c *conn, o Options) error {
	if o.Machine == "" && o.Root == "" {
		return nil
	}
	machine, err := c.meta(MachineRow.name)
	if err != nil {
		return err
	}
	root, err := c.meta(RootRow.name)
	if err != nil || machine == "" && (root == "" || o.Machine != "") { // not bound yet, or an image's first boot
		return err
	}
	if machine != o.Machine || root != o.Root && !sameDir(root, o.Root) {
		return &BoundError{c.path, machine, root, o.Machine, o.Root}
	}
	return nil
}

// sameDir reports whether two paths name the same directory, following links.
func sameDir(a, b string) bool {
	one, err := os.Stat(a)
	if err != nil {
		return false
	}
	other, err := os.Stat(b)
	return err == nil && os.SameFile(one, other)
}

// Close checkpoints the write-ahead log and releases the lock. All commits are durable even if Close fails.
func (j *Journal) Close() error {
	if j.c == nil {
		return nil
	}
	var err error
	if j.fatalErr == nil && j.needsID {
		err = j.Do(func(*Tx) error { return nil })
	}
	if j.fatalErr == nil {
		err = errors.Join(err, j.checkpoint())
	}
	if last, again := j.c.queryInt("SELECT max(id) FROM runs"); again == nil {
		j.lock.lastRunID = last
	}
	err = errors.Join(err, j.c.close())
	j.c = nil
	j.lock.release()
	return wrap(err, "close journal")
}

// checkpoint empties the write-ahead log. It is not an error if a reader prevents that.
func (j *Journal) checkpoint() error {
	st, err := os.Stat(j.path + "-wal")
	if err != nil || st.Size() == 0 {
		return nil
	}
	if err := j.opts.injectFault("checkpoint"); err != nil {
		return err
	}
	if err := j.c.execScript("PRAGMA busy_timeout = 200"); err != nil {
		return err
	}
	err = j.c.execScript("PRAGMA wal_checkpoint(TRUNCATE)")
	if errors.Is(err, ErrBusy) {
		return nil
	}
	return err
}

// Do runs fn in one transaction, which is durable once Do returns nil. Pending blobs are synced before the commit. On
// an error, Do rolls back. A commit that fails with ErrIO may still be on disk, so all later calls then fail.
func (j *Journal) Do(fn func(*Tx) error) (err error) {
	if j.fatalErr != nil {
		return j.fatalErr
	}
	if j.inTx {
		return errors.New("begin transaction: one is open already")
	}
	j.snap = nil
	if err := j.c.execScript("BEGIN IMMEDIATE"); err != nil {
		return err
	}
	tx := &Tx{j: j, c: j.c, now: j.opts.Now(), lineageIDs: map[string]int64{}, knownGlyphIDs: j.glyphCache.ids}
	j.inTx = true
	committing, committed, puts := false, false, j.blobs.putCount
	defer func() {
		j.inTx = false
		if !committed {
			_ = j.c.execScript("ROLLBACK")
			j.intents, j.opCounts = map[int64]*intent{}, opCounter{}
			j.glyphCache, j.layerCache = newGlyphCache(), map[string][]encodedLayer{}
			j.blobs.afterRollback()
		}
		if errors.Is(err, ErrFull) && !committing {
			err = errors.Join(err, j.blobs.discardAfter(puts))
		}
	}()
	if err := tx.touchFirstPage(); err != nil {
		return err
	}
	if j.needsID {
		if err := tx.assignJournalID(); err != nil {
			return err
		}
	}
	if err := fn(tx); err != nil {
		return err
	}
	if err := tx.flushBlobs(); err != nil {
		return err
	}
	if err := j.opts.injectFault("commit"); err != nil {
		return err
	}
	committing = true // a commit that fails may still reach the disk, and then needs its blobs
	if err := j.c.execScript("COMMIT"); err != nil {
		if errors.Is(err, ErrIO) {
			j.fatalErr = err
		}
		return fmt.Errorf("commit: %w", err)
	}
	committed, j.needsID = true, false
	j.blobs.afterCommit()
	return nil
}
