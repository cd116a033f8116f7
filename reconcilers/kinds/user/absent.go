package user

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
	"golem/state"
)

// wantNoUser plans the removal of a user that is declared absent. Files that golem did not create stay, even the home.
func (u users) wantNoUser(w *port.World, v userView) (userTarget, error) {
	switch {
	case !v.Now.There:
		return userTarget{To: v.Now, Effect: port.EffectRecord, Reason: "there is none"}, nil
	case !v.Found.There && v.Now.uid() == v.Left.uid():
		g := u.removed(v)
		g.Reason = "golem created it"
		return g, nil
	}
	t := newTurn(w, v)
	if v.Found.There && v.Now.uid() == v.Found.uid() {
		if err := t.restore(); err != nil {
			return userTarget{}, err
		}
	}
	found := t.to // saved for an undo, which restores the user as it was before golem changed it
	found.bookkeeping, found.Moved, found.Places = bookkeeping{}, nil, placesBeforeGolem(w, v.Resource, v.Now.Places)
	found.In = slices.Clone(found.In)
	for i, m := range found.In {
		found.In[i] = memberBeforeGolem(w, v.Resource, m)
	}
	to := userState{Places: v.Now.Places, HomeExists: found.HomeExists, Keys: found.Keys, KeysTime: found.KeysTime, Moved: t.to.Moved}
	if v.Now.OwnGroup != "" && othersUseOwnGroup(w, v) {
		to.OwnGroup, to.OwnGroupShadow = v.Now.OwnGroup, v.Now.OwnGroupShadow
	}
	g := userTarget{To: to, Effect: port.EffectDelete, Reason: "uid " + strconv.Itoa(v.Now.uid()), Found: &found}
	if v.Now.HomeExists {
		g.AddNote("the home " + host.Quoted(v.Now.home()) + " stays")
	}
	return g, nil
}

// othersUseOwnGroup reports whether the group named after a user must outlive that user: it has members, a glyph
// declares it, or it is not the user's primary group.
func othersUseOwnGroup(w *port.World, v userView) bool {
	own := v.Now.OwnGroup
	return passwd.Number(own, passwd.GroupGID) != v.Now.gid() || len(passwd.Members(own)) > 0 || w.Declares(GroupSort, v.Resource) != nil
}

// checkRemovable returns an error if a user cannot be removed yet, for one of two reasons:
//   - A process runs as the user. Planning ignores this if the run first executes programs, which may end the process.
//   - The home that golem created holds a managed file, which the run would remove only after the user.
func checkRemovable(w *port.World, v userView) error {
	use := usersIn(uses.RunningAs(w, passwd.ID{Number: v.Now.uid()}))
	if len(use) > 0 && (w.Applying || !w.AfterPrograms) {
		return &InUseError{"user " + v.Resource, use}
	}
	if v.Found.There || v.Now.MadeHome == "" || w.Applying {
		return nil
	}
	files, err := tree(w, v.Now.MadeHome)
	for _, f := range files {
		n, foreseen := w.Planned(f.Path)
		isRemoved := foreseen && n.Type == host.Absent
		if isRemoved || f.Path == v.Now.MadeHome || w.Needed(f.Path) {
			continue
		}
		if w.Owners(f.Path).Any(port.ByGlyph | port.AsMadeParent) {
			return attrError("ensure", "Home is in use",
				"golem created %s, and removes %s in it only later in this run; apply the scroll once without %s, and then with it",
				host.Quoted(v.Now.MadeHome), host.Quoted(f.Path), v.Glyph.Key)
		}
	}
	return err
}

// keepPrimaryGroup keeps the group named after a removed user if it is another user's primary group, as userdel does.
func keepPrimaryGroup(w *port.World, v userView, g *userTarget) error {
	if v.Now.OwnGroup == "" || g.To.OwnGroup != "" {
		return nil
	}
	all, err := passwd.Read(w)
	if err != nil {
		return err
	}
	if use := usesAsPrimary(w, all, passwd.Number(v.Now.OwnGroup, passwd.GroupGID), v.Resource); len(use) > 0 {
		g.To.OwnGroup, g.To.OwnGroupShadow = v.Now.OwnGroup, v.Now.OwnGroupShadow
		g.Reason += "; its group stays as " + firstFew(use)
	}
	return nil
}

// warnOfUses warns about the units, cron jobs and rules that still refer to a user that is declared absent.
// A cron job must not keep the account open, so its file may fail its check.
func warnOfUses(w *port.World, t *port.Turn, m userChange) []port.Warning {
	isRemoved := m.From.There && m.Glyph != nil && port.Absent(m.Glyph.Attrs)
	if w.Applying || !isRemoved {
		return nil
	}
	all := uses.NamingUser(w, m.Resource, m.From.uid())
	for _, use := range all {
		if isSystemCrontab(use.File) {
			t.Breaks = append(t.Breaks, use.File)
		}
	}
	return uses.Warnings("The user "+m.Resource, all)
}

func isSystemCrontab(file string) bool {
	return file == "/etc/crontab" || host.Beneath(file, "/etc/cron.d")
}

// wasRemoved reports whether golem removed the user because a glyph declared it absent.
func wasRemoved(v userView) bool {
	wasDeclaredAbsent := v.Old != nil && port.Absent(v.Old.Attrs)
	return !v.Now.There && v.Found.There && wasDeclaredAbsent
}

