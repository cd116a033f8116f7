package reconcilers

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// The types of package checkpoint that the engine and the commands use (ADR 0153).
type (
	// A Checkpoint is a copy of one glyph's data.
	Checkpoint = checkpoint.Checkpoint
	// A CheckpointStore has the checkpoints of one journal.
	CheckpointStore = checkpoint.Store
	// A DataMove replaces the present data with that of some checkpoints.
	DataMove = checkpoint.Move
)

// CheckpointsOn returns a store that can only list and delete a host's checkpoints.
func CheckpointsOn(h *host.Host) CheckpointStore { return CheckpointStore{Host: h} }

// CheckpointsIn returns a store that can also take and restore checkpoints.
func CheckpointsIn(w *port.World) CheckpointStore {
	return checkpoint.NewStore(w, hostunits.Checkpoints{World: w}, database.Checkpoints{World: w})
}

// CheckpointsSuffix and the path of a journal make host.Host.Checkpoints.
const CheckpointsSuffix = checkpoint.CatalogSuffix

// IsCheckpointID reports whether a text has the form of a checkpoint's id, like "c7".
func IsCheckpointID(text string) bool { return checkpoint.IsID(text) }

// WantsCheckpoint reports whether a run copies a glyph's data before a migration.
func WantsCheckpoint(w *port.World, g *scrolls.Glyph) bool { return checkpoint.IsWanted(w, g) }

// DataOf calls the hook port.Checkpointer, if t declares a glyph that wants a checkpoint. Otherwise the set has no key.
func DataOf(ctx context.Context, w *port.World, t *port.Turn) (set port.DataSet, mayMigrate bool, _ error) {
	own, ok := Reconcilers[t.Sort].(port.Checkpointer)
	if !ok || len(t.Set) == 0 || !WantsCheckpoint(w, t.Set[0]) {
		return set, false, nil
	}
	return own.DataOf(ctx, w, t)
}

// CheckDatabases fails if a set names a database that no scroll declares, and that this host does not have.
// If a server does not answer, the run decides, since it may start that server first.
func CheckDatabases(ctx context.Context, w *port.World, set port.DataSet) error {
	for _, item := range set.Items {
		if item.Database == "" || w.InForce(item.Database) != nil {
			continue
		}
		if size, err := CheckpointsIn(w).Databases.Size(ctx, item.Database); err == nil && size < 0 {
			return checkpoint.UnknownDataError(port.WithHint(fmt.Sprintf("this host has no %s, and golem cannot copy a database on another host", item.Database),
				`write the key of a database of this host, like "database:shop" or "database:shop:mariadb"`))
		}
	}
	return nil
}

// ServiceNames returns the units that a glyph runs, or its compose project, as a checkpoint names them.
func ServiceNames(g *scrolls.Glyph) (names []string) {
	switch sort, name := FormOf(g).Sort, g.Key.Parts()[0]; {
	case sort == compose.Sort:
		return []string{checkpoint.ProjectPrefix + name}
	case sort == port.UserUnitSort && !checkpoint.IsAccessUnit(systemd.FullName(name)):
		return []string{checkpoint.UserUnit(systemd.FullName(name), port.Str(g.Attrs, "user"))}
	case port.TraitsOfSort(sort).Units != nil:
		names = port.TraitsOfSort(sort).Units(name, g.Attrs)
	}
	return slices.DeleteFunc(names, checkpoint.IsAccessUnit)
}

// ServicesFor returns the services that stop for a glyph's checkpoint: a project's own, or those of a command's leaf.
func ServicesFor(key scrolls.Key, leaf []*scrolls.Glyph) (names []string) {
	for _, g := range leaf {
		if FormOf(g) != nil && (key.Kind() != compose.Kind.Name || g.Key == key) {
			names = append(names, ServiceNames(g)...)
		}
	}
	return slices.DeleteFunc(names, checkpoint.IsDatabaseUnit) // a dump and a load need their server
}

// CheckEarlierCode fails if a rollback's change cannot restore the version that a checkpoint's data belongs to.
func CheckEarlierCode(t *port.Turn) error {
	if t.Sort != compose.Sort || !t.Acts {
		return nil
	}
	return compose.CheckEarlierImages(t)
}

// FetchEarlierCode downloads the images that a rollback's change lacks, so that no service stops in vain.
func FetchEarlierCode(ctx context.Context, w *port.World, t *port.Turn) error {
	if t.Sort != compose.Sort || !t.Acts {
		return nil
	}
	return compose.FetchImages(ctx, w, t)
}

// ShowRestart makes the plan of a glyph say that its services stop for a move. The run plans again after the move, and starts them.
func ShowRestart(t *port.Turn) {
	const reason = "it stops while the data moves"
	switch g := t.Set[0]; {
	case len(t.Noops) == 1:
		t.Noops, t.Changes = nil, []port.Change{{Key: g.Key, Kind: g.Kind, Op: state.Repair, Effect: port.EffectWrite, Verb: "restart", Reason: reason}}
	case t.Sort == compose.Sort:
		compose.ShowRestarts(t, reason)
	}
}
