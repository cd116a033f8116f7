package reconcilers

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/state"
)

// RestoreDatabase loads the dump that golem saved when it dropped a database, and returns the database's name. It never
// overwrites a database. It returns "" for any other backup, and if the host is a directory tree, not a running system.
func RestoreDatabase(ctx context.Context, h *host.Host, blobs host.Blobs, k *state.Kept) (string, error) {
	return database.Restore(ctx, h, blobs, k)
}
