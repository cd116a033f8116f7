package changeset

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
)

// This file handles files that both a package and a command changed. Packages and commands number their changes
// separately, so only timestamps can order them. Undoing a command respects later packages' changes to the same files,
// and undoing a package respects those of later commands.

// A Lister returns the recorded file changes of all resources of one type, like all commands. It must fill in Since.
type Lister func(w *port.World) ([]Other, error)

// NewerOfOtherKinds returns the file changes of resources that are newer than the given time and not of the given
// type: for a command, those of later packages. The callback selects the paths. Directories and files like /etc/passwd
// are omitted, because their changes can be undone in any order.
func NewerOfOtherKinds(w *port.World, sort string, since int64, shares func(at string) bool) ([]Other, error) {
	var all []Other
	for _, other := range port.Types() {
		list, hasSets := other.ChangeSets.(Lister)
		if !hasSets || other.Name == sort || since == 0 {
			continue
		}
		sets, err := list(w)
		if err != nil {
			return nil, err
		}
		for _, o := range sets {
			o.Paths = slices.DeleteFunc(slices.Clone(o.Paths), func(p Path) bool {
				at := string(p.Path)
				wasFileOrLink := p.Before.Type == host.File || p.Before.Type == host.Link
				isShared := wasFileOrLink && shares(at)
				return !isShared || IsTable(at) || pathclass.IsPassing(at)
			})
			o.Newer = true
			if o.Since > since && len(o.Paths) > 0 {
				all = append(all, o)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Other) int { return int(a.Since - b.Since) })
	return all, nil
}

// voidGoneFiles cancels later edits of files that were removed with the program, like a command's edit of a purged
// package's configuration. Otherwise undoing that edit would recreate the file.
func (pl *planner) voidGoneFiles() error {
	for _, o := range pl.rules.Others {
		for _, q := range o.Paths {
			if p := pl.own[string(q.Path)]; !o.Newer || (p != nil && !p.Made()) {
				continue
			}
			now, err := pl.observe(string(q.Path))
			if err != nil {
				return err
			}
			if now.Type == host.Absent {
				void := Path{Path: q.Path, Before: now, After: now, Temp: q.Temp, Seq: q.Seq}
				pl.Handed[o.Owner] = overlay(pl.Handed[o.Owner], []Path{void})
			}
		}
	}
	return nil
}

// SetHandedToOtherKinds makes the rest of the plan use the corrected undo data (r.Handed) of newer resources of
// another type. For example, after a package is removed, undoing a later command must not bring back the package's
// file.
func (r *Return) SetHandedToOtherKinds(w *port.World) {
	f := forecastOf(w)
	for _, o := range r.rules.Others {
		if o.Newer {
			f.handed[o.Owner] = overlay(f.handed[o.Owner], r.Handed[o.Owner])
		}
	}
}
