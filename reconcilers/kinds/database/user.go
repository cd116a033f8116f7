package database

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// closedMark ends the SQL comment on a user that golem created, could not drop, and disabled ("closed") instead.
// It identifies the user even without a journal record.
const closedMark = "Closed by golem."

// A User is the state of a database user before or after a step. The journal stores it.
type User struct {
	place
	Exists bool `json:"exists,omitempty"`
	credentials
	Login  bool `json:"login,omitempty"`
	Closed bool `json:"closed,omitempty"` // golem disabled the user
	// Grants holds the user's privileges on each database that the glyph names, or on which golem granted privileges.
	Grants map[string][]string `json:"grants,omitempty"`
	// Gaps lists the databases with objects that the user's grant does not cover.
	Gaps []string `json:"gaps,omitempty"`
	// Roles lists the user's memberships in the roles that the glyph names, or that golem made it a member of.
	Roles []string `json:"roles,omitempty"`
	TLS   bool     `json:"tls,omitempty"` // MariaDB refuses the user's connections without TLS
	userBookkeeping

	holds []hold    // the obstacles to dropping the user; Settle evaluates them
	tls   serverTLS // set if the glyph has require_tls
}

// userBookkeeping records golem's changes to a user, for their undo.
type userBookkeeping struct {
	Levels   map[string]string   `json:"levels,omitempty"`    // the declared "read", "write" or "all", by database
	Given    map[string][]string `json:"given,omitempty"`     // the part of Grants that is golem's
	Old      *credentials        `json:"old,omitempty"`       // the credentials from before golem set a password
	Opened   bool                `json:"opened,omitempty"`    // golem enabled the user's login
	Joined   []string            `json:"joined,omitempty"`    // the part of Roles that golem added
	AddedTLS bool                `json:"added_tls,omitempty"` // golem made the user require TLS
}

// users implements single.Resource.
type users struct{ single.NoPreload }

type (
	userView   = single.View[User]
	userTarget = single.Target[User]
)

func (users) Name(g *scrolls.Glyph) string { return userAt(g.Attrs).resource() }

// Look is never called. LookFor replaces it, because only the glyph identifies the server.
func (users) Look(context.Context, *port.World, string) (User, error) { return User{}, nil }

// LookFor reads a user's state. On PostgreSQL, it also checks that each declared grant covers all objects of its database.
func (users) LookFor(ctx context.Context, w *port.World, v userView) (User, error) {
	lookAfresh(w, v.Request)
	s, p, err := serverFor(ctx, w, userAt(v.Glyph.Attrs), v.Left.place)
	now := User{place: p}
	if s == nil {
		return now, err
	}
	u := s.user(p.At)
	if u == nil {
		return now, nil
	}
	now.Exists, now.credentials, now.Login, now.Closed = true, u.credentials, u.Login, isClosed(u)
	now.Grants = map[string][]string{}
	args := userArgumentsOf(v.Glyph.Attrs)
	declared := args.grants
	now.readRoles(u, args.memberOf, v.Left.Joined)
	now.TLS, now.AddedTLS = u.tls != "", u.tls == anyTLS && v.Left.AddedTLS
	now.Given = engines[p.At.Engine].given(s.catalog, u, v.Left.Given)
	current := User{Grants: now.Given, userBookkeeping: userBookkeeping{Levels: declared}}
	for _, database := range databasesOf(current, User{userBookkeeping: v.Left.userBookkeeping}) {
		put(now.Grants, database, engines[p.At.Engine].held(u, database))
		hasDeclaredGrant := len(v.Set) > 0 && declared[database] != "" && now.Grants[database] != nil
		if p.At.Engine != postgresql || !hasDeclaredGrant || s.database(database) == nil {
			continue
		}
		inside, err := s.contentsOf(ctx, database)
		if err != nil {
			return now, err
		}
		if len(among(inside.Gaps, now.Grants[database])) > 0 {
			now.Gaps = append(now.Gaps, database)
		}
	}
	return now, nil
}

// isClosed reports whether golem disabled a user, and nobody has enabled it since.
func isClosed(u *userEntry) bool { return !u.Login && strings.HasSuffix(u.Comment, closedMark) }

// put sets the privileges on a database, or removes its entry if there are none.
func put(grants map[string][]string, database string, privileges []string) {
	if len(privileges) == 0 {
		delete(grants, database)
	} else {
		grants[database] = lists.Union(privileges)
	}
}

