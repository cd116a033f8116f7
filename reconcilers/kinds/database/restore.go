package database

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file restores a purged database from the backups: in a rollback, and for `golem backups restore`.

// The reasons that are stored with dumps in the backups.
const (
	purgeReason      = "a dump of the database, before it was dropped"
	incompleteReason = "a dump of an incomplete database, before it was dropped"
)

// dumpPath returns the path under which the backups list a database's dump. dumpName parses it.
func dumpPath(at address) string {
	server := at.Engine
	if at.Port != 0 && at.Port != defaultPorts[at.Engine] {
		server += "." + strconv.Itoa(at.Port)
	}
	return "/var/backups/" + url.PathEscape(at.Name) + "." + server + ".sql"
}

var dumpName = pattern.Of(`^/var/backups/(.+)\.(postgresql|mariadb)(?:\.([0-9]{1,5}))?\.sql$`)

// A removal holds the hash of the dump that golem made before dropping a database with data. The journal stores it, so
// that a later rollback can load that dump.
type removal struct {
	// Backup is the hash of the dump. Its JSON key must not be "blob": the journal keeps all content referenced under that
	// key, so deleting the backup would not delete the dump.
	Backup string `json:"backup"`
}

// removalSuffix, appended to a database's resource name, gives the journal key under which its dump's hash is stored.
const removalSuffix = "/removal"

// recordPurge stores the hash of a dropped database's dump in a journal step. It adds a ledger entry and deletes it at
// once: the step logs both changes, so the hash lasts exactly as long as the step.
func recordPurge(w *port.World, step *state.Step, backup string) {
	t := &port.Turn{Step: step}
	port.SetLedgerEntry(t, w, databaseKind, step.Resource+removalSuffix, &removal{backup})
	port.SetLedgerEntry[removal](t, w, databaseKind, step.Resource+removalSuffix, nil)
}

// purgedSince returns the dropped database that a rollback should restore, with its dump's hash, or nil. It picks the
// first drop after the rollback's target revision. It skips a dump that an earlier rollback loaded, because the database
// was used again after that.
func purgedSince(w *port.World, key scrolls.Key, resource string, at address) (*Database, error) {
	var purged *Database
	for _, s := range w.TakenBack {
		if s.Sort != databaseKind || s.Status != state.Done || len(s.Inverse) == 0 {
			continue
		}
		var from, to Database
		var gone removal
		err := errors.Join(json.Unmarshal(s.Inverse, &from), json.Unmarshal(s.Expect, &to))
		for _, c := range s.Ledger {
			if c.Resource == s.Resource+removalSuffix && c.After != nil {
				err = errors.Join(err, json.Unmarshal(c.After.Body, &gone))
			}
		}
		if err != nil {
			return nil, fmt.Errorf("read the step on the database %s: %w", s.Resource, err)
		}
		hasKey := slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool { return g.Key == key })
		switch {
		case !hasKey && s.Resource != resource && from.At != at:
		case purged == nil && from.Exists && to.Purge:
			from.Backup = gone.Backup
			purged = &from
		case purged != nil && to.Backup != "" && to.Backup == purged.Backup:
			purged = nil
		}
	}
	return purged, nil
}

const placeTaken = "its purged data stays in the backups, because a database of this name exists"

// reportNameTaken adds a remark to a rollback's plan if a purged database cannot be restored because its name is taken.
// The glyph may need no change, and would then not appear in the plan.
func reportNameTaken(ctx context.Context, w *port.World, g *scrolls.Glyph, resource string) error {
	at := databaseAt(g.Attrs)
	purged, err := purgedSince(w, g.Key, resource, at)
	if err != nil || purged == nil {
		return err
	}
	s, _ := connect(ctx, w, at, purged.At.Port) // planning the glyph reports a server that does not answer
	if s != nil && s.database(at.Name) != nil {
		w.Notes = append(w.Notes, fmt.Sprintf("%s: %s.", g.Key, placeTaken))
	}
	return nil
}

