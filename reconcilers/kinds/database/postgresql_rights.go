package database

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/port"
)

// postgresPrivileges lists the table privileges of a "read" grant, and those that "write" adds. It has only the
// privileges that postgresql_contents.sql reports.
var postgresPrivileges = map[string][]string{"read": {"SELECT"}, "write": {"INSERT", "UPDATE", "DELETE"}}

// plainMember is a membership that golem can revoke and grant again: it has no options, and a superuser granted it.
const plainMember = "member"

func (postgresEngine) levelOf(held []string) string {
	held = among(levels, held)
	if len(held) == 0 {
		return ""
	}
	return held[len(held)-1]
}

// given returns the user's plain memberships in golem's roles. They count as golem's grants even if the journal lacks them.
func (postgresEngine) given(c *catalog, u *userEntry, recorded map[string][]string) map[string][]string {
	names := slices.Collect(maps.Keys(recorded))
	for _, db := range c.Databases {
		names = append(names, db.Name)
	}
	given := map[string][]string{}
	for role, how := range u.Privileges {
		for _, level := range levels {
			database, isOfLevel := strings.CutPrefix(role, groupOf("", level))
			if !isOfLevel || database == "" || !slices.Contains(how, plainMember) {
				continue
			}
			if i := slices.IndexFunc(names, func(name string) bool { return groupOf(name, level) == role }); i >= 0 {
				database = names[i] // groupOf shortens long database names
			}
			given[database] = lists.Union(given[database], []string{level})
		}
	}
	return given
}

// rolesOf returns all roles whose rights a user has: its own, the given direct memberships, and their memberships in
// turn.
func (c *catalog) rolesOf(name string, direct []string) []string {
	return withTheirRoles(append([]string{name}, direct...), func(role string) []string {
		if u := c.user(address{Name: role}); u != nil && role != name {
			return slices.Sorted(maps.Keys(u.Privileges))
		}
		return nil
	})
}

func (postgresEngine) beyond(ctx context.Context, w *port.World, s *server, now, to User, database string) ([]access, error) {
	name, direct := to.At.Name, []string(nil)
	if u := s.user(to.At); u != nil {
		direct = u.rolesOn(postgresql)
	}
	direct = rolesAfter(direct, now, to)
	for _, level := range lists.Without(now.Grants[database], to.Grants[database]) {
		direct = lists.Without(direct, []string{groupOf(database, level)})
	}
	for _, level := range to.Grants[database] {
		direct = lists.Union(direct, []string{groupOf(database, level)})
	}
	roles, all := s.rolesOf(name, direct), []access(nil)
	for _, role := range roles {
		if u := s.user(address{Name: role}); u != nil && u.Super {
			all = append(all, access{Role: role, Privileges: mainPrivileges, On: "the whole server, as a superuser"})
		}
	}
	owner := ownerAfterRun(w, s, to.At.sibling(database))
	if slices.Contains(roles, owner) {
		all = append(all, access{Role: owner, Privileges: []string{"CREATE", "DROP"}, Owns: true, On: "the database"})
	}
	if s.database(database) != nil {
		inside, err := s.contentsOf(ctx, database)
		if err != nil {
			return nil, err
		}
		for _, a := range inside.Accesses {
			if a.Role == "" || slices.Contains(roles, a.Role) {
				all = append(all, a)
			}
		}
	}
	return exceeding(all, privilegesOf(postgresPrivileges, to.Levels[database])), nil
}

// ownerAfterRun returns who owns a database when the run is over; "" for a new one without a declared owner.
func ownerAfterRun(w *port.World, s *server, at address) string {
	g, owner := declared(w, databaseKind, at), ""
	if db := s.database(at.Name); db != nil {
		owner = db.Owner
	}
	for _, one := range at.spellings() {
		r := w.Record(databaseKind, one.resource())
		if r == nil {
			continue
		}
		found, _ := databaseIn(r.Found)
		if left, known := databaseIn(r.After); known && (g != nil || found.Exists) {
			owner = cmp.Or(left.OldOwner, owner)
		}
	}
	if g != nil {
		return cmp.Or(databaseArgumentsOf(g.Attrs).owner, owner)
	}
	return owner
}

// databaseIn decodes a database's state from the journal. It ignores errors, because planning that database reports them.
func databaseIn(text []byte) (db Database, known bool) {
	known = !port.IsUnknown(text) && json.Unmarshal(text, &db) == nil
	return db, known
}
