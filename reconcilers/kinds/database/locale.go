package database

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
)

// UsesOfLocale returns the databases of the default PostgreSQL server that need a locale, or nil if the server does not
// answer. It skips databases that were removed from the scroll, because localeWarnings covers them.
func UsesOfLocale(ctx context.Context, w *port.World, locale string) (all []uses.Use) {
	at := databaseAt(scrolls.Attrs{"name": "postgres"})
	s, _, err := serverFor(ctx, w, at, place{})
	if err != nil || s == nil {
		return nil
	}
	for _, db := range s.Databases {
		key := scrolls.Key(databaseKind + ":" + db.Name)
		isUndeclared := w.ResourceOf(key) != "" && w.InForce(key) == nil
		if !isUndeclared && engines[postgresql].sameSetting(locale, db.Collation) {
			name := "the database " + host.Quoted(db.Name)
			all = append(all, uses.Use{Way: uses.Named, Who: name, Why: "PostgreSQL cannot open " + name + " without it"})
		}
	}
	return all
}
