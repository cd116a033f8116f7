package changeset

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/original"
)

// Before a program changes a packaged file, golem saves a copy for the undo. The code below handles copies that are
// out of date because the package was later upgraded or purged.

// RecordOrigin stores in p which package shipped the file that a program has just changed, so that an undo can detect
// a later upgrade of that package.
func RecordOrigin(w *port.World, p *Path) (err error) {
	if p.Note == nil && p.mayFollow() && p.Before.Type != host.Absent {
		p.Note, err = original.Find(w, string(p.Path), p.Before)
	}
	return err
}

// mayFollow reports whether a package upgrade could make the saved version, p.Before, out of date. That applies to
// files and links that the program changed directly, not through dpkg.
func (p *Path) mayFollow() bool {
	at := string(p.Path)
	isDir := p.Before.Type == host.Dir || p.After.Type == host.Dir
	isTools := IsTable(at) || pathclass.IsPassing(at)
	return p.Package == "" && !isDir && !isTools
}

// Today returns the version of the path that an undo should restore, given the package upgrades and removals since p
// was recorded. now is the path's current state.
func (p *Path) Today(w *port.World, now host.Node) (original.Answer, error) {
	was := p.Before.Whole()
	if p.Packed {
		was.Data, _ = readSmall(w.Host, w.Blobs, string(p.Path), was) // a file that is too large to read is not configuration
	}
	return original.Today(w, original.Question{Path: string(p.Path), Was: was, Note: p.Note, Left: p.After, Now: now})
}

// followPackages plans the undo of files whose saved version is outdated, because their package has since been
// installed, upgraded or removed.
func (pl *planner) followPackages() error {
	status := pl.own[dpkg.StatusFile]
	restoresDpkg := status != nil && pl.now[dpkg.StatusFile].SameContent(status.After)
	if pl.rules.Mode != Remove || restoresDpkg || ChangesRPM(pl.h, pl.set) {
		return nil
	}
	for i := range pl.set {
		p, at := &pl.set[i], string(pl.set[i].Path)
		now := pl.now[at]
		isUntouched := now.SameContent(p.After)
		hasNoOriginal := p.Made() && (isUntouched || now.Type == host.Absent)
		isOthers := len(pl.newer(p)) > 0 || pl.w.HasPathRecord(at)
		if !p.mayFollow() || hasNoOriginal || isOthers {
			continue
		}
		a, err := p.Today(pl.w, now)
		if err != nil {
			return err
		}
		for _, remark := range a.Remarks {
			pl.remarks = append(pl.remarks, host.Quoted(at)+": "+remark)
		}
		if a.Follows() && (a.Fate != original.Updated || isUntouched) {
			pl.follow(p, a)
		}
	}
	return nil
}

// follow adjusts the undo of a file whose package has changed since golem saved the file. For example, the undo
// installs the upgrade's .dpkg-dist file instead of the saved version.
func (pl *planner) follow(p *Path, a original.Answer) {
	at := string(p.Path)
	pl.followed[at] = true
	if a.BackUp {
		pl.lose(p, pl.now[at])
	}
	if a.Fate != original.Updated {
		return
	}
	pl.change(at, a.Node)
	if a.Dist.Path != "" {
		pl.now[a.Dist.Path] = a.Dist.Node
		pl.change(a.Dist.Path, host.Nothing())
	}
	pl.Updated = append(pl.Updated, at)
}

// PackageNotes returns the plan's explanation of the files that do not get their saved version back, because their
// package has changed or a tool regenerates them. It returns "" if there are none.
func (r *Return) PackageNotes() string {
	notes := slices.Clone(r.remarks)
	if len(r.Updated) > 0 {
		notes = append(notes, "the installed version of "+port.SomeNames(slices.Clone(r.Updated))+" comes back, not the older original")
	}
	return port.JoinReasons(append(notes, r.staleRemarks()...)...)
}
