package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file implements the argument member_of. golem revokes only the memberships that it added.

// rolesOn returns the roles that a user is a direct member of.
func (u *userEntry) rolesOn(engine string) []string {
	if engine == mariadb {
		return u.roles
	}
	return slices.Sorted(maps.Keys(u.Privileges))
}

// readRoles sets the user's memberships in the declared roles, and in the roles that golem has joined. A membership
// that somebody has given an option or another grantor since is no longer golem's.
func (u *User) readRoles(entry *userEntry, declared, joined []string) {
	held := entry.rolesOn(u.At.Engine)
	u.Roles = lists.Union(among(slices.Concat(declared, joined), held))
	u.Joined = lists.Union(slices.DeleteFunc(among(joined, held), func(role string) bool {
		return u.At.Engine == postgresql && !slices.Contains(entry.Privileges[role], plainMember)
	}))
}

// setRoles plans the declared memberships, after revokeGiven has removed golem's earlier ones.
func (u *User) setRoles(roles []string) {
	u.Joined = lists.Union(lists.Without(roles, u.Roles))
	u.Roles = lists.Union(u.Roles, roles)
}

// isPredefined reports whether a role has a name that only PostgreSQL itself may use.
func isPredefined(role address) bool {
	return role.Engine == postgresql && strings.HasPrefix(role.Name, "pg_")
}

// unknownRoles returns the roles in a glyph's member_of that neither the server has nor the scroll declares. s is nil if the
// server does not answer yet.
func unknownRoles(w *port.World, s *server, user address, g *scrolls.Glyph) (unknown []string, err error) {
	for _, role := range userArgumentsOf(g.Attrs).memberOf {
		exists := isPredefined(user.sibling(role))
		if s != nil {
			exists = s.user(address{Name: role}) != nil
		}
		other := declared(w, userKind, user.sibling(role))
		isInScroll := other != nil && slices.ContainsFunc(w.Glyphs, func(one *scrolls.Glyph) bool { return one.Key == other.Key })
		switch {
		case exists:
		case user.Engine == mariadb || !isInScroll:
			unknown = append(unknown, role)
		case w.Before(g.Key, other.Key):
			return nil, attrError("member_of", "Role is declared after its member", "%s is declared after this user. Move it before this user", other.Key)
		}
	}
	return unknown, nil
}

// requireRoles makes a target depend on the unknown roles of a glyph. Prepare refuses the target unless an earlier change may
// create those roles, and the plan then has the warning.
func requireRoles(w *port.World, s *server, g *scrolls.Glyph, t *userTarget) error {
	user := t.To.At
	unknown, err := unknownRoles(w, s, user, g)
	if len(unknown) == 0 {
		return err
	}
	var quoted []string
	for _, role := range unknown {
		quoted = append(quoted, strconv.Quote(role))
	}
	roles := port.NounNames("role", quoted)
	t.Warnings = append(t.Warnings, port.Warning{Argument: "member_of", Message: fmt.Sprintf(
		"golem has not found %s. This leaf fails if a role is still missing after the earlier changes. Check the name.", roles)})
	if s == nil {
		return nil
	}
	refusal := func(cure string) error {
		return attrError("member_of", "Role does not exist", "%s does not have %s. Check the name, %s", engineNames[user.Engine], roles, cure)
	}
	switch {
	case slices.ContainsFunc(unknown, func(role string) bool { return isPredefined(user.sibling(role)) }):
		return refusal("and the server's version") // no earlier change can create such a role
	case user.Engine == mariadb:
		t.Missing = refusal("or create it with CREATE ROLE")
	default:
		t.Missing = refusal("or declare it as a database_user before this one")
	}
	return nil
}

