package database

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/state"
)

// A dropper is the part of a client that dumps, drops and restores databases.
type dropper interface {
	// examine finds out whether a database can be dropped and loaded again.
	examine(ctx context.Context, database string) (*examination, error)
	// limitConnections sets how many clients may connect; -1 is any number.
	limitConnections(ctx context.Context, database string, limit int) error
	// dump writes SQL that recreates the database. The SQL marks the database as incomplete until its last statement, so that
	// an interrupted load can be detected.
	dump(ctx context.Context, db databaseEntry, to io.Writer) error
	// restore loads a dump of size bytes.
	restore(ctx context.Context, from io.Reader, size int64) error
	// checksums computes a checksum for every object of a database, including all rows.
	checksums(ctx context.Context, database string) (checksums, error)
	// prove loads a dump into a temporary server with its files in dir, and returns the checksums of the database there.
	prove(ctx context.Context, dir, database string, dump io.Reader) (checksums, error)
	rename(ctx context.Context, from, to string) error
	// dropDatabase drops a database. MariaDB cannot lock out clients, so there the drop fails if the rows no longer match the
	// given checksums of the dump. With nil checksums, nothing is compared.
	dropDatabase(ctx context.Context, name string, proved checksums) error
}

// An examination is the result of checking whether a database can be dropped safely.
type examination struct {
	// Aside is an unused name to which the database can be renamed, or "" if the server cannot rename databases.
	Aside string `json:"aside"`
	// Obstacles are the reasons against the drop. Each completes the sentence "it stays, because".
	Obstacles []string `json:"obstacles"`
}

// holding summarizes a database's contents, like "3 tables", or returns "" if it is empty. It ignores the given
// extensions, which golem created.
func (c *contents) holding(own []string) string {
	foreign := lists.Without(c.Extensions, append([]string{"plpgsql"}, own...))
	switch {
	case c.Tables > 0:
		return phrases.Counted(c.Tables, "table")
	case c.Others > 0:
		return phrases.Counted(c.Others, "object")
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
		busy, fmt.Sprintf("the database %s has %s, of %s", db.Name, phrases.Counted(len(db.Clients), "open connection"), phrases.AndList(lists.Union(db.Clients))),
		"stop the programs that use it, then run golem again",
	}
}

const onlyInBackups = "its data is then only in the backups; golem rollback needs that backup"

// Undeclare plans the undo of a database that was removed from the scroll.
func (databases) Undeclare(ctx context.Context, w *port.World, v databaseView) (databaseTarget, error) {
	s, p, err := serverFor(ctx, w, databaseAt(v.Glyph.Attrs), v.Left.place)
	t := databaseTarget{To: Database{place: place{At: p.At, blocked: p.blocked}}, Effect: port.EffectDelete, SawBeyond: true}
	args := databaseArgumentsOf(v.Glyph.Attrs)
	t.To.Purge = args.purge && !v.Found.Exists
	switch {
	case err != nil:
		return t, err
	case s == nil && p.blocked.trouble == notInstalled:
		return forget[Database](engineNames[p.At.Engine] + " is no longer installed"), nil
	case s == nil:
		t.Volatile, t.Reason = true, engineNames[p.At.Engine]+" does not answer"
		if t.To.Purge {
			t.Irreversible = []string{onlyInBackups}
		}
		return t, nil
	case !v.Now.Exists || s.database(p.At.Name) == nil:
		return forget[Database]("already gone"), nil
	case !v.Now.marked && v.Left.DataDir != "" && v.Left.DataDir != s.DataDir:
		return forget[Database]("it stays, because golem managed the one on another server"), nil
	case !v.Now.marked && !v.Found.Exists:
		return forget[Database](fmt.Sprintf("it stays, because it may be somebody else's: it lacks the comment %q", createdMark)), nil
	case v.Found.Exists:
		t.Effect = port.EffectRestore
		t.To, t.Reason, err = reshaped(ctx, s, v.Now, "", nil)
		t.To.blocked = p.blocked
		if err == nil && t.To.Owner != v.Now.Owner {
			err = checkOpen(ctx, w, s, p.At.Name)
		}
		return t, err
	}
	inside, err := s.contentsOf(ctx, p.At.Name)
	if err != nil {
		return t, err
	}
	switch holds := inside.holding(slices.Concat(v.Now.Added, args.extensions)); {
	case holds == "":
		t.Reason, t.To.Purge = "golem created it, and it is empty", false
	case t.To.Purge:
		t.Reason = fmt.Sprintf("purged, with %s; golem saves a dump first, and proves that it loads", holds)
		t.Irreversible = []string{onlyInBackups}
	default:
		t = forget[Database](fmt.Sprintf("it stays, because it holds %s; purge = true drops it", holds))
		t.Warnings = localeWarnings(w, v.Now)
		return t, nil
	}
	found, err := s.examine(ctx, p.At.Name)
	if err != nil {
		return t, failed(err, "examine the database %s", p.At.Name)
	}
	if len(found.Obstacles) > 0 {
		t = forget[Database]("it stays, because " + found.Obstacles[0])
		t.Warnings = localeWarnings(w, v.Now)
		return t, nil
	}
	if t.To.Purge {
		t.To.Aside, t.To.DropsLast = found.Aside, found.Aside != "" && !mayStopServer(w, p.At.Engine)
	}
	if t.To.blocked == nil {
		t.To.blocked = inUse(s.database(p.At.Name))
	}
	return t, nil
}