// bringBack plans, in a rollback, to restore a dropped database from its dump. If that is impossible, it adds the reason
// to the plan.
func bringBack(w *port.World, v databaseView, t *databaseTarget) error {
	purged, err := purgedSince(w, v.Glyph.Key, v.Resource, t.To.At)
	switch {
	case err != nil || purged == nil:
		return err
	case v.Now.Exists:
		t.AddNote(placeTaken)
		return nil
	case purged.Backup == "":
		t.AddNote("an earlier golem purged its data; drop this database and run golem backups restore to get it")
		return nil
	}
	dump, size, err := w.Blobs.OpenBlob(purged.Backup)
	if errors.As(err, new(*state.BlobError)) {
		t.AddNote("its purged data does not come back, because the backup is deleted or damaged")
		return nil
	}
	if err != nil {
		return failed(err, "open the dump of the database %s", t.To.At.Name)
	}
	t.To.Backup, t.To.Limit, t.To.Rights = purged.Backup, purged.Limit, purged.Rights
	if databaseArgumentsOf(v.Glyph.Attrs).owner == "" {
		t.To.Owner = cmp.Or(purged.OldOwner, purged.Owner)
	}
	t.Reason = "with its data, from a dump of " + phrases.BytesText(size) + " in the backups"
	return dump.Close()
}

// loadPurged creates a database from its dump, with the owner that the revision declares.
func loadPurged(ctx context.Context, w *port.World, s *server, to Database) error {
	name := to.At.Name
	if s.database(name) != nil {
		return fmt.Errorf("restore the database %s: it exists by now; plan again", name)
	}
	if err := load(ctx, w, s, name, to.Backup); err != nil {
		return err
	}
	s, err := reconnect(ctx, w, to.At)
	if err != nil {
		return err
	}
	if now := s.database(name); now != nil && now.Owner != to.Owner {
		return failed(s.setOwner(ctx, now, to), "give the database %s to %s", name, to.Owner)
	}
	return nil
}

// restoreTimeout limits the dumps and loads of `golem backups restore` and `golem restic`, which have no scroll to set a timeout.
const restoreTimeout = 24 * time.Hour

// Restore loads a backup into its server if it is the dump of a purged database, and returns the database's name; "" for
// any other backup, and on a file tree.
func Restore(ctx context.Context, h *host.Host, blobs host.Blobs, k *state.Kept) (string, error) {
	found := dumpName().FindStringSubmatch(k.Path)
	if found == nil || k.Reason != purgeReason || !h.Booted {
		return "", nil
	}
	name, err := url.PathUnescape(found[1])
	if err != nil {
		return "", failed(err, "read the name of backup %d", k.ID)
	}
	number, _ := strconv.Atoi(found[3]) // 0 without a port
	at := address{Engine: found[2], Name: name, Port: cmp.Or(number, defaultPorts[found[2]])}
	w := port.NewWorld(h, blobs)
	defer w.Close()
	w.Applying, w.Timeout = true, restoreTimeout
	s, err := connectAgain(ctx, w, at)
	if err != nil {
		return "", failed(err, "restore backup %d", k.ID)
	}
	if why := s.refusesChanges(at.Engine); why != nil {
		return "", failed(why, "restore backup %d", k.ID)
	}
	if s.database(name) != nil {
		return "", phrases.WithHint(
			fmt.Sprintf("restore backup %d: the database %s is there already, and would be lost", k.ID, host.Quoted(name)),
			fmt.Sprintf("drop it if you do not need it, or write the dump to a file: golem backups restore %d --to PATH", k.ID))
	}
	if err := load(ctx, w, s, name, k.Blob); err != nil {
		return "", errors.Join(err, dropHalfLoaded(ctx, s, name))
	}
	return name, nil
}

// dropHalfLoaded drops the incomplete database that a failed load has left.
func dropHalfLoaded(ctx context.Context, s *server, name string) error {
	now, err := s.client.catalog(ctx)
	if err == nil && now.database(name) != nil && isHalfLoaded(now.database(name), -1) {
		err = s.dropDatabase(ctx, name, nil)
	}
	return failed(err, "drop the incomplete database %s", name)
}

// ownCredentials returns the credentials for creating or re-enabling a user that has no declared password. A rollback
// uses the credentials from before the user was removed.
func ownCredentials(w *port.World, resource string, at address) (*credentials, error) {
	for _, s := range slices.Backward(w.StepsSince(userKind, resource)) {
		if s.Status != state.Done || s.After != nil || len(s.Inverse) == 0 {
			continue
		}
		var was User
		if err := json.Unmarshal(s.Inverse, &was); err != nil {
			return nil, fmt.Errorf("read the step on the database user %s: %w", resource, err)
		}
		if was.Exists && was.Old == nil {
			return &credentials{Methods: was.Methods}, nil
		}
	}
	return &credentials{Methods: engines[at.Engine].withoutPassword()}, nil
}