// restoredUser returns the state of a user before golem removed it. If another user has the uid now, it returns an
// empty state and that other user's name.
func restoredUser(w *port.World, v userView) (to userState, taken string, err error) {
	all, err := passwd.Read(w)
	if err != nil {
		return to, "", err
	}
	if taken = all.NameOf(passwd.PasswdFile, v.Found.uid()); taken != "" && !isRemovedEarlier(w, taken) {
		return to, taken, nil
	}
	if to, err = withHome(w, v.Found, v.Found.home()); err != nil {
		return to, "", err
	}
	to.bookkeeping, to.Moved, to.Returns = bookkeeping{}, nil, true
	to.KeysBefore = &keysFound{to.home(), to.Keys, to.KeysTime}
	to.Behind = map[string][]string{}
	for file, at := range v.Found.Places {
		for _, other := range removedUsers(w, v.Resource, file) {
			if other.at < at {
				to.Behind[file] = append(to.Behind[file], other.names...)
			}
		}
	}
	if v.Now.OwnGroup != "" {
		to.OwnGroup, to.OwnGroupShadow = v.Now.OwnGroup, v.Now.OwnGroupShadow
	}
	return to, "", nil
}

// isRemovedEarlier reports whether the plan so far removes the user.
func isRemovedEarlier(w *port.World, name string) bool {
	s, planned := UserReconciler.Foreseen(w, name)
	return planned && !s.There
}

// bringUserBack plans to restore a user that golem removed because it was declared absent. If the uid belongs to a user
// that this run removes, the restore is postponed to the end of the run.
func bringUserBack(w *port.World, v userView) (userTarget, error) {
	to, taken, err := restoredUser(w, v)
	if taken != "" {
		goes := w.Record(UserSort, taken) != nil && w.Declares(UserSort, taken) == nil
		return userTarget{
			Forget: true, Reason: fmt.Sprintf("stays removed: its uid, %d, now belongs to %s", v.Found.uid(), taken), Postpone: goes && !v.LastWave && !w.Applying,
		}, nil
	}
	return userTarget{To: to, Effect: port.EffectRestore, Reason: fmt.Sprintf("it was there before golem, and comes back with the uid %d", v.Found.uid())}, err
}

// uidsOfReturning reports uid conflicts: this run restores a user that golem once removed, but a glyph declares the
// same uid for another user.
func uidsOfReturning(w *port.World, glyphs []*scrolls.Glyph, names []string) []port.Mistake {
	declared, asks := map[string]*scrolls.Glyph{}, map[int]*scrolls.Glyph{}
	for _, g := range glyphs {
		declared[userArgumentsOf(g.Attrs).name] = g
		if uid, given := numberAttr(g.Attrs, "uid"); given {
			asks[uid] = g
		}
	}
	var mistakes []port.Mistake
	for _, name := range names {
		found, removed := removedUser(w.Record(UserSort, name))
		own, g := declared[name], asks[found.uid()]
		isRestored := removed && (own == nil || !port.Absent(own.Attrs))
		if !isRestored || g == nil || g == own {
			continue
		}
		if _, unknown := w.Host.UserID(userArgumentsOf(g.Attrs).name); unknown == nil {
			continue // the declared user already has the uid, so the removed user will not be restored
		}
		mistakes = append(mistakes, port.Mistake{Glyph: g, Problem: scrolls.Problem{
			Attr: "uid", Summary: "uid or gid is already in use",
			Detail: fmt.Sprintf("The user %s comes back in this run with the uid %d. Choose another uid, or keep %[1]s declared absent.", name, found.uid()),
		}})
	}
	return mistakes
}

// removedUser returns the state that a user had before golem, and reports whether golem has removed that user.
func removedUser(rec *state.Record) (found userState, removed bool) {
	var left userState
	if rec == nil || json.Unmarshal(rec.Found, &found) != nil || json.Unmarshal(rec.After, &left) != nil {
		return found, false
	}
	return found, found.There && !left.There
}

// A gap is the position that the lines of a removed user had in an account file.
type gap struct {
	at    int
	names []string // the user's name, once for each line
}

// removedUsers returns the former positions, in an account file like /etc/passwd, of the users that golem has removed.
// They are sorted, and omit the named user.
func removedUsers(w *port.World, name, file string) []gap {
	var gaps []gap
	for _, key := range slices.Sorted(maps.Keys(w.Records)) {
		rec := w.Records[key]
		var found, left userState
		if !isOtherUser(rec, name) || json.Unmarshal(rec.Found, &found) != nil || json.Unmarshal(rec.After, &left) != nil {
			continue
		}
		lines := linesIn(found, file) - linesIn(left, file)
		if at, known := found.Places[file]; known && !left.There && lines > 0 {
			gaps = append(gaps, gap{at, slices.Repeat([]string{rec.Resource}, lines)})
		}
	}
	slices.SortFunc(gaps, func(a, b gap) int { return a.at - b.at })
	return gaps
}

// isOtherUser reports whether a journal record, which may be nil, is about a user with a different name.
func isOtherUser(rec *state.Record, name string) bool {
	return rec != nil && rec.Sort == UserSort && rec.Resource != name
}

// linesIn returns the number of lines that a user has in an account file.
func linesIn(s userState, file string) int {
	switch file {
	case passwd.SubuidFile:
		return len(s.SubUID)
	case passwd.SubgidFile:
		return len(s.SubGID)
	}
	lines := map[string]string{
		passwd.PasswdFile: s.Passwd, passwd.ShadowFile: s.Shadow, passwd.GroupFile: s.OwnGroup, passwd.GshadowFile: s.OwnGroupShadow,
	}
	if lines[file] == "" {
		return 0
	}
	return 1
}

// placesBeforeGolem returns the indexes that a user's lines would have if golem had removed no other user.
// This lets an undo restore the order of several users that were removed one after another.
func placesBeforeGolem(w *port.World, name string, places map[string]int) map[string]int {
	all := map[string]int{}
	for file, at := range places {
		for _, gap := range removedUsers(w, name, file) {
			if gap.at <= at {
				at += len(gap.names)
			}
		}
		all[file] = at
	}
	return all
}
