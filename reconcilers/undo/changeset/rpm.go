package changeset

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
)

// rpm's database is one binary file, so a program's transaction cannot be taken out of it once another has followed. Undoing
// only the files would leave rpm listing packages that the disk lacks. So such a set is undone whole, or not at all (docs/design/dnf.md).

// RPMReason says why a set is not undone, if RPMWorkedSince reports true.
const RPMReason = "rpm's database has changed again since"

// ChangesRPM reports whether a set changes the database of a host that rpm manages.
func ChangesRPM(h *host.Host, set []Path) bool { return rpmFileIn(h, set) != "" }

// rpmFileIn returns the main file of rpm's database if the set changes that database, or else "".
func rpmFileIn(h *host.Host, set []Path) string {
	for i := range set {
		p := &set[i]
		if rpm.IsDatabase(h, string(p.Path)) && !p.Before.SameContent(p.After) {
			return strings.TrimSuffix(string(p.Path), rpm.LogSuffix)
		}
	}
	return ""
}

// RPMWorkedSince reports whether a set changes rpm's database, and something else has changed that database afterwards.
// It assumes that the undos planned earlier in this run have been applied.
func RPMWorkedSince(w *port.World, set []Path) (bool, error) {
	file := rpmFileIn(w.Host, set)
	if file == "" {
		return false, nil
	}
	pl := newPlanner(w, set, Rules{})
	defer pl.dirs.Close()
	return pl.isDatabaseNewer(file)
}

// RPMWorkedBetween reports whether something else changed rpm's database between two sets that both change it.
func RPMWorkedBetween(h *host.Host, earlier, later []Path) bool {
	was := Index(earlier)
	return slices.ContainsFunc(later, func(p Path) bool {
		at := string(p.Path)
		return was[at] != nil && rpm.IsDatabase(h, at) && !was[at].After.SameContent(p.Before)
	})
}

// isDatabaseNewer reports whether an SQLite file or its log is neither as the set found it, nor as the set left it.
func (pl *planner) isDatabaseNewer(file string) (bool, error) {
	for _, at := range []string{file, file + rpm.LogSuffix} {
		now, err := pl.observe(at)
		if err != nil {
			return false, err
		}
		isNow := func(n host.Node) bool { return n.SameContent(now) || (n.Size == 0 && now.Size == 0) }
		switch p := pl.own[at]; {
		case p != nil && !isNow(p.Before) && !isNow(p.After):
			return true, nil
		case p == nil && at != file && now.Size > 0:
			return true, nil
		}
	}
	return false, nil
}

// leaveNewerHistory makes the undo skip both files of dnf's history, if dnf has written one of them since. A restored log
// beside a newer main file would damage the history.
func (pl *planner) leaveNewerHistory() error {
	if pl.own[rpm.HistoryFile] == nil && pl.own[rpm.HistoryFile+rpm.LogSuffix] == nil {
		return nil
	}
	isNewer, err := pl.isDatabaseNewer(rpm.HistoryFile)
	if isNewer {
		pl.rules.Leave(func(p *Path) bool { return strings.HasPrefix(string(p.Path), rpm.HistoryFile) })
	}
	return err
}
