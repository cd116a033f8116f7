package database

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Undeclare plans the undo of a user that was removed from the scroll. Settle decides whether it can really be dropped.
func (users) Undeclare(ctx context.Context, w *port.World, v userView) (userTarget, error) {
	s, p, err := serverFor(ctx, w, userAt(v.Glyph.Attrs), v.Left.place)
	t := userTarget{To: User{place: place{At: p.At, blocked: p.blocked}}, Effect: port.EffectDelete, Reason: "golem created it", SawBeyond: true}
	switch {
	case err != nil:
		return t, err
	case s == nil && p.blocked.trouble == notInstalled:
		return forget[User](engineNames[p.At.Engine] + " is no longer installed"), nil
	case s == nil:
		t.Volatile, t.Reason = true, engineNames[p.At.Engine]+" does not answer"
		return t, nil
	case !v.Now.Exists || s.user(p.At) == nil:
		return forget[User]("already gone"), nil
	case v.Found.Exists:
		to := v.Now
		to.revokeGiven()
		to.setTLS(false)
		if to.Old != nil {
			to.credentials = *to.Old
		}
		if slices.Equal(to.Methods, v.Found.Methods) {
			to.Row = v.Found.Row
		}
		to.place, to.Login, to.userBookkeeping = t.To.place, to.Login && !to.Opened, userBookkeeping{}
		t.To, t.Effect, t.Reason = to, port.EffectRestore, describeUserChange(v.Now, to)
		if err = checkUserChange(ctx, w, s, v.Now, &t.To); err == nil {
			err = warnOfRights(ctx, w, s, v, &t)
		}
		return t, err
	}
	if err := checkUserChange(ctx, w, s, v.Now, &t.To); err != nil {
		return t, err
	}
	t.To.holds, err = holdsOf(ctx, s, s.user(p.At), v.Now)
	t.Postpone = !v.LastWave && slices.ContainsFunc(t.To.holds, func(h hold) bool {
		g := declared(w, databaseKind, p.At.sibling(h.Database))
		// The database may get another owner in this run.
		return h.How == holdsDatabase && g != nil && databaseArgumentsOf(g.Attrs).owner != p.At.Name
	})
	return t, err
}

// waitsForPurge reports whether a user must be removed after the other glyph. That holds for a database of the same
// engine with purge = true, because dropping it also deletes objects that the user owns.
func waitsForPurge(user, other *scrolls.Glyph) bool {
	purged := other.Kind == databaseKind && databaseArgumentsOf(other.Attrs).purge
	return purged && databaseAt(other.Attrs).Engine == userAt(user.Attrs).Engine
}

// holdsOf returns the obstacles to dropping a user. golem's own grants and memberships, in now, do not count.
func holdsOf(ctx context.Context, s *server, u *userEntry, now User) ([]hold, error) {
	holds, err := definitionsOf(ctx, s, u, slices.Collect(maps.Keys(now.Given)))
	if err != nil {
		return nil, err
	}
	for _, h := range u.Holds {
		if h.How == holdsDefaults {
			inside, err := s.contentsOf(ctx, h.Database)
			if err != nil {
				return nil, err
			}
			if !slices.Contains(inside.Defaults, u.Name) {
				continue
			}
		}
		holds = append(holds, h)
	}
	if u.tls != "" && !now.AddedTLS {
		holds = append(holds, hold{How: holdsSettings})
	}
	given := 0
	if now.At.Engine == postgresql {
		given = len(among(now.Joined, u.rolesOn(postgresql)))
		holds = append(holds, membersOf(s.catalog, u.Name)...)
	}
	for database, privileges := range now.Given {
		given += len(among(privileges, engines[now.At.Engine].held(u, database)))
	}
	for _, privileges := range u.Privileges {
		given -= len(privileges)
	}
	if given < 0 || len(lists.Without(u.roles, now.Joined)) > 0 {
		holds = append(holds, hold{How: holdsGrants})
	}
	return holds, nil
}

// Settle disables a user instead of dropping it if the user still has objects, grants or settings after the earlier steps.
// A run never drops a user that the approved plan only disables. For a declared user, Settle calls followRestart.
func (users) Settle(ctx context.Context, w *port.World, v userView, target userTarget, planned *userTarget) (userTarget, error) {
	if len(v.Set) > 0 {
		target, err := followRestart(w, v, target, planned)
		target.Harms = append(target.Harms, harmsOfMissingTLS(v.Glyph, target.To)...)
		return target, err
	}
	drops := !target.Forget && !target.To.Exists
	if !drops || !v.Now.Exists {
		return target, nil
	}
	if !v.LastWave && followsSetAside(w, v.Now.At) {
		target.Postpone = true
		return target, nil
	}
	holds := slices.DeleteFunc(slices.Clone(target.To.holds), func(h hold) bool {
		if h.How == holdsMember {
			return leavesRole(w, v.Now.At.sibling(h.Member), v.Now.At.Name)
		}
		for _, at := range v.Now.At.sibling(h.Database).spellings() {
			if db, ok := DatabaseReconciler.Foreseen(w, at.resource()); ok {
				return !db.Exists || (h.How == holdsDatabase && db.Owner != v.Now.At.Name)
			}
		}
		return false
	})
	isPurgedLater := func(h hold) bool { return h.Database != "" && isPurged(w, v.Now.At.sibling(h.Database)) }
	canWait := !v.LastWave && !w.Applying
	if canWait && slices.ContainsFunc(holds, isPurgedLater) && !mayStopServer(w, v.Now.At.Engine) { // the database is purged later in the run
		target.Postpone = true
		return target, nil
	}
	if planned != nil && planned.To.Exists {
		holds = append(holds, planned.To.holds...)
	}
	if len(holds) == 0 {
		return target, nil
	}
	to := v.Now.closed(holds)
	to.place = target.To.place
	target.To, target.Effect, target.Verb, target.Reason = to, port.EffectWrite, "close", "it "+to.whyClosed()
	target.Warnings, target.NeverHasDiff = shadowWarnings(w, to.At), true
	return target, nil
}

// describeHolds describes the most important reason why a user cannot be dropped.
func describeHolds(holds []hold) string {
	named := func(how string) []string {
		var names []string
		for _, h := range holds {
			if h.How == how {
				names = append(names, host.Quoted(cmp.Or(h.Member, h.Database)))
			}
		}
		return lists.Union(names)
	}
	switch {
	case len(named(holdsDatabase)) > 0:
		return "it owns " + port.NounNames("database", named(holdsDatabase))
	case len(named(holdsObjects)) > 0:
		return "it owns objects in " + phrases.AndList(named(holdsObjects))
	case len(named(holdsGrants)) > 0:
		return "it has grants that golem did not give"
	case len(named(holdsMember)) > 0:
		return "it has " + port.NounNames("member", named(holdsMember))
	}
	return "it has settings that golem did not make"
}
