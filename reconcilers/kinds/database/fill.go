package database

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
)

// On a rebuilt host, the step of a database also restores its data from the snapshot.

// findItem returns the database's name in a backup if has reports true for it, and otherwise "". The host's only server has
// no port in that name; see Server.Port.
func findItem(ctx context.Context, w *port.World, at address, has func(item string) bool) string {
	item, plain := ItemName(at.Engine, at.Port, at.Name), ItemName(at.Engine, 0, at.Name)
	if has(item) {
		return item
	}
	if plain != item && has(plain) {
		if only, err := connect(ctx, w, at.withoutPort(), 0); err == nil && only.Port == at.Port {
			return plain
		}
	}
	return ""
}

// pendingItem returns the item that the database's step must restore, or "".
func pendingItem(ctx context.Context, w *port.World, at address) string {
	return findItem(ctx, w, at, func(item string) bool {
		_, waits := pending.Look(w, item)
		return waits && !pending.HasOwnStep(w, item)
	})
}

// holdRenamed keeps a renamed database from starting empty in a rebuild.
func holdRenamed(_ context.Context, w *port.World, glyphs []*scrolls.Glyph) []port.Mistake {
	var owners []pending.Owner
	for _, g := range glyphs {
		if g.Kind == databaseKind {
			at := databaseAt(g.Attrs)
			owners = append(owners, pending.Owner{
				Glyph: g, Items: []string{ItemName(at.Engine, at.Port, at.Name), ItemName(at.Engine, 0, at.Name)},
				MayHaveBeen: func(item string) bool { return strings.HasPrefix(item, ItemName(at.Engine, at.Port, "")) },
			})
		}
	}
	return pending.HoldRenamed(w, owners)
}

// planFill adds a pending restore to a database's planned change.
func planFill(w *port.World, now Database, t *databaseTarget) {
	if now.Pending == "" {
		return
	}
	if t.Reason == createdEmpty || t.Reason == recreatedEmpty {
		t.Reason = ""
	}
	text, _ := pending.Look(w, now.Pending)
	t.To.Pending, t.Reason, t.RunsPrograms, t.FollowsSource = "", port.JoinReasons(t.Reason, text), true, true
}

// unfill makes a restore pending again, before its step is undone or its database is dropped.
func unfill(ctx context.Context, w *port.World, c single.Change[Database]) error {
	item := c.To.Pending
	if item == "" && !c.To.Exists {
		item = findItem(ctx, w, c.To.At, func(item string) bool { return pending.IsFilled(w, item) })
	}
	if item == "" {
		return nil
	}
	if c.To.Exists && pending.IsFilled(w, item) {
		c.Step.Stays = "the database keeps its restored data"
	}
	return pending.Unfill(ctx, w, item)
}

// The restore of a server's first database creates all its users, also those that the scroll declares further down. Load lists
// them in its job's directory, which lasts until the host's first backup.
const restoredUsersFile = "restored-users"

func readRestoredUsers(file string) (all []address, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, unlessMissing(err)
	}
	err = json.Unmarshal(text, &all)
	return all, failed(err, "read %s", file)
}

func (s Server) recordRestoredUsers(ctx context.Context, l *loading) error {
	file := filepath.Join(filepath.Dir(l.Dump), restoredUsersFile)
	all, readErr := readRestoredUsers(file)
	now, err := s.client.catalog(ctx)
	if err := cmp.Or(readErr, err); err != nil {
		return err
	}
	for _, u := range now.Users {
		if at := (address{s.Engine, now.Port, u.Name, u.Host}); l.before.user(at) == nil {
			all = append(all, at)
		}
	}
	return writeWhole(file, func(f *os.File) error { return json.NewEncoder(f).Encode(all) })
}

// isRestoredUser reports whether a newly declared user exists only because a restore has created it.
func isRestoredUser(w *port.World, v userView) (bool, error) {
	if !v.First() || !v.Now.Exists {
		return false, nil
	}
	for _, jobs := range []string{stopped.RestoreJobsDir, pending.FilledDir} {
		for _, file := range glob(w, jobs+"/*/"+restoredUsersFile) {
			if all, err := readRestoredUsers(file); err != nil || slices.Contains(all, v.Now.At) {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// claimRestored counts a restored user's declared password, grants and roles as golem's, so that a later scroll can take them away.
func (u *User) claimRestored(args userArguments) {
	u.Given, u.Joined, u.Opened = maps.Clone(u.Grants), u.Roles, false
	u.AddedTLS = u.TLS && args.requireTLS
	if args.hasPassword {
		u.Old = &credentials{Methods: engines[u.At.Engine].withoutPassword()}
	}
}