// Carry returns the user's current state, plus golem's bookkeeping from the last applied state. It keeps the current
// Given, Joined and AddedTLS. It drops a database from Levels if somebody has revoked a privilege there since.
func (users) Carry(now, left User) User {
	if now.Exists {
		now.Levels, now.Old, now.Opened = maps.Clone(left.Levels), left.Old, left.Opened
		maps.DeleteFunc(now.Levels, func(database, _ string) bool { return left.loses(now, database) })
	}
	return now
}

// Compared returns the fields of a user that are compared to detect a change.
func (users) Compared(u User) any {
	return User{
		place: place{Unknown: u.Unknown}, Exists: u.Exists, credentials: credentials{Methods: u.Methods},
		Login: u.Login, Closed: u.Closed, Grants: u.Grants, Gaps: u.Gaps, Roles: u.Roles, TLS: u.TLS,
	}
}

func (users) Show(u User) map[string]any {
	if !u.Exists {
		return nil
	}
	shown := map[string]any{"engine": u.At.Engine, "login": u.Login}
	if u.At.Host != "" {
		shown["host"] = u.At.Host
	}
	grants := map[string]any{}
	for _, database := range databasesOf(u) {
		if level := u.levelOn(database); level != "" {
			grants[database] = level
		}
	}
	if len(grants) > 0 {
		shown["grants"] = grants
	}
	if len(u.Roles) > 0 {
		shown["member_of"] = port.AnyList(u.Roles)
	}
	if u.TLS {
		shown["require_tls"] = true
	}
	return shown
}

// Want plans the state of a declared user.
func (users) Want(ctx context.Context, w *port.World, v userView) (userTarget, error) {
	args := userArgumentsOf(v.Glyph.Attrs)
	s, p, err := serverFor(ctx, w, userAt(v.Glyph.Attrs), v.Left.place)
	if err != nil {
		return userTarget{}, err
	}
	to := v.Now
	to.place, to.Exists, to.Login, to.Closed, to.Gaps, to.Levels = place{At: p.At, blocked: p.blocked}, true, true, false, nil, args.grants
	if s == nil {
		for _, database := range slices.Sorted(maps.Keys(to.Levels)) {
			if err := checkPattern(p.At, database); err != nil && v.First() {
				return userTarget{}, err
			}
		}
		t := unknownTarget(to, p.At, v.First(), describeNewUser(args, to))
		if v.First() {
			err = requireRoles(w, nil, v.Glyph, &t)
		}
		return t, err
	}
	t := userTarget{Effect: port.EffectWrite, SawBeyond: true, NeverHasDiff: true}
	if !v.Now.Exists || v.Now.Closed {
		if to.Old, err = ownCredentials(w, v.Resource, p.At); err != nil {
			return t, err
		}
	} else if !v.Now.Login {
		to.Opened = true
	}
	isRestored, err := isRestoredUser(w, v)
	switch {
	case err != nil:
		return t, err
	case v.Now.Closed:
		t.Found = &User{place: to.place}
	case isRestored:
		t.Found = &User{place: to.place}
		to.claimRestored(args)
	case v.First() && len(v.Now.Given) > 0: // the journal was lost
		found := v.Now
		found.revokeGiven()
		t.Found, t.Marked = &found, true
	}
	if args.requireTLS {
		to.tls = tlsOf(w, s, v)
	}
	if t.Missing, err = to.setDeclared(w, s, v.Glyph); err != nil {
		return t, err
	}
	to.keepOriginal(v)
	if err := checkUserChange(ctx, w, s, v.Now, &to); err != nil {
		return t, err
	}
	if args.hasPassword {
		t.Warnings = expiryWarnings(s.user(p.At), to)
	}
	t.To, t.Reason = to, describeUserChange(v.Now, to)
	if err := cmp.Or(requireRoles(w, s, v.Glyph, &t), refuseReset(w, v, &t, isRestored)); err != nil {
		return t, err
	}
	if len(v.Now.Gaps) > 0 { // an earlier step on the same database completes the grants of all its users
		t.Unknown = &port.Unknown{Subject: "gap", From: func(earlier *port.Turn) bool { return earlier.Sort == userKind || earlier.Sort == databaseKind }}
	}
	if !v.Now.Exists {
		t.Reason = describeNewUser(args, to)
		if UserKind.Same(v.OnlyLayer(), v.Glyph) {
			t.Reason = "it is gone"
		}
	}
	return t, warnOfRights(ctx, w, s, v, &t)
}

