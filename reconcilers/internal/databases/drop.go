package databases

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
)

const purgeReason = "a dump of the database, before it was dropped"

// dumpPath names a database's dump in the backups. "golem backups restore" writes it there.
func dumpPath(at address) string {
	return "/var/backups/" + url.PathEscape(at.Name) + "." + at.Engine + ".sql"
}

// holding describes what a database holds; "" for nothing. own are the extensions that golem created.
func (c *contents) holding(own []string) string {
	foreign := without(c.Extensions, append([]string{"plpgsql"}, own...))
	switch {
	case c.Tables > 0:
		return port.Counted(c.Tables, "table")
	case c.Others > 0:
		return port.Counted(c.Others, "object")
	case len(foreign) > 0:
		return port.NounNames("extension", foreign)
	}
	return ""
}

// inUse returns the error for a database with open connections; nil if it has none.
func inUse(db *databaseEntry) *serverError {
	if len(db.Clients) == 0 {
		return nil
	}
	return &serverError{
		busy, fmt.Sprintf("the database %s has %s, of %s", db.Name, port.Counted(len(db.Clients), "open connection"), port.AndList(union(db.Clients))),
		"stop the programs that use it, then run golem again",
	}
}

// Undeclare works out what is left of a database whose glyph goes.
func (databases) Undeclare(ctx context.Context, w *port.World, v databaseView) (databaseTarget, error) {
	s, p, err := serverFor(ctx, w, databaseAt(v.Glyph.Attrs), v.Left.place)
	t := databaseTarget{To: Database{place: place{At: p.At, blocked: p.blocked}}, Effect: port.EffectDelete, SawBeyond: true}
	t.To.Purge = port.IsTrue(v.Glyph, "purge") && !v.Found.Exists
	switch {
	case err != nil:
		return t, err
	case s == nil && p.blocked.trouble == notInstalled:
		return forget[Database](engineNames[p.At.Engine] + " is no longer installed"), nil
	case s == nil:
		t.Volatile, t.Reason = true, engineNames[p.At.Engine]+" does not answer"
		if t.To.Purge {
			t.Irreversible = []string{"its data will be only in the backups"}
		}
		return t, nil
	case !v.Now.Exists || s.database(p.At.Name) == nil:
		return forget[Database]("already gone"), nil
	case v.Found.Exists:
		t.Effect = port.EffectRestore
		t.To, t.Reason, err = reshaped(ctx, s, v.Now, "", nil)
		if t.To.blocked = p.blocked; err == nil && t.To.Owner != v.Now.Owner {
			err = checkOpen(ctx, w, s, p.At.Name)
		}
		return t, err
	}
	inside, err := s.contentsOf(ctx, p.At.Name)
	if err != nil {
		return t, err
	}
	switch holds := inside.holding(slices.Concat(v.Now.Added, port.Strings(v.Glyph.Attrs, "extensions"))); {
	case holds == "":
		t.Reason, t.To.Purge = "golem created it, and it is empty", false
	case t.To.Purge:
		t.Reason = fmt.Sprintf("purged, with %s; golem saves a dump first", holds)
		t.Irreversible = []string{"its data is then only in the backups; a rollback creates an empty database"}
	default:
		t = forget[Database](fmt.Sprintf("it stays, because it holds %s; purge = true drops it", holds))
		t.Warnings = localeWarnings(w, v.Now)
		return t, nil
	}
	if t.To.blocked == nil {
		t.To.blocked = inUse(s.database(p.At.Name))
	}
	return t, nil
}

// Settle keeps a run from dropping more than its approved plan showed.
func (databases) Settle(_ *port.World, v databaseView, target databaseTarget, planned *databaseTarget) (databaseTarget, error) {
	switch {
	case planned == nil || len(v.Set) > 0 || target.Forget || target.To.Exists:
	case planned.Forget:
		return forget[Database](planned.Reason), nil
	case target.To.Purge && !planned.To.Purge:
		return forget[Database]("it stays, because it is no longer empty"), nil
	}
	return target, nil
}

// Prepare names the dump in the plan.
func (databases) Prepare(_ *port.World, t *port.Turn, c single.Change[Database]) error {
	if c.To.Purge {
		t.BacksUp = append(t.BacksUp[:0], port.KeptNote(dumpPath(c.To.At), host.Node{Type: host.File}, purgeReason))
	}
	return nil
}

