package user

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// isLeftToOthers reports whether golem leaves the missing home of a new system user uncreated. home is the written path,
// and realPath the path without links. A command may skip its work if the directory exists, and systemd creates the ones in /run.
func isLeftToOthers(w *port.World, home, realPath string) bool {
	isPlaceholder := slices.Contains([]string{"/nonexistent", "/var/empty"}, home) || host.Beneath(realPath, "/run")
	namesHome := func(g *scrolls.Glyph) bool {
		return strings.Contains(fmt.Sprint(g.Attrs["run"], g.Attrs["creates"], g.Attrs["unless"], g.Attrs["onlyif"]), home)
	}
	return isPlaceholder || w.Needed(realPath) || slices.ContainsFunc(w.Glyphs, namesHome)
}

// getsHome reports whether golem creates the missing home of a new user. was is nil unless a rollback recreates a removed user.
func (t *turn) getsHome(was *removal[userState], home, realPath string) bool {
	switch {
	case !t.args().system:
		return true
	case t.v.Left.There: // somebody has deleted the user
		return t.v.Left.MadeHome == realPath
	case was != nil:
		return was.before.MadeHome == realPath
	case t.v.Planned != nil: // an apply does not know the other glyphs
		planned, ok := t.v.Planned.Work.(*single.Work[userState])
		return ok && planned.Target.To.MadeHome == realPath
	}
	return !isLeftToOthers(t.w, home, realPath)
}
