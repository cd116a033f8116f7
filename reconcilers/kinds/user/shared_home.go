package user

import (
	"path"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// sharersOf lists the other users that need a user's home at this point of the run.
func sharersOf(w *port.World, s userState) ([]string, error) {
	all, err := usersWithHomeOf(w, s)
	return slices.DeleteFunc(all, func(user string) bool { return slices.Contains(s.EarlierSharers, user) }), err
}

// usersWithHomeOf lists the other users that have the same home as a user. It compares the paths only as strings,
// because a stat on a network file system may hang.
func usersWithHomeOf(w *port.World, s userState) (names []string, err error) {
	lines, err := passwd.Read(w)
	if err != nil {
		return nil, err
	}
	homes := map[string]string{}
	for _, line := range lines[passwd.PasswdFile] {
		homes[passwd.Field(line, 0)] = passwd.Field(line, passwd.PasswdHome)
	}
	for _, t := range w.Earlier {
		if t.Sort != UserSort {
			continue
		}
		if planned, ok := UserReconciler.Foreseen(w, t.Resource); ok && !planned.mayStay {
			homes[t.Resource] = planned.home()
		}
	}
	delete(homes, passwd.Field(s.Passwd, 0))
	for user, home := range homes {
		if path.Clean(home) == s.home() {
			names = append(names, user)
		}
	}
	slices.Sort(names)
	return names, nil
}

// replaceRemovedHome corrects the plan of a new user whose home exists now, but is removed earlier in the run, for
// example with another user.
func replaceRemovedHome(w *port.World, v userView, g *userTarget) {
	if w.Applying || g.To.FoundKeys == nil || g.To.Returns {
		return
	}
	at, err := w.Resolve(g.To.home(), true)
	if err != nil || isDir(w, at.Real) {
		return
	}
	g.To.FoundKeys, g.To.KeysBefore = nil, nil
	g.To.HasBareHome = accountArgumentsOf(v.Glyph.Attrs).system
	if g.To.HasBareHome && isLeftToOthers(w, g.To.home(), at.Real) {
		g.To.HomeExists, g.Reason = false, g.To.reasonWithHome(homeNotMade)
		return
	}
	g.To.MadeHome, g.Reason = at.Real, g.To.reasonWithHome(homeMade)
}
