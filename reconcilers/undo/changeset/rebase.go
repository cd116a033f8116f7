package changeset

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Rebase is for a program that has run again, and whose set changes from earlier to later. If it has rewritten a text to which
// newer programs had added, its lines now lie on top of theirs. So Rebase takes its earlier lines out of their undo data, as
// part of the planned change t, and clears the path's sequence number in later, for Stamp.
func Rebase(w *port.World, store port.Store, t *port.Turn, earlier, later []Path, others []Other) error {
	if len(earlier) == 0 || len(others) == 0 {
		return nil
	}
	pl, next := newPlanner(w, nil, Rules{Others: others}), Index(later)
	defer pl.dirs.Close()
	for i := range earlier {
		p, at := &earlier[i], string(earlier[i].Path)
		q := next[at]
		isRewritten := q == nil || !q.After.SameContent(p.After)
		isPlainFile := p.After.Type == host.File && !IsTable(at)
		if !isRewritten || !isPlainFile || !pl.canLeaveNewer(p) {
			continue
		}
		pl.set = append(pl.set, *p)
		if q != nil {
			q.Seq = 0
		}
	}
	pl.handOver()
	return pl.Bequeath(w, store, t)
}

// canLeaveNewer reports whether newer programs have changed p's file, and p's lines can be taken out of their versions.
func (pl *planner) canLeaveNewer(p *Path) bool {
	newer := pl.newer(p)
	keepsLines := func(h holder) bool { return pl.beneath(p, h.path.After).SameContent(h.path.After) }
	return len(newer) > 0 && !slices.ContainsFunc(newer, keepsLines)
}
