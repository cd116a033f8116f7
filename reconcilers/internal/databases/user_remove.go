package databases

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Undeclare works out what is left of a user whose glyph goes. Settle decides whether one that golem created has to stay.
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
		if to.Old != nil {
			to.credentials = *to.Old
		}
		if slices.Equal(to.Methods, v.Found.Methods) {
			to.Row = v.Found.Row
		}
		to.place, to.Login, to.userNotes = t.To.place, to.Login && !to.Opened, userNotes{}
		t.To, t.Effect, t.Reason = to, port.EffectRestore, describeUserChange(v.Now, to)
		err = checkUserChange(ctx, w, s, v.Now, &t.To)
		return t, err
	}
	if err := checkUserChange(ctx, w, s, v.Now, &t.To); err != nil {
		return t, err
	}
	given := 0
	for database, privileges := range v.Now.Given {
		given += len(among(privileges, v.Now.Grants[database]))
	}
	t.To.holds, err = holdsOf(ctx, s, s.user(p.At), given)
	t.Postpone = !v.LastWave && slices.ContainsFunc(t.To.holds, func(h hold) bool {
		g := declared(w, databaseKind, p.At.sibling(h.Database))
		return h.How == holdsDatabase && g != nil && port.Str(g.Attrs, "owner") != p.At.Name // it may get another owner in this run
	})
	return t, err
}

// holdsOf returns why a user cannot be dropped. given counts the privileges that golem revokes first.
func holdsOf(ctx context.Context, s *server, u *userEntry, given int) ([]hold, error) {
	var holds []hold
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
	for _, privileges := range u.Privileges {
		given -= len(privileges)
	}
	if given < 0 {
		holds = append(holds, hold{How: holdsGrants})
	}
	return holds, nil
}

// Settle closes a user instead of dropping it if the steps before this one leave it something. A run never drops a user
// that its approved plan only closes.
func (users) Settle(w *port.World, v userView, target userTarget, planned *userTarget) (userTarget, error) {
	if len(v.Set) > 0 || target.Forget || target.To.Exists || !v.Now.Exists {
		return target, nil
	}
	holds := slices.DeleteFunc(slices.Clone(target.To.holds), func(h hold) bool {
		for _, at := range v.Now.At.sibling(h.Database).spellings() {
			if db, ok := DatabaseReconciler.Foreseen(w, at.resource()); ok {
				return !db.Exists || h.How == holdsDatabase && db.Owner != v.Now.At.Name
			}
		}
		return false
	})
	switch {
	case len(holds) > 0:
		target.Reason = "it stays, and cannot log in, because " + describeHolds(holds)
	case planned != nil && planned.To.Exists:
		target.Reason = planned.Reason
	default:
		return target, nil
	}
	to := v.Now
	to.revokeGiven()
	to.place, to.Login, to.Closed, to.Row, to.userNotes = target.To.place, false, true, "", userNotes{}
	target.To, target.Effect, target.Verb = to, port.EffectWrite, "close"
	return target, nil
}

// describeHolds tells the weightiest reason why a user stays.
func describeHolds(holds []hold) string {
	databases := func(how string) []string {
		var names []string
		for _, h := range holds {
			if h.How == how {
				names = append(names, host.Quoted(h.Database))
			}
		}
		return union(names)
	}
	switch {
	case len(databases(holdsDatabase)) > 0:
		return "it owns " + port.NounNames("database", databases(holdsDatabase))
	case len(databases(holdsObjects)) > 0:
		return "it owns objects in " + port.AndList(databases(holdsObjects))
	case len(databases(holdsGrants)) > 0:
		return "it has grants that golem did not give"
	}
	return "it has settings that golem did not make"
}
