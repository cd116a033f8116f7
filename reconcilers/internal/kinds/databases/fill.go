package databases

import (
	"context"

	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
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
