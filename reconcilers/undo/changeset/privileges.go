package changeset

import "golem/reconcilers/undo/original"

// limitPrivileges keeps the undo from giving a setuid or setgid bit or capabilities to content that somebody has changed.
func (pl *planner) limitPrivileges() error {
	for i := range pl.set {
		at := string(pl.set[i].Path)
		to, changes := pl.to[at]
		if !changes || pl.followed[at] { // a followed path gets its package's own file
			continue
		}
		to, isLimited, err := original.LimitPrivileges(pl.w, at, to, pl.set[i].Before, pl.now[at])
		if err != nil {
			return err
		}
		if isLimited {
			pl.change(at, to)
			pl.stay(at, "the content", "somebody changed it since, and so no setuid or setgid bit and no capabilities return")
		}
	}
	return nil
}
