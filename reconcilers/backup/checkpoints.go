package backup

import (
	"context"
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
	"golem/state"
)

// RestoreDatabase loads the dump that golem saved when it dropped a database, and returns the database's name. It never
// overwrites a database. It returns "" for any other backup, and if the host is a directory tree, not a running system.
func RestoreDatabase(ctx context.Context, h *host.Host, blobs host.Blobs, k *state.Kept) (string, error) {
	return database.Restore(ctx, h, blobs, k)
}

// Checkpoints returns a store that can also take and restore checkpoints.
func Checkpoints(w *port.World) checkpoint.Store {
	return checkpoint.NewStore(w, hostunits.Checkpoints{World: w}, database.Checkpoints{World: w})
}

// CheckDatabases fails if a set names a database that no scroll declares, and that this host does not have.
// If a server does not answer, the run decides, since it may start that server first.
func CheckDatabases(ctx context.Context, w *port.World, set port.DataSet) error {
	for _, item := range set.Items {
		if item.Database == "" || w.InForce(item.Database) != nil {
			continue
		}
		if size, err := Checkpoints(w).Databases.Size(ctx, item.Database); err == nil && size < 0 {
			return checkpoint.UnknownDataError(phrases.WithHint(fmt.Sprintf("this host has no %s, and golem cannot copy a database on another host", item.Database),
				`write the key of a database of this host, like "database:shop" or "database:shop:mariadb"`))
		}
	}
	return nil
}