// setDeclared plans the user's password, its need of TLS, its grants and its memberships. The first result names a
// database that an earlier change in the run may still create.
func (u *User) setDeclared(w *port.World, s *server, g *scrolls.Glyph) (missing, err error) {
	args := userArgumentsOf(g.Attrs)
	if err := u.setPassword(w, s, args.password); err != nil {
		return nil, err
	}
	u.setTLS(u.tls.isOffered)
	u.revokeGiven()
	u.setRoles(args.memberOf)
	return u.setGrants(w, s)
}

// setPassword plans the user's password. An empty password restores the credentials from before golem.
func (u *User) setPassword(w *port.World, s *server, password string) error {
	if password == "" {
		if u.Old != nil {
			u.credentials, u.Old = *u.Old, nil
		}
		return nil
	}
	// The salt is deterministic, because applying a saved plan must compute the same step again.
	machine := port.Remember(w, "machine id", func() string { return port.ReadOrEmpty(w.Host, "/etc/machine-id") })
	salt := sha256.Sum256([]byte(machine + "\x00" + u.At.resource()))
	methods, err := engines[u.At.Engine].withPassword(s.catalog, u.At, u.Methods, password, salt[:16])
	if err != nil || slices.Equal(methods, u.Methods) {
		return err
	}
	u.Old = cmp.Or(u.Old, new(u.credentials))
	u.credentials = credentials{Methods: methods}
	return nil
}

// setGrants plans the declared grants, after revokeGiven has removed golem's earlier ones. A missing database is reported
// in the first result, because an earlier change in the run may still create it.
func (u *User) setGrants(w *port.World, s *server) (missing, err error) {
	entry := cmp.Or(s.user(u.At), &userEntry{})
	for _, database := range slices.Sorted(maps.Keys(u.Levels)) {
		if entry.NoInherit {
			return nil, attrError("grants", "User inherits no grants",
				"golem grants through roles, and this user has NOINHERIT. Run ALTER ROLE %s INHERIT, or remove grants", quoteName(u.At.Name))
		}
		if s.database(database) == nil && declared(w, databaseKind, u.At.sibling(database)) == nil {
			missing = attrError("grants", "Database does not exist",
				"%s has no database %q, and no scroll declares it. Declare it as a database", engineNames[u.At.Engine], database)
		}
		others := u.Grants[database]
		needed := engines[u.At.Engine].needed(s.catalog, entry, database, u.Levels[database], others)
		if err := checkPattern(u.At, database); err != nil && len(needed) > 0 {
			return nil, err
		}
		put(u.Given, database, lists.Without(needed, others))
		put(u.Grants, database, slices.Concat(others, needed))
	}
	return missing, nil
}

// revokeGiven removes the privileges and the memberships that golem gave.
func (u *User) revokeGiven() {
	others := map[string][]string{}
	for database, privileges := range u.Grants {
		put(others, database, lists.Without(privileges, u.Given[database]))
	}
	u.Grants, u.Given = others, map[string][]string{}
	u.Roles, u.Joined = lists.Union(lists.Without(u.Roles, u.Joined)), nil
}

// describeNewUser describes a new user's login and grants for the plan.
func describeNewUser(args userArguments, to User) string {
	login := "with a password"
	if !args.hasPassword && !slices.ContainsFunc(to.Methods, method.hasHash) {
		login = "without a password"
	}
	var grants []string
	for _, database := range slices.Sorted(maps.Keys(args.grants)) {
		grants = append(grants, args.grants[database]+" on "+host.Quoted(database))
	}
	roles := ""
	if len(args.memberOf) > 0 {
		roles = "a member of " + listRoles(args.memberOf)
	}
	return port.JoinReasons(login, describeTLS(User{}, to), strings.Join(grants, ", "), roles)
}

// describeUserChange describes the changes to an existing user for the plan.
func describeUserChange(now, to User) string {
	var facts []string
	switch {
	case now.Closed && to.Login:
		facts = append(facts, "golem closed it, and opens it again")
	case !now.Login && to.Login:
		facts = append(facts, "it can log in")
	case now.Login && !to.Login:
		facts = append(facts, "it can no longer log in")
	}
	switch {
	case slices.Equal(now.Methods, to.Methods):
	case to.Old != nil:
		facts = append(facts, "sets the password")
	case slices.ContainsFunc(to.Methods, method.hasHash):
		facts = append(facts, "restores the original password")
	default:
		facts = append(facts, "removes the password")
	}
	for _, database := range databasesOf(now, to) {
		facts = append(facts, describeGrant(now, to, database))
	}
	return port.JoinReasons(append(facts, describeRoles(now, to), describeTLS(now, to))...)
}
