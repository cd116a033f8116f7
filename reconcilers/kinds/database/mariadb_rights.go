package database

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func (mariaEngine) levelOf(held []string) string {
	whole := ""
	for _, level := range levels {
		if len(lists.Without(privilegesOf(mariaPrivileges, level), held)) == 0 {
			whole = level
		}
	}
	return whole
}

// given returns the privileges that golem granted to a user, by database. MariaDB does not record the grantor, so they
// come from the journal and, for a disabled user, from a field that golem added to mysql.global_priv.
func (mariaEngine) given(_ *catalog, u *userEntry, recorded map[string][]string) map[string][]string {
	given := map[string][]string{}
	maps.Copy(given, recorded)
	if isClosed(u) {
		maps.Copy(given, u.kept)
	}
	return given
}

// globalPrivileges decodes the data privileges in the "access" bit mask of a row in mysql.global_priv.
func globalPrivileges(bits uint64) []string {
	var names []string
	for bit, name := range map[int]string{
		0: "SELECT", 1: "INSERT", 2: "UPDATE", 3: "DELETE", 4: "CREATE", 5: "DROP", 11: "REFERENCES", 12: "INDEX", 13: "ALTER",
		16: "CREATE TEMPORARY TABLES", 17: "LOCK TABLES", 18: "EXECUTE", 21: "CREATE VIEW", 22: "SHOW VIEW", 23: "CREATE ROUTINE",
		24: "ALTER ROUTINE", 26: "EVENT", 27: "TRIGGER",
	} {
		if bits&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return lists.Union(names)
}

// narrowest returns the pattern whose grant MariaDB uses for a database; "" if none covers it.
func narrowest(privileges map[string][]string, database string) string {
	found := ""
	for _, pattern := range slices.Sorted(maps.Keys(privileges)) {
		if pattern == patternOf(database) {
			return pattern
		}
		if len(pattern) > len(found) && matches(pattern, database) {
			found = pattern
		}
	}
	return found
}

// mariaPublic is the role that every user has.
const mariaPublic = "PUBLIC"

func (mariaEngine) beyond(_ context.Context, _ *port.World, s *server, now, to User, database string) ([]access, error) {
	user := userEntry{Name: to.At.Name, Host: to.At.Host}
	if u := s.user(to.At); u != nil {
		user = *u
	}
	own := map[string][]string{}
	maps.Copy(own, user.Privileges)
	put(own, patternOf(database), to.Grants[database])
	user.Privileges = own
	all := user.accessesIn(database, user.Name)
	for _, other := range s.Users { // app@localhost, for example, falls back to the grant of app@%
		isWider := other.Name == user.Name && other.Host != user.Host && matches(other.Host, user.Host)
		if isWider && narrowest(own, database) == "" {
			all = append(all, (&userEntry{Privileges: other.Privileges}).accessesIn(database, other.Name+"@"+other.Host)...)
		}
	}
	roles := withTheirRoles(append([]string{mariaPublic}, rolesAfter(user.roles, now, to)...), func(role string) []string {
		if u := s.user(address{Name: role}); u != nil {
			return u.roles
		}
		return nil
	})
	for _, role := range roles {
		if u := s.user(address{Name: role}); u != nil {
			all = append(all, u.accessesIn(database, role)...)
		}
	}
	return exceeding(all, append(privilegesOf(mariaPrivileges, to.Levels[database]), "USAGE")), nil
}

// accessesIn returns the grants of an account or role that apply to a database, each with Role set to role.
func (u *userEntry) accessesIn(database, role string) []access {
	var found []access
	if pattern := narrowest(u.Privileges, database); pattern != "" {
		found = append(found, access{Role: role, Privileges: u.Privileges[pattern], On: strings.ReplaceAll(pattern, `\_`, "_") + ".*"})
	}
	for _, a := range u.accesses {
		a.Role = role
		if a.database == "" || a.database == database {
			found = append(found, a)
		}
	}
	return found
}

// shadowWarnings warns if a disabled user blocks the login of a declared user with the same name. MariaDB tries only the
// account with the most specific host.
func shadowWarnings(w *port.World, closed address) []port.Warning {
	for _, g := range w.Glyphs {
		if g.Kind != userKind {
			continue
		}
		at := userAt(g.Attrs)
		isNamesake := at.Engine == mariadb && at.Name == closed.Name && at.Host != closed.Host
		if isNamesake && closed.Engine == mariadb && matches(at.Host, closed.Host) {
			return []port.Warning{{Argument: "host", Message: fmt.Sprintf(
				"MariaDB prefers this closed user to %s@%s, so %[1]s cannot log in from %[3]s. To allow that, declare the user for both hosts.",
				host.Quoted(at.Name), at.Host, closed.Host)}}
		}
	}
	return nil
}

// checkPattern refuses a grant if the escaped database name is so long that MariaDB would truncate it.
func checkPattern(user address, database string) error {
	length := utf8.RuneCountInString(patternOf(database))
	if user.Engine != mariadb || length <= maxMariaDBDatabase {
		return nil
	}
	return attrError("grants", "Name is too long for a grant", `in a grant, each "_" and "%%" of %q counts twice. That makes %d characters, `+
		"and MariaDB allows %d. Shorten the database's name", database, length, maxMariaDBDatabase)
}
