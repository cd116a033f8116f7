package apt

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// This file plans and applies the changes of version that may migrate data. migration_undo.go undoes them (docs/design/checkpoints.md).

// DataOf is a part of the port.ResourceType. The first installation of a package has no data yet, and may create its database.
func (Reconciler) DataOf(_ context.Context, w *port.World, out *port.Turn) (port.DataSet, bool, error) {
	t, g := out.Work.(*turn), out.Set[0]
	p := t.db.Packages[t.Resource]
	changesVersion := t.installs() && t.now.Version != "" && t.now.Version != t.want.Version
	if p == nil || (!changesVersion && !t.now.Installed()) {
		return port.DataSet{Key: g.Key}, false, nil
	}
	if checkpoint.IsWritten(g) {
		set, err := migration.DataOf(w, g, p)
		return set, changesVersion, err
	}
	risk := t.riskOf(txn.Effect{Resource: t.Resource, From: t.now, To: t.want}, t.Set)
	if !changesVersion || !risk.CopiesFound(w) {
		return port.DataSet{Key: g.Key}, false, nil
	}
	set, err := risk.FoundData(w, g.Key, p)
	return set, true, err
}

// riskOf returns nil unless an effect changes a package's version, and the newer version may migrate data. set has the
// package's glyphs in this run.
func (v view) riskOf(e txn.Effect, set []*scrolls.Glyph) *migration.Risk {
	u := migration.Update{Name: e.Resource, From: e.From.Version, To: cmp.Or(e.To.Version, e.From.Version)}
	if e.Downgrades() {
		u.From, u.To = u.To, u.From
	} else if !e.Upgrades() {
		return nil
	}
	hasCheckpoint := slices.ContainsFunc(set, migration.HasCheckpoint) || migration.GlyphOf(v.w, e.Resource) != nil
	if e.Downgrades() { // an earlier revision may lack the argument
		hasCheckpoint = hasCheckpoint || migration.HadCheckpoint(v.w, e.Resource)
	}
	return migration.RiskOf(v.w, u, v.db.Packages[e.Resource], hasCheckpoint, port.ConvertingPackages(v.w.Host), set...)
}

// anyRiskOf is riskOf for a package whose service has shown that it may migrate, even if golem did not know that. Its
// HasCheckpoint is also true if golem has copied the data by itself.
func (v view) anyRiskOf(e txn.Effect) *migration.Risk {
	risk := cmp.Or(v.riskOf(e, nil), &migration.Risk{Update: migration.Update{Name: e.Resource}})
	if len(risk.Found) > 0 {
		taken, _ := checkpoint.StoreOn(v.w.Host).List() // only a hint depends on the list
		risk.HasCheckpoint = slices.ContainsFunc(taken, func(c *checkpoint.Checkpoint) bool { return c.Key == KeyOf(e.Resource) })
	}
	return risk
}

// migratesData reports whether an effect installs a version that may migrate data.
func migratesData(e txn.Effect) bool { return e.Migrates && e.Upgrades() }

// isolatesMigration reports whether a transaction must end between two lists of changes. An undo keeps the whole transaction
// of a package that has migrated, so only the packages that depend on each other share it.
func isolatesMigration(before, after []*port.Turn) bool {
	turnOf := func(out *port.Turn) *turn { return out.Work.(*turn) }
	installs := func(out *port.Turn) bool { return turnOf(out).installs() }
	migrates := func(out *port.Turn) bool {
		t := turnOf(out)
		e := txn.Effect{Resource: t.Resource, From: t.now, To: t.want}
		return e.Upgrades() && t.riskOf(e, t.Set) != nil
	}
	if !installs(after[0]) || !slices.ContainsFunc(before, installs) {
		return false
	}
	if !migrates(after[0]) && !slices.ContainsFunc(before, migrates) {
		return false
	}
	db := turnOf(after[0]).db
	for _, a := range before {
		isRelated := func(b *port.Turn) bool {
			return installs(b) && (dependsOn(db, a.Resource, b.Resource) || dependsOn(db, b.Resource, a.Resource))
		}
		if installs(a) && slices.ContainsFunc(after, isRelated) {
			return false
		}
	}
	return true
}

func dependsOn(db *dpkg.Database, resource, other string) bool {
	p, needed := db.Packages[resource], db.Packages[other]
	return p != nil && needed != nil && slices.ContainsFunc(slices.Concat(p.Depends...), needed.Satisfies)
}

// warnOfMigrations marks the effects that involve a migration, and names those in the plan whose data golem cannot copy.
func (b *batch) warnOfMigrations() {
	for i, e := range b.tx.Effects {
		t, prefix := turnOn(b.turns, e.Resource), ""
		var set []*scrolls.Glyph
		if t != nil && e.Own {
			set = t.Set
		} else {
			t, prefix = b.leader(), e.Resource+": "
		}
		risk := b.riskOf(e, set)
		if risk == nil {
			continue
		}
		b.tx.Effects[i].Migrates = true
		switch hasCheckpoint := len(set) > 0 && (checkpoint.IsWanted(b.w, set[0]) || risk.CopiesFound(b.w)); {
		case port.MovesData(b.w.Host, KeyOf(e.Resource)):
		case e.Downgrades():
			t.irreversible = append(t.irreversible, risk.BeforeDowngrade())
		case !hasCheckpoint && !risk.IsAccepted(b.w):
			t.irreversible = append(t.irreversible, prefix+risk.BeforeUpdate())
		}
		if !e.Upgrades() || b.w.Applying {
			continue
		}
		if m := migration.Recall(b.ctx, b.w, e.Resource); m != nil {
			t.reason = port.JoinReasons(t.reason, prefix+m.Describe())
		}
	}
}

// prepareMigrations keeps a transaction from repeating a migration that the data has had. It returns the entries to journal
// afterwards, by package.
func (v view) prepareMigrations(tx *txn.Transaction) map[string]*migration.Migrated {
	entries, versions := map[string]*migration.Migrated{}, map[string]string{}
	for _, e := range tx.Effects {
		if !e.ReplacesFiles() {
			continue
		}
		entries[e.Resource] = nil
		switch movesData := port.MovesData(v.w.Host, KeyOf(e.Resource)); {
		case movesData && e.Upgrades():
			versions[e.Resource] = e.To.Version
		case movesData:
		case e.Downgrades() && e.Migrates:
			entries[e.Resource] = migration.Observe(v.ctx, v.w, e.Resource, e.From.Version)
		case e.Upgrades():
			if m := migration.Recall(v.ctx, v.w, e.Resource); m != nil {
				versions[e.Resource], entries[e.Resource] = m.Version, m.After(e.To.Version)
			}
		}
	}
	tx.Flags = aptget.MigratedFlags(versions)
	return entries
}

func storeMigrated(t *port.Turn, w *port.World, entries map[string]*migration.Migrated) {
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		migration.Store(t, w, name, entries[name])
	}
}
