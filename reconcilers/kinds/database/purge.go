package database

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
	"golem/state"
)

// purge drops a database with data. It first loads the dump into a temporary server, and compares the checksums.
// Clients can connect until then: the comparison detects their writes.
func purge(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	if err := (dropProgress{Untouched: true}).save(store, c.Step); err != nil {
		return err
	}
	inside, err := s.contentsOf(ctx, name)
	if err != nil {
		return err
	}
	note := dropProgress{Objects: inside.Tables + inside.Others}
	var proved checksums
	err = withDump(ctx, w, s, name, func(dump *dumpFile) (err error) {
		if proved, err = dump.prove(ctx, w, s, name); err != nil {
			return err
		}
		if err := checkUnchanged(ctx, w, store, c, proved); err != nil {
			return err
		}
		note.Blob = dump.node.Hash
		return dump.keep(store, c.Step, c.To.At, purgeReason)
	})
	if err == nil {
		err = note.save(store, c.Step)
	}
	if err != nil {
		return err
	}
	if c.To.DropsLast {
		recordSetAside(w, c.Step, c.To)
	} else if err := s.dropDatabase(ctx, c.To.purgedName(), proved); err != nil {
		return err
	}
	recordPurge(w, c.Step, note.Blob)
	note.Dropped = true
	return note.save(store, c.Step)
}

// purgedName returns the name under which a purged database is dropped.
func (db Database) purgedName() string { return cmp.Or(db.Aside, db.At.Name) }

// checkUnchanged fails if the live database no longer matches the checksums of its dump. On PostgreSQL, it first renames
// the database, so that clients cannot write to it afterwards.
func checkUnchanged(ctx context.Context, w *port.World, store port.Store, c single.Change[Database], proved checksums) error {
	db := c.To
	s, err := reconnect(ctx, w, db.At)
	if err != nil {
		return err
	}
	entry := s.database(db.At.Name)
	if entry == nil {
		return errors.New("somebody dropped it meanwhile")
	}
	if why := inUse(entry); why != nil {
		return why
	}
	found, err := s.examine(ctx, db.At.Name)
	if err != nil {
		return err
	}
	if len(found.Obstacles) > 0 {
		return notProved("it stays, because " + found.Obstacles[0])
	}
	if db.Aside != "" {
		if err := (dropProgress{}).save(store, c.Step); err != nil {
			return err
		}
		if err := s.rename(ctx, db.At.Name, db.Aside); err != nil {
			return err
		}
	}
	live, err := s.checksums(ctx, db.purgedName())
	if err != nil {
		return failed(err, "compare it with its dump")
	}
	for _, object := range lists.Union(live.objects(), proved.objects()) {
		if live[object] != proved[object] {
			return &proofError{fmt.Sprintf("it stays, because the %s differs in its loaded dump", object), differsHint(db.At.Engine)}
		}
	}
	return nil
}

// checksums maps each object of a database, like "table orders", to a non-empty checksum that covers all its rows.
type checksums map[string]string

func (c checksums) objects() []string { return slices.Collect(maps.Keys(c)) }

// A proofError explains why golem cannot verify that a database could be restored from its dump.
type proofError struct{ text, hint string }

const byHand = "or save and drop the database yourself"

func differsHint(engine string) string {
	return map[string]string{
		postgresql: "stop the programs that write to it, and refresh its materialized views; " + byHand,
		mariadb:    "stop the programs and events that write to it; " + byHand,
	}[engine]
}

func notProved(text string) *proofError { return &proofError{text, "correct that, " + byHand} }

func (e *proofError) Error() string { return e.text }

// Hint returns advice for the user.
func (e *proofError) Hint() string { return e.hint }

// Retryable returns false: another dump would fail in the same way.
func (*proofError) Retryable() bool { return false }

// explainRoom turns a lack of room for a part of the purge into a proofError.
func explainRoom(err error, part string) error {
	if !room.IsLacking(err) {
		return err
	}
	return &proofError{
		"it stays, because the journal's file system has no room for " + part,
		fmt.Sprintf("free three times the size of the database there, and %s more", phrases.BytesText(2*room.Reserve)),
	}
}

// A dumpFile is a dump in golem's scratch directory.
type dumpFile struct {
	path string
	node host.Node
}

// withDump dumps a database to a temporary file, calls use, and removes the file.
func withDump(ctx context.Context, w *port.World, s *server, name string, use func(*dumpFile) error) (err error) {
	scratch, err := w.Host.ScratchDir("dump")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	f, err := os.Create(filepath.Join(scratch, "dump.sql"))
	if err != nil {
		return err
	}
	defer f.Close()
	sum, progress := sha256.New(), &meter{h: w.Host, what: "dumping " + name}
	defer progress.end()
	err = room.Watch(ctx, scratch, func(ctx context.Context) error {
		return failed(s.dump(ctx, *s.database(name), io.MultiWriter(f, sum, progress)), "dump it")
	})
	if err != nil {
		return explainRoom(err, "its dump")
	}
	progress.end()
	node := host.Node{Type: host.File, Mode: 0o600, UID: w.Host.UID, GID: w.Host.GID, Size: progress.done}
	node.Hash = hex.EncodeToString(sum.Sum(nil))
	return use(&dumpFile{f.Name(), node})
}

// prove loads the dump into a temporary server, and returns the checksums of the database there.
func (d *dumpFile) prove(ctx context.Context, w *port.World, s *server, name string) (proved checksums, err error) {
	f, err := os.Open(d.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	dir := filepath.Join(filepath.Dir(d.path), "proof")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	progress := &meter{h: w.Host, what: "proving the dump of " + name, total: d.node.Size}
	defer progress.end()
	err = room.Watch(ctx, dir, func(ctx context.Context) (err error) {
		proved, err = s.prove(ctx, dir, name, io.TeeReader(f, progress))
		return err
	})
	if refused, ok := errors.AsType[isolationError](err); ok {
		return nil, &proofError{
			fmt.Sprintf("it stays, because golem cannot isolate a server to prove its dump: %v", refused.cause),
			"run golem as root with CAP_SYS_ADMIN, " + byHand,
		}
	}
	return proved, explainRoom(err, "the proof of its dump")
}

// keep puts the dump into the backups.
func (d *dumpFile) keep(store port.Store, step *state.Step, at address, reason string) error {
	if err := room.Check(filepath.Dir(d.path), d.node.Size); err != nil {
		return explainRoom(err, "its backup")
	}
	return port.KeeperFor(store, step)(dumpPath(at), d.node, reason, func() (*os.File, error) { return os.Open(d.path) })
}