// Settle cancels a database's drop if the approved plan kept the database, or expected it to be empty and it no longer
// is.
func (databases) Settle(ctx context.Context, _ *port.World, v databaseView, target databaseTarget, planned *databaseTarget) (databaseTarget, error) {
	drops := len(v.Set) == 0 && !target.Forget && !target.To.Exists
	switch {
	case planned == nil || !drops:
	case planned.Forget:
		return forget[Database](planned.Reason), nil
	case target.To.Purge && !planned.To.Purge:
		return forget[Database]("it stays, because it is no longer empty"), nil
	case target.To.Purge && !planned.To.DropsLast:
		target.To.DropsLast = false // drop it now: the approved plan may remove its users before the run ends
	}
	return target, nil
}

// Prepare announces the backup of a database that is dropped with its data. While planning, it also schedules a drop that
// waits for the end of the run. An apply schedules that drop only after verifying the dump.
func (databases) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Database]) error {
	if c.To.Purge {
		t.BacksUp = append(t.BacksUp[:0], port.KeptNote(dumpPath(c.To.At), host.Node{Type: host.File}, purgeReason))
	}
	if c.To.DropsLast && !w.Applying {
		recordSetAside(w, t.Step, c.To)
	}
	return nil
}

// A dropProgress holds the data for undoing a drop. It is saved to the journal before the database is dropped.
type dropProgress struct {
	// Blob is the hash of the backed-up dump of a database with data. SQL is the dump of an empty database.
	Blob string `json:"blob,omitempty"`
	SQL  []byte `json:"sql,omitempty"`
	// Objects is the number of objects in a purged database, so that an undo can detect an interrupted drop.
	// It is 0 in older journals.
	Objects int `json:"objects,omitempty"`
	// Untouched is true while a purge has only read the database. The undo then needs no server.
	Untouched bool `json:"untouched,omitempty"`
	// Dropped is true once the database is gone. A database with the same name then belongs to somebody else.
	Dropped bool `json:"dropped,omitempty"`
	// Restoring is true if an undo has begun to load the dump, and may not have finished.
	Restoring bool `json:"restoring,omitempty"`
}

func (n dropProgress) save(store port.Store, step *state.Step) error {
	return store.NoteUndo(step.ID, string(host.Encode(n)))
}

// drop drops a database if it is empty, or if the change allows purging its data.
func drop(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	db := s.database(name)
	if c.Undo && c.From.Backup != "" && isHalfLoaded(db, c.From.Limit) {
		return discard(ctx, w, store, s, c)
	}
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
	case inUse(db) != nil:
		return inUse(db)
	case c.Undo:
		return dropCreated(ctx, s, c)
	case c.To.Purge:
		return failed(purge(ctx, w, store, s, c), "purge the database %s", name)
	}
	return dropEmpty(ctx, w, store, s, c)
}

// dropCreated undoes the creation of a database that is still empty.
func dropCreated(ctx context.Context, s *server, c single.Change[Database]) error {
	name := c.To.At.Name
	found, err := s.examine(ctx, name)
	if err != nil {
		return failed(err, "examine the database %s", name)
	}
	if len(found.Obstacles) > 0 {
		c.Step.Stays = "the database stays, because " + found.Obstacles[0]
		return nil
	}
	return failed(s.dropDatabase(ctx, name, nil), "drop the database %s", name)
}

// dropEmpty drops an empty database. It first saves a dump in the journal, so that an undo can restore settings and
// grants.
func dropEmpty(ctx context.Context, w *port.World, store port.Store, s *server, c single.Change[Database]) error {
	db := *s.database(c.To.At.Name)
	if err := s.limitConnections(ctx, db.Name, 0); err != nil { // nobody may write between the dump and the drop
		return failed(err, "close the database %s", db.Name)
	}
	s, err := reconnect(ctx, w, c.To.At)
	if err != nil {
		return err
	}
	if now := s.database(db.Name); now != nil && inUse(now) != nil {
		return inUse(now)
	}
	var text bytes.Buffer
	if err := s.dump(ctx, db, &text); err != nil {
		return failed(err, "dump the database %s", db.Name)
	}
	if err := (dropProgress{SQL: text.Bytes()}).save(store, c.Step); err != nil {
		return err
	}
	return failed(s.dropDatabase(ctx, db.Name, nil), "drop the database %s", db.Name)
}