// A dropNote is what the undo of a drop needs. It is in the journal before the database is dropped.
type dropNote struct {
	// Blob is the dump of a database with data, in the backups. SQL is that of an empty one.
	Blob string `json:"blob,omitempty"`
	SQL  []byte `json:"sql,omitempty"`
	// Restoring reports that an undo has begun to load the dump, and may not have finished.
	Restoring bool `json:"restoring,omitempty"`
}

// drop drops a database, unless it holds something that the change may not lose.
func drop(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	inside, err := s.contentsOf(ctx, name)
	if err != nil {
		return err
	}
	holds := inside.holding(slices.Concat(c.From.Added, c.From.Extensions))
	switch {
	case holds != "" && c.Undo:
		c.Step.Stays = fmt.Sprintf("the database stays, because it holds %s by now", holds)
		return nil
	case holds != "" && !c.To.Purge:
		return fmt.Errorf("drop the database %s: it holds %s by now; plan again", name, holds)
	}
	if why := inUse(s.database(name)); why != nil {
		return why
	}
	if !c.Undo {
		if err := s.limitConnections(ctx, name, 0); err != nil { // nobody may write between the dump and the drop
			return failed(err, "close the database %s", name)
		}
		if s, err = reconnect(ctx, w, c.To.At); err != nil {
			return err
		}
		if db := s.database(name); db != nil && inUse(db) != nil {
			return inUse(db)
		}
		if err := saveDump(ctx, w, store, s, c); err != nil {
			return failed(err, "dump the database %s", name)
		}
	}
	return failed(s.dropDatabase(ctx, name), "drop the database %s", name)
}

// saveDump puts a dump where the undo finds it: into the backups for a purge, else into the step's note.
func saveDump(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) (err error) {
	if !c.To.Purge {
		var text bytes.Buffer
		if err := s.dump(ctx, c.From, &text); err != nil {
			return err
		}
		return store.NoteUndo(c.Step.ID, string(host.Encode(dropNote{SQL: text.Bytes()})))
	}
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
	sum := sha256.New()
	if err := s.dump(ctx, c.From, io.MultiWriter(f, sum)); err != nil {
		return err
	}
	n := host.Node{Type: host.File, Mode: 0o600, UID: w.Host.UID, GID: w.Host.GID, Hash: hex.EncodeToString(sum.Sum(nil))}
	if n.Size, err = f.Seek(0, io.SeekCurrent); err != nil {
		return err
	}
	if err := port.KeeperFor(store, c.Step)(dumpPath(c.To.At), n, purgeReason, func() (*os.File, error) { return os.Open(f.Name()) }); err != nil {
		return err
	}
	return store.NoteUndo(c.Step.ID, string(host.Encode(dropNote{Blob: n.Hash})))
}

// undrop undoes drop, however far that came.
func undrop(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	text, err := store.UndoNote(c.Step.ID)
	if err != nil {
		return err
	}
	var note dropNote
	if text != "" {
		if err := json.Unmarshal([]byte(text), &note); err != nil {
			return fmt.Errorf("read the journal's note on the database %s: %w", name, err)
		}
	}
	now := s.database(name)
	switch {
	case now != nil && !note.Restoring && now.Limit == c.To.Limit:
		return nil
	case now != nil && !note.Restoring:
		return failed(s.limitConnections(ctx, name, c.To.Limit), "open the database %s", name)
	case text == "":
		return &port.GoneError{What: "restore the database " + name}
	case now != nil:
		if err := s.dropDatabase(ctx, name); err != nil {
			return failed(err, "drop the half restored database %s", name)
		}
	}
	source := io.NopCloser(bytes.NewReader(note.SQL))
	if note.Blob != "" {
		if source, _, err = w.Blobs.OpenBlob(note.Blob); err != nil {
			return failed(err, "restore the database %s", name)
		}
	}
	defer source.Close()
	note.Restoring = true
	if err := store.NoteUndo(c.Step.ID, string(host.Encode(note))); err != nil {
		return err
	}
	if err := s.restore(ctx, source); err != nil {
		return failed(err, "restore the database %s", name)
	}
	note.Restoring = false
	return store.NoteUndo(c.Step.ID, string(host.Encode(note)))
}
