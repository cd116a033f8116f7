package database

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file describes a user's effective rights for the plan, and warns if they exceed the declared levels.

// An access is a set of privileges that a role has in a database.
type access struct {
	Role       string   `json:"role"` // "" for everybody
	Privileges []string `json:"privileges"`
	Owns       bool     `json:"owns"`
	On         string   `json:"on"` // one object as an example, like "the table orders"

	database string // MariaDB only; "" means all databases
}

// why describes the source of the access, like "it owns the table orders".
func (a access) why(user string) string {
	holder, how := "it", " has a grant on "
	switch a.Role {
	case "":
		holder = "everybody"
	case user:
	default:
		holder = host.Quoted(a.Role)
	}
	if a.Owns {
		how = " owns "
	}
	return holder + how + a.On
}

// mainPrivileges are the privileges that a warning lists by name.
var mainPrivileges = []string{"SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "CREATE", "ALTER", "DROP"}

// privilegesOf returns all privileges for "read", "write" or "all", given a map of those that each level adds to the
// previous level. It returns nil for "".
func privilegesOf(table map[string][]string, level string) []string {
	var all []string
	for _, one := range levels[:slices.Index(levels, level)+1] {
		all = append(all, table[one]...)
	}
	return all
}

// isAbove reports whether a grant level ("read", "write" or "all") allows more than another. "" is the lowest.
func isAbove(level, other string) bool {
	return slices.Index(levels, level) > slices.Index(levels, other)
}

// levelOn returns the user's effective access to a database: "read", "write", "all" or "". It is never below the declared
// access, even if the user has that only through a wildcard grant.
func (u User) levelOn(database string) string {
	level := u.Levels[database]
	if e := engines[u.At.Engine]; e != nil && isAbove(e.levelOf(u.Grants[database]), level) {
		return e.levelOf(u.Grants[database])
	}
	return level
}

// databasesOf returns the sorted databases on which any of the given users has actual or declared grants.
func databasesOf(states ...User) []string {
	var names []string
	for _, u := range states {
		names = slices.AppendSeq(slices.AppendSeq(names, maps.Keys(u.Grants)), maps.Keys(u.Levels))
	}
	return lists.Union(names)
}

// describeGrant describes the change of a user's level on a database. It returns "" if the level stays as declared.
func describeGrant(now, to User, database string) string {
	was, is, name := now.levelOn(database), to.levelOn(database), host.Quoted(database)
	gains := len(lists.Without(to.Grants[database], now.Grants[database])) > 0
	isSame := !gains && !now.loses(to, database)
	switch {
	case isSame && slices.Contains(now.Gaps, database):
		return fmt.Sprintf("%s does not cover all of %s", is, name)
	case (isSame || was == is) && isAbove(is, to.Levels[database]):
		return fmt.Sprintf("keeps %s on %s", is, name)
	case isSame:
		return ""
	case is == "" && was == "":
		return "revokes its grant on " + name
	case is == "":
		return fmt.Sprintf("revokes %s on %s", was, name)
	case was == is && !gains:
		return fmt.Sprintf("leaves %s on %s", is, name)
	case was == "" || was == is:
		return fmt.Sprintf("grants %s on %s", is, name)
	}
	return fmt.Sprintf("%s → %s on %s", was, is, name)
}

// loses reports whether changing u to the given state revokes any privilege on the database.
func (u User) loses(to User, database string) bool {
	return len(lists.Without(u.Grants[database], to.Grants[database])) > 0
}

// warnOfRights warns if the user has more rights than declared, or if its views and routines may fail after a revoke.
func warnOfRights(ctx context.Context, w *port.World, s *server, v userView, t *userTarget) error {
	var exceeded []string
	now := v.Now
	for _, database := range databasesOf(now, t.To) {
		level := t.To.Levels[database]
		if level == "all" || isPurged(w, t.To.At.sibling(database)) {
			continue
		}
		beyond, err := engines[t.To.At.Engine].beyond(ctx, w, s, now, t.To, database)
		if err != nil {
			return err
		}
		if len(beyond) == 0 {
			continue
		}
		message := describeBeyond(beyond, t.To.At.Name, database, level)
		t.Warnings = append(t.Warnings, port.Warning{Argument: "grants", Message: message, Standing: true})
		t.Harms = append(t.Harms, harmsOfRights(v, beyond, database, level)...)
		if !isAbove(t.To.levelOn(database), level) { // otherwise the plan's summary already shows the wider access
			exceeded = append(exceeded, host.Quoted(database))
		}
	}
	if len(exceeded) > 0 && t.Reason != "" {
		t.AddNote("it has other rights on " + phrases.AndList(exceeded))
	} else if len(exceeded) > 0 {
		t.Reason = "it has other rights on " + phrases.AndList(exceeded)
	}
	return warnOfDefinitions(ctx, w, s, now, t)
}

// harmsOfRights makes golem status fail for the grants that exceed an applied level. It leaves out the rights that the scroll or the
// server's defaults may explain: those of an owner, of everybody, and of a role if the glyph has member_of. It refuses no edit, since an
// edit may revoke other rights.
func harmsOfRights(v userView, beyond []access, database, level string) []port.Harm {
	if len(v.Set) == 0 || !UserKind.Same(v.OnlyLayer(), v.Glyph) {
		return nil
	}
	user, hasRoles := v.Now.At.Name, len(port.Strings(v.Glyph.Attrs, "member_of")) > 0
	granted := slices.DeleteFunc(slices.Clone(beyond), func(a access) bool {
		isForEverybody, isFromRole := a.Role == "" || a.Role == mariaPublic, hasRoles && a.Role != user
		return a.Owns || isForEverybody || isFromRole
	})
	if len(granted) == 0 {
		return nil
	}
	sentences := describeBeyond(granted, user, database, level)
	left := strings.ToLower(sentences[:1]) + strings.TrimSuffix(sentences[1:], ".")
	return []port.Harm{{Argument: "grants", What: left, Left: left, Cures: []string{fmt.Sprintf(`%q = "all"`, database)}, Where: "in its grants"}}
}

// describeBeyond returns the warning about privileges that exceed the declared level.
func describeBeyond(beyond []access, user, database, level string) string {
	var privileges, reasons []string
	for _, a := range beyond {
		privileges = lists.Union(privileges, a.Privileges)
		if !slices.Contains(reasons, a.why(user)) {
			reasons = append(reasons, a.why(user))
		}
	}
	named := among(mainPrivileges, privileges)
	if more := len(privileges) - len(named); len(named) == 0 {
		named = privileges
	} else if more > 0 {
		named = append(named, fmt.Sprintf("%d more", more))
	}
	const most = 3
	if len(reasons) > most {
		reasons = append(reasons[:most], "more")
	}
	lead, cure := "It keeps rights on "+host.Quoted(database), "take these away yourself"
	if level != "" {
		lead, cure = fmt.Sprintf("It can do more than %q on %s", level, host.Quoted(database)), cure+", or declare a higher level"
	}
	return fmt.Sprintf("%s: %s, because %s. golem revokes only its own grants; %s.", lead, phrases.AndList(named), phrases.AndList(reasons), cure)
}

// exceeding removes the allowed privileges from each access, and returns the accesses that have privileges left.
func exceeding(all []access, allowed []string) []access {
	var beyond []access
	for _, a := range all {
		if a.Privileges = lists.Without(a.Privileges, allowed); len(a.Privileges) > 0 {
			beyond = append(beyond, a)
		}
	}
	return beyond
}

// withTheirRoles returns roles, plus every role that they are direct or indirect members of.
func withTheirRoles(roles []string, memberOf func(role string) []string) []string {
	for i := 0; i < len(roles); i++ {
		roles = append(roles, lists.Without(memberOf(roles[i]), roles)...)
	}
	return roles
}

// isPurged reports whether the run removes a database that golem created and may purge.
func isPurged(w *port.World, at address) bool {
	return declared(w, databaseKind, at) == nil && slices.ContainsFunc(at.spellings(), func(one address) bool {
		r := w.Record(databaseKind, one.resource())
		if r == nil || len(r.Layers) == 0 || !databaseArgumentsOf(r.Layers[0].Glyph.Attrs).purge {
			return false
		}
		found, known := databaseIn(r.Found)
		return known && !found.Exists
	})
}
