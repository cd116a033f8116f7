package database

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// To purge a PostgreSQL database, golem first only renames it ("sets it aside"), so that a later failure is easy to
// undo. The cleanup at the end of the run drops the renamed database.

const (
	asidePrefix = "golem_purged_"
	// asideSort is the journal's resource type for databases that are renamed and await their drop. It must precede userKind
	// alphabetically, so that a database is dropped before the user that owns it.
	asideSort = "database set aside"
)

// AsideReconciler drops the renamed copies of purged databases at the end of a run.
var AsideReconciler = asideReconciler{single.New[aside](&port.Kind{Sort: asideSort}, asides{})}

// An aside is the journal entry of a purged database that is renamed but not yet dropped. The zero value means dropped.
type aside struct {
	At    address `json:"at"` // with the original name
	Aside string  `json:"aside"`
}

// recordSetAside adds a renamed database to the journal, so that the cleanup at the end of the run drops it.
func recordSetAside(w *port.World, step *state.Step, db Database) {
	resource := db.At.sibling(db.Aside).resource()
	port.SetLedgerEntry(&port.Turn{Step: step}, w, asideSort, resource, &aside{db.At, db.Aside})
}

// mayStopServer reports whether the run removes or stops a package or unit of an engine. The server may then be down
// during the final cleanup.
func mayStopServer(w *port.World, engine string) bool {
	isOfServer := func(name string) bool {
		return strings.HasPrefix(name, engine) || (engine == mariadb && strings.Contains(name, "mysql"))
	}
	stops := func(g *scrolls.Glyph) bool {
		return g == nil || port.Absent(g.Attrs) || port.Str(g.Attrs, "state") == "stopped"
	}
	managed := slices.ContainsFunc(slices.Concat(w.RecordsOf(port.PackageSort), w.RecordsOf(port.UnitSort)), func(r *state.Record) bool {
		return isOfServer(r.Resource) && stops(w.Declares(r.Sort, r.Resource))
	})
	return managed || slices.ContainsFunc(w.Glyphs, func(g *scrolls.Glyph) bool {
		return isOfServer(strings.TrimPrefix(string(g.Key), g.Kind+":")) && stops(g)
	})
}

// followsSetAside reports whether the plan so far renames a database on the user's server, to drop it at the end of the
// run. PostgreSQL cannot drop a user while that database refers to it.
func followsSetAside(w *port.World, user address) bool {
	return slices.ContainsFunc(w.Earlier, func(t *port.Turn) bool {
		db, isDatabase := t.Leaves.(Database)
		return isDatabase && db.DropsLast && db.At.sibling("") == user.sibling("")
	})
}

type asideReconciler struct{ single.Reconciler[aside] }

// Sweep plans to drop the databases that purges have renamed. If a server does not answer, a later run drops them.
func (r asideReconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	entries := map[string]*state.Entry{}
	for _, entry := range w.Ledger {
		if entry != nil && entry.Sort == asideSort {
			entries[entry.Resource] = entry
		}
	}
	var turns []*port.Turn
	for _, resource := range slices.Sorted(maps.Keys(entries)) {
		var db aside
		if err := json.Unmarshal(entries[resource].Body, &db); err != nil {
			return nil, fmt.Errorf("read the journal's entry on the database %s: %w", resource, err)
		}
		if _, err := connectAgain(ctx, w, db.At); err != nil {
			if why := troubleOf(err); why == nil || why.trouble != notInstalled {
				waits := &single.Work[aside]{Change: single.Change[aside]{From: db}, Target: single.Target[aside]{Reason: err.Error()}}
				turns = append(turns, &port.Turn{Request: port.Request{Sort: asideSort, Resource: resource, LastWave: true}, Work: waits})
				continue
			}
		}
		turns = append(turns, r.SweepTurn(w, resource, db, aside{}, ""))
	}
	return turns, nil
}

// TellByProduct describes the drop of a renamed database for the plan.
func (asideReconciler) TellByProduct(t *port.Turn) *port.ByProduct {
	work := t.Work.(*single.Work[aside])
	reported := &port.ByProduct{
		Title: "Purged databases, renamed until the run ends", Name: host.RecordKey(asideSort, t.Resource),
		Op: state.Remove, Why: "dropped: it was " + host.Quoted(work.Change.From.At.Name),
	}
	if !t.Acts {
		reported.Op, reported.Why = state.Noop, "a later run drops it: "+work.Target.Reason
	}
	return reported
}

// connectAgain returns the server of a recorded address: the host's only server, or else the one on the recorded port.
func connectAgain(ctx context.Context, w *port.World, at address) (*server, error) {
	return connect(ctx, w, at.withoutPort(), at.Port)
}

// asides implements single.Resource.
type asides struct{ single.ByProduct[aside] }

func (asides) Show(db aside) map[string]any {
	if db.Aside == "" {
		return nil
	}
	return map[string]any{"engine": db.At.Engine, "name": db.At.Name}
}

// Enact drops the renamed database, and golem's roles for it. In an undo it does nothing, because undoing the earlier
// rename restores the database from its dump.
func (asides) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[aside]) error {
	if c.Undo {
		return nil
	}
	w.Cache.Forget(serversCache)
	s, err := connectAgain(ctx, w, c.From.At)
	if why := troubleOf(err); why != nil && why.trouble == notInstalled {
		return nil
	}
	if err == nil {
		err = s.dropDatabase(ctx, c.From.Aside, nil)
	}
	if err == nil {
		err = s.cover(ctx, c.From.At.Name)
	}
	return failed(err, "drop the purged database %s", c.From.At.Name)
}
