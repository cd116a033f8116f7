package user

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
)

// Undeclare plans the undo of a user that was removed from the scroll.
func (u users) Undeclare(ctx context.Context, w *port.World, v userView) (userTarget, error) {
	switch {
	case wasRemoved(v):
		return bringUserBack(w, v)
	case v.Now.Renamed != "":
		return undeclareRenamed(w, v), nil
	case !v.Now.There:
		g := userTarget{Forget: true, Reason: "already gone"}
		if home := v.Left.MadeHome; home != "" && isDir(w, home) {
			g.Reason += "; its home, which golem created, " + host.Quoted(home) + ", stays"
		}
		return g, nil
	case v.Found.There && v.Now.uid() != v.Found.uid(), !v.Found.There && v.Now.uid() != v.Left.uid():
		return userTarget{Forget: true, Reason: fmt.Sprintf("the name now belongs to another user (uid %d); left as it is", v.Now.uid())}, nil
	case !v.Found.There:
		return u.removed(v), nil
	}
	t := newTurn(w, v)
	if err := t.restore(); err != nil {
		return userTarget{}, err
	}
	g := userTarget{To: t.to, Effect: port.EffectRestore}
	origin, err := packageOrigin(w, "user "+host.Quoted(v.Resource))
	switch said := strings.Join(t.said, ", "); {
	case said == "":
		g.Reason = cmp.Or(origin, leftAsFound)
	case origin == "":
		g.Reason = "the user was there before golem and stays: " + said
	default:
		g.Reason = said + "; " + origin
	}
	if err == nil {
		err = warnOfLeaver(ctx, w, v, &g)
	}
	return g, err
}

const leftAsFound = "it was there before golem; left as it is"

// packageOrigin returns the plan's text for an account that one of golem's packages created, or "" for other accounts.
func packageOrigin(w *port.World, account string) (string, error) {
	maker, err := port.PackageThatMade(w, account)
	if maker == "" {
		return "", err
	}
	return "the package " + maker + " created it, and it goes if that package is purged", nil
}

// restore plans to undo golem's changes to a user that existed before golem.
func (t *turn) restore() error {
	for _, attr := range slices.Clone(t.v.Left.Set) {
		t.revert(attr)
	}
	t.leaveGroups(t.v.Left.Joined)
	t.rejoin(t.v.Left.Left)
	if err := t.followHome(); err != nil {
		return err
	}
	t.removeKeys(t.to.AddedKeys)
	t.to.bookkeeping = bookkeeping{}
	return nil
}

// removed plans the deletion of a user that golem created.
func (users) removed(v userView) userTarget {
	to := v.Found
	to.bookkeeping, to.Places = bookkeeping{}, v.Now.Places
	to.OwnGroup, to.OwnGroupShadow = v.Now.OwnGroup, v.Now.OwnGroupShadow
	createdGroup := v.Found.OwnGroup == "" && v.Left.OwnGroup != ""
	if createdGroup && passwd.Number(v.Now.OwnGroup, passwd.GroupGID) == passwd.Number(v.Left.OwnGroup, passwd.GroupGID) {
		to.OwnGroup = ""
	}
	if to.OwnGroup == "" {
		to.OwnGroupShadow = v.Found.OwnGroupShadow
	}
	t := newTurn(nil, v)
	t.removeKeys(v.Left.AddedKeys)
	to.Keys, to.KeysTime = t.to.Keys, t.to.KeysTime
	return userTarget{To: to, Effect: port.EffectDelete}
}

// Settle revises the plan for a new or removed user once the run's earlier changes are known. They may create the user's
// home, or remove its last files and processes.
func (users) Settle(ctx context.Context, w *port.World, v userView, g userTarget, planned *userTarget) (userTarget, error) {
	if len(v.Set) > 0 && v.Now.There && !g.To.There { // declared absent
		if closed, err := closedBefore(w, v); err != nil {
			return g, err
		} else if closed != nil {
			v = closed.withRecord(v)
		}
		if err := keepPrimaryGroup(w, v, &g); err != nil {
			return g, err
		}
		if err := checkRemovable(w, v); err != nil || v.Found.There || v.Now.MadeHome == "" {
			return g, err
		}
		return planAbsentHome(w, v, g, planned)
	}
	if len(v.Set) > 0 && !v.Now.There {
		replaceRemovedHome(w, v, &g)
	}
	createsHome := g.To.HomeExists && !v.Now.HomeExists && g.To.MadeHome != ""
	if len(v.Set) > 0 && createsHome {
		err := planHome(w, v, &g)
		return g, err
	}
	if len(v.Set) > 0 || g.Effect != port.EffectDelete || g.Forget {
		return g, nil
	}
	return settleRemoval(w, v, g, planned)
}

