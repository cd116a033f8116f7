package database

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"golem/internal/phrases"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

const (
	// loadingMark is the comment on a MariaDB database until its dump is loaded to the end.
	loadingMark = "Being restored by golem."
	// halfDropped is PostgreSQL's connection limit for a database whose drop was interrupted.
	halfDropped = -2
)

// isHalfLoaded reports whether the load of a dump stopped before its end. limit is the database's own connection limit.
func isHalfLoaded(db *databaseEntry, limit int) bool {
	return db.Comment == loadingMark || (db.Limit == 0 && limit != 0)
}

// undrop restores a database that golem dropped, even if the drop was interrupted.
func undrop(ctx context.Context, w *port.World, store port.Store, c single.Change[Database]) error {
	name := c.To.At.Name
	text, err := store.UndoNote(c.Step.ID)
	if err != nil {
		return err
	}
	var note dropProgress
	if text != "" {
		if err := json.Unmarshal([]byte(text), &note); err != nil {
			return fmt.Errorf("read the journal's note on the database %s: %w", name, err)
		}
	}
	if note.Untouched {
		return nil
	}
	s, err := reconnect(ctx, w, c.To.At)
	if err != nil {
		return err
	}
	now, renamed := s.database(name), s.database(c.From.Aside)
	switch {
	case renamed != nil && renamed.Limit != halfDropped:
		return renameBack(ctx, store, s, c, note)
	case renamed != nil:
		if err := s.dropDatabase(ctx, renamed.Name, nil); err != nil {
			return failed(err, "drop the rest of the database %s", name)
		}
	}
	switch {
	case now == nil && text == "":
		return &port.GoneError{What: "restore the database " + name}
	case now == nil:
		return reload(ctx, w, store, s, c, note)
	case note.Dropped:
		c.Step.Stays = "another database has its name by now; its data is in the backups"
		return nil
	}
	switch incomplete, err := note.findsIncomplete(ctx, s, c.To); {
	case err != nil:
		return err
	case !incomplete && now.Limit == 0 && c.To.Limit != 0:
		return failed(s.limitConnections(ctx, name, c.To.Limit), "open the database %s", name)
	case !incomplete:
		return nil
	}
	if err := discard(ctx, w, store, s, c); err != nil {
		return err
	}
	return reload(ctx, w, store, s, c, note)
}

// renameBack restores the name of a database that a purge has renamed.
func renameBack(ctx context.Context, store port.Store, s *server, c single.Change[Database], note dropProgress) error {
	name := c.To.At.Name
	if s.database(name) != nil {
		return phrases.WithHint(
			fmt.Sprintf("rename the database %s to %s: another database has that name by now", c.From.Aside, name),
			"rename or drop that one, then run golem again")
	}
	if note.Dropped {
		note.Dropped = false
		if err := note.save(store, c.Step); err != nil {
			return err
		}
	}
	return failed(s.rename(ctx, c.From.Aside, name), "rename the database %s to %s", c.From.Aside, name)
}

// findsIncomplete reports whether an existing database is the remainder of an interrupted drop or load.
func (n dropProgress) findsIncomplete(ctx context.Context, s *server, db Database) (bool, error) {
	switch {
	case n.Restoring:
		return n.Objects == 0 || isHalfLoaded(s.database(db.At.Name), db.Limit), nil
	case n.Objects == 0 || db.At.Engine != mariadb: // only MariaDB drops its tables one by one
		return false, nil
	}
	inside, err := s.contentsOf(ctx, db.At.Name)
	if err != nil {
		return false, err
	}
	return inside.Tables+inside.Others < n.Objects, nil
}

// discard drops a partly loaded or partly dropped database, whose full dump is in the backups. If clients could have
// written to it since, it is backed up first.
func discard(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	inside, err := s.contentsOf(ctx, name)
	if err != nil {
		return err
	}
	if s.database(name).Limit != 0 && inside.Tables > 0 {
		if store == nil {
			return nil // the undo's first phase cannot save backups; its second phase drops the database
		}
		err = withDump(ctx, w, s, name, func(dump *dumpFile) error { return dump.keep(store, c.Step, c.To.At, incompleteReason) })
	}
	if err == nil {
		err = s.dropDatabase(ctx, name, nil)
	}
	return failed(err, "drop the incomplete database %s", name)
}

// reload loads the dump that a drop has saved.
func reload(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database], note dropProgress) (err error) {
	note.Dropped, note.Restoring = false, true
	if err := note.save(store, c.Step); err != nil {
		return err
	}
	if note.Blob != "" {
		err = load(ctx, w, s, c.To.At.Name, note.Blob)
	} else {
		err = failed(s.restore(ctx, bytes.NewReader(note.SQL), int64(len(note.SQL))), "restore the database %s", c.To.At.Name)
	}
	if err != nil {
		return err
	}
	note.Restoring, note.Objects = false, 0
	return note.save(store, c.Step)
}

// load loads a dump from the backups.
func load(ctx context.Context, w *port.World, s *server, name, hash string) error {
	source, size, err := w.Blobs.OpenBlob(hash)
	if err == nil {
		defer source.Close()
		progress := &meter{h: w.Host, what: "loading " + name, total: size}
		defer progress.end()
		err = s.restore(ctx, io.TeeReader(source, progress), size)
	}
	return failed(err, "restore the database %s", name)
}
