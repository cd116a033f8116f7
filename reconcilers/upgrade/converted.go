package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// This file warns of the data that a new version may convert, and backs up small directories of it. It does so before the
// upgrade, and again before a rollback, because the new version may overwrite the last compatible file when it stops.

// Data beyond these limits is a database, which needs a backup by its own tools.
const (
	mostDataFiles = 32
	mostDataBytes = 64 << 20
)

const convertedReason = "another version of its server may convert it"

// riskOf returns nil unless a package's new version may convert its data.
func (r *Record) riskOf(w *port.World, db *dpkg.Database, p Package) *migration.Risk {
	hasCheckpoint := slices.Contains(r.Checkpoints, p.Name) || migration.GlyphOf(w, p.Name) != nil
	return migration.RiskOf(w, migration.Update(p), db.Packages[p.Name], hasCheckpoint, r.Settings.ConvertsData)
}

// describeConversion records that a package may convert its data. The plan entry warns if golem cannot copy that data.
func (k *work) describeConversion(ctx context.Context, w *port.World, db *dpkg.Database, p Package, change *port.Change) {
	risk := k.record.riskOf(w, db, p)
	if risk == nil {
		return
	}
	k.record.Converts, k.converting = append(k.record.Converts, risk.Data()), append(k.converting, p.Name)
	hasCheckpoint := risk.HasCheckpoint || risk.CopiesFound(w) || port.MovesData(w.Host, txn.KeyOf(p.Name))
	if hasCheckpoint && !w.Host.SkipsCheckpoints {
		k.record.Checkpoints = append(k.record.Checkpoints, p.Name)
	} else if !risk.IsAccepted(w) {
		change.Irreversible = append(change.Irreversible, risk.BeforeUpdate())
	}
	if m := migration.Recall(ctx, w, p.Name); m != nil {
		change.AddNote(m.Describe())
	}
}

// announceMigratingServices has the comparison after the upgrade accept no crash of the services that may migrate.
func (k *work) announceMigratingServices(h *host.Host) {
	var units []string
	for _, name := range k.converting {
		units = append(units, k.units[name]...)
	}
	h.Run.MigratingUnits = units
}

// prepareMigrations returns the flags that keep an upgrade from repeating a migration that the data has had.
func (k *work) prepareMigrations(ctx context.Context, w *port.World, t *port.Turn) []string {
	versions := map[string]string{}
	for _, p := range k.record.Packages {
		m := migration.Recall(ctx, w, p.Name)
		if port.MovesData(w.Host, txn.KeyOf(p.Name)) {
			m = &migration.Migrated{Version: p.To}
		}
		if m != nil && p.op() == state.Replace {
			versions[p.Name] = m.Version
			migration.Store(t, w, p.Name, m.After(p.To))
		} else {
			migration.Store(t, w, p.Name, nil)
		}
	}
	return aptget.MigratedFlags(versions)
}

// planDataBackups selects the data files that saveData backs up, and lists them in the plan.
func (k *work) planDataBackups(w *port.World, db *dpkg.Database, upgrade *Record) {
	for _, p := range upgrade.Packages {
		if risk := upgrade.riskOf(w, db, p); risk != nil && risk.Dir != "" {
			k.data = append(k.data, smallData(w, risk.Dir)...)
		}
	}
	for _, at := range k.data {
		k.turn.BacksUp = append(k.turn.BacksUp, state.Kept{Path: at, Reason: convertedReason})
	}
}

// smallData lists the files of a directory; none if they are too many or too large, or if golem cannot read all of them.
func smallData(w *port.World, dir string) (files []string) {
	place, err := w.Resolve(dir, true)
	if err != nil {
		return nil
	}
	size := int64(0)
	err = fs.WalkDir(os.DirFS(path.Join(w.Host.Root, place.Real)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		if st, err := entry.Info(); err == nil { // a server's temporary file may be gone already
			files, size = append(files, path.Join(place.Real, name)), size+st.Size()
		}
		if len(files) > mostDataFiles || size > mostDataBytes {
			files = nil
			return fs.SkipAll
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return files
}

// saveData backs up the planned data files. A file that changes while it is read is skipped and reported.
func (k *work) saveData(w *port.World, store port.Store, t *port.Turn) error {
	dirs, keep := w.Host.NewDirs(), port.KeeperFor(store, t.Step)
	defer dirs.Close()
	for _, at := range k.data {
		n, err := changeset.Look(w.Host, dirs, at)
		if err == nil && n.Type == host.File {
			err = keep(at, n, convertedReason, func() (*os.File, error) { return w.Host.OpenAt(at) })
		}
		if errors.As(err, new(*state.ChangedError)) || host.NoDir(err) {
			t.Remains = append(t.Remains, port.Remain{Name: at, Why: "it has no backup: its server wrote it while golem read it"})
		} else if err != nil {
			return fmt.Errorf("back up the data of a server: %w", err)
		}
	}
	return nil
}