// settleRemoval decides whether a user that golem created is removed or only disabled. The user stays if it is in use, or
// if its home holds files that golem did not create: the next new user would get the uid, and so own those files.
func settleRemoval(w *port.World, v userView, g userTarget, planned *userTarget) (userTarget, error) {
	jobs, err := jobFiles(w, v)
	if err != nil {
		return g, err
	}
	closed, err := closeUser(w, v, jobs)
	if err != nil {
		return g, err
	}
	if planned != nil && planned.To.Closed != nil {
		closed.Reason = planned.Reason
		return closed, nil
	}
	use, home, err := usesOf(w, v, g.To, jobs)
	switch {
	case err != nil:
		return g, err
	case len(use) > 0 && planned != nil && !planned.Unsure:
		return g, &InUseError{"user " + v.Resource, use}
	case len(use) > 0 && (!mayBeFreed(w, v.LastWave) || keepsFiles(w, home)):
		closed.Reason = fmt.Sprintf("golem created it, but it is in use and stays%s: %s; %s", withHomeText(home), firstFew(use), closed.Reason)
		closed.Postpone = !v.LastWave && !w.Applying
		return closed, nil
	}
	g.Reason, g.To.Revoked = "golem created it", jobs
	g, err = planHomeRemoval(w, g, home)
	g.Reason += ownGroupText(w, v, g.To) + revokedText(jobs)
	if len(use) > 0 {
		g.Unsure, g.To.mayStay = true, true
		g.Reason += fmt.Sprintf("; it stays if it is still in use then: %s; in that case golem closes it, and leaves its home: %s", firstFew(use), closed.Reason)
	}
	return g, err
}

// keepsFiles reports whether a home in /home or /srv has files that golem did not create and that will survive this run.
// It is false if the run first executes arbitrary programs, like a command glyph's undo script, which may delete them.
// Package scripts do not count, because they leave personal files alone.
func keepsFiles(w *port.World, home homeContents) bool {
	isPersonal := host.Beneath(home.dir.Path, "/home") || host.Beneath(home.dir.Path, "/srv")
	mayDelete := func(t *port.Turn) bool {
		return t.RunsPrograms && !slices.Contains([]string{port.PackageSort, port.UnitSort, port.UserSort, port.GroupSort}, t.Sort)
	}
	return len(home.foreign) > 0 && isPersonal && !slices.ContainsFunc(w.Earlier, mayDelete)
}

// usesOf lists the files, processes and so on that still need a user or the group named after it. It also returns the
// contents of the home. The argument gone is the user's state after its removal. The crontab and linger files (jobs)
// do not count, because they are removed with the user.
func usesOf(w *port.World, v userView, gone userState, jobs []replace.PathNode) (use []string, home homeContents, err error) {
	made := v.Now.MadeHome
	going := uses.Going{Has: func(at string) bool { return made != "" && (at == made || host.Beneath(at, made)) }}
	all := uses.OfAccount(w, v.Resource, passwd.ID{Number: v.Now.uid()}, going)
	if v.Now.OwnGroup != "" && gone.OwnGroup == "" {
		lines, err := passwd.Read(w)
		if err != nil {
			return nil, home, err
		}
		gid := passwd.Number(v.Now.OwnGroup, passwd.GroupGID)
		use = usesAsPrimary(w, lines, gid, v.Resource)
		all = append(all, uses.OfAccount(w, v.Resource, passwd.ID{Group: true, Number: gid}, going)...)
	}
	use = append(use, exceptOwnKeys(w, usersIn(all), v.Now, gone)...)
	use = slices.DeleteFunc(use, func(what string) bool { return slices.Contains(quotedPaths(jobs), what) })
	if v.Now.MadeHome != "" {
		home, err = contentsOf(w, v.Now, w.Needed)
	}
	return append(use, home.foreign...), home, err
}

// withHomeText returns the plan's text about the home that a disabled user keeps, or "" if golem created none.
func withHomeText(home homeContents) string {
	if !home.exists {
		return ""
	}
	return ", with its home " + host.Quoted(home.dir.Path)
}

// ownGroupText returns the plan's text if a removed user's group stays because it has other members, and otherwise "".
// The last argument is the user's state after the removal.
func ownGroupText(w *port.World, v userView, gone userState) string {
	members := slices.DeleteFunc(passwd.Members(v.Now.OwnGroup), func(user string) bool { return user == v.Resource || leavesGroup(w, user, v.Resource) })
	if len(members) == 0 || gone.OwnGroup != "" {
		return ""
	}
	return "; its group stays for " + firstFew(members)
}
