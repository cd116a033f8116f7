package database

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Views, and some triggers, routines and events, run with the rights of the user that defined them. Other users' statements
// fail if that user loses its grants.

// definitionsOf finds the objects that run with a user's rights, and returns one entry for each type, such as views.
// On PostgreSQL it searches only the given databases.
func definitionsOf(ctx context.Context, s *server, u *userEntry, databases []string) ([]hold, error) {
	var found []hold
	for _, h := range u.Holds {
		if h.Runs != "" {
			found = append(found, h)
		} else if h.How == holdsObjects && slices.Contains(databases, h.Database) {
			inside, err := s.contentsOf(ctx, h.Database)
			if err != nil {
				return nil, err
			}
			for _, h.Runs = range inside.Definers[u.Name] {
				found = append(found, h)
			}
		}
	}
	return found, nil
}

// needs reports whether the views or routines that h describes may need their owner's grant on a database. Only in
// MariaDB can they access other databases.
func (h hold) needs(engine, database string) bool {
	return h.Runs != "" && (engine == mariadb || h.Database == database)
}

// closed returns u as a disabled user, who cannot log in. It keeps only those of golem's grants that the user's views,
// triggers or routines need to run.
func (u User) closed(holds []hold) User {
	to := u
	to.revokeGiven()
	to.setTLS(false)
	for database, given := range u.Given {
		if slices.ContainsFunc(holds, func(h hold) bool { return h.needs(u.At.Engine, database) }) {
			put(to.Given, database, among(given, u.Grants[database]))
			put(to.Grants, database, u.Grants[database])
		}
	}
	if slices.ContainsFunc(holds, func(h hold) bool { return h.Runs != "" }) { // its views and routines may need the roles' rights
		to.Roles = u.Roles
	}
	to.Login, to.Closed, to.Row, to.userBookkeeping, to.holds = false, true, "", userBookkeeping{Given: to.Given}, holds
	return to
}

// whyClosed describes why a user is disabled instead of dropped, and which grants it keeps.
func (u User) whyClosed() string {
	text := "stays, and cannot log in, because " + describeHolds(u.holds)
	var sorts, kept []string
	for _, h := range u.holds {
		sorts = append(sorts, h.Runs)
	}
	for _, database := range slices.Sorted(maps.Keys(u.Given)) {
		kept = append(kept, host.Quoted(database))
	}
	if len(kept) == 0 {
		return text
	}
	return fmt.Sprintf("%s; it keeps its grants on %s for its %s", text, phrases.AndList(kept), phrases.AndList(lists.Without(lists.Union(sorts), []string{""})))
}

// warnOfDefinitions warns if a user loses grants that its objects may need.
func warnOfDefinitions(ctx context.Context, w *port.World, s *server, now User, t *userTarget) error {
	at := t.To.At
	lost := slices.DeleteFunc(databasesOf(now), func(database string) bool {
		isRaised := isAbove(t.To.levelOn(database), now.levelOn(database))
		return isRaised || !now.loses(t.To, database) || t.To.levelOn(database) == "all"
	})
	if len(lost) == 0 || s.user(at) == nil {
		return nil
	}
	holds, err := definitionsOf(ctx, s, s.user(at), lost)
	var sorts, places []string
	for _, h := range holds {
		if !isPurged(w, at.sibling(h.Database)) {
			sorts, places = append(sorts, h.Runs), append(places, host.Quoted(h.Database))
		}
	}
	if len(sorts) > 0 {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "grants", Message: fmt.Sprintf(
			"Its %s in %s run with its rights, and may fail for every user when it loses some. Give them to another user first, or keep the grant.",
			phrases.AndList(lists.Union(sorts)), phrases.AndList(lists.Union(places)))})
	}
	return err
}