// mayProvide returns a function that reports whether an earlier change may provide the missing prerequisite of t.
// For a role, only a restore counts, or a command or package in t's leaf or in a leaf that it needs.
func mayProvide(w *port.World, t *port.Turn, missing error) func(earlier *port.Turn) bool {
	if bad, ok := errors.AsType[*port.AttrError](missing); !ok || bad.Attr != "member_of" {
		return isForeign
	}
	return func(earlier *port.Turn) bool {
		isRelated := earlier.Leaf == t.Leaf || w.LeafNeeds(t.Leaf, earlier.Leaf) || earlier.Sort == databaseKind
		mayCreateRoles := len(earlier.Set) > 0 && slices.Contains([]string{"command", "dataset", port.PackageSort, databaseKind}, earlier.Sort)
		return isRelated && earlier.RunsPrograms && mayCreateRoles
	}
}

// describeRoles describes a change of memberships for the plan.
func describeRoles(now, to User) string {
	var facts []string
	if more := lists.Without(to.Roles, now.Roles); len(more) > 0 {
		facts = append(facts, "becomes a member of "+listRoles(more))
	}
	if less := lists.Without(now.Roles, to.Roles); len(less) > 0 {
		facts = append(facts, "is no longer a member of "+listRoles(less))
	}
	return port.JoinReasons(facts...)
}

func listRoles(roles []string) string {
	var quoted []string
	for _, role := range roles {
		quoted = append(quoted, host.Quoted(role))
	}
	return phrases.AndList(quoted)
}

// rolesAfter returns the user's direct memberships after the change from now to the given state.
func rolesAfter(held []string, now, to User) []string {
	return lists.Union(lists.Without(held, lists.Without(now.Roles, to.Roles)), to.Roles)
}

// putRoles grants and revokes the memberships in which two states differ. An undo skips a role that somebody has dropped.
func putRoles(ctx context.Context, s *server, now *userEntry, from, to User, isUndo bool) error {
	held := now.rolesOn(to.At.Engine)
	for _, role := range lists.Without(lists.Without(to.Roles, from.Roles), held) {
		if isUndo && s.user(address{Name: role}) == nil {
			continue
		}
		if err := s.setMember(ctx, to.At, role, true); err != nil {
			return failed(err, "make %s a member of %s", to.At.Name, role)
		}
	}
	for _, role := range among(lists.Without(from.Roles, to.Roles), held) {
		if err := s.setMember(ctx, to.At, role, false); err != nil {
			return failed(err, "revoke the role %s from %s", role, to.At.Name)
		}
	}
	return nil
}

// membersOf returns a hold for each member of a PostgreSQL user.
func membersOf(c *catalog, role string) (holds []hold) {
	for _, u := range c.Users {
		if u.Privileges[role] != nil {
			holds = append(holds, hold{How: holdsMember, Member: u.Name})
		}
	}
	return holds
}

// leavesRole reports whether an earlier step of the run drops a member of a role, or revokes its membership.
func leavesRole(w *port.World, member address, role string) bool {
	return slices.ContainsFunc(member.spellings(), func(at address) bool {
		after, isPlanned := UserReconciler.Foreseen(w, at.resource())
		if !isPlanned || !after.Exists {
			return isPlanned
		}
		var before User
		r := w.Record(userKind, at.resource())
		isKnown := r != nil && json.Unmarshal(r.After, &before) == nil // planning that user reports an error
		return isKnown && slices.Contains(before.Joined, role) && !slices.Contains(after.Roles, role)
	})
}

func (c *postgresClient) setMember(ctx context.Context, user address, role string, isMember bool) error {
	return c.change(ctx, c.adminDatabase, membership(quoteName(role), quoteName(user.Name), isMember))
}

func (c *mariaClient) setMember(ctx context.Context, user address, role string, isMember bool) error {
	return c.change(ctx, membership(quoteMariaName(role), accountOf(user), isMember))
}

// membership returns the statement that grants or revokes a role. Both names are quoted already.
func membership(role, user string, isMember bool) string {
	if isMember {
		return "GRANT " + role + " TO " + user
	}
	return "REVOKE " + role + " FROM " + user
}
