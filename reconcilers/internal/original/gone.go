package original

import (
	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
)

// unshipped answers for a path that no package ships today.
func (in *inquiry) unshipped() error {
	if in.Note == nil {
		return in.retiredUnnoted()
	}
	state, divertedTo, err := in.catalog.whereabouts(in.Path, in.Note.Package)
	if err != nil {
		return err
	}
	a := &in.answer
	a.Package = in.Note.Package
	if state.Status == dpkg.HalfInstalled {
		in.remark(a.Package + " is only half installed, so golem cannot tell whether it still ships this file")
		return nil
	}
	why, cause := in.goneText(state, divertedTo)
	if in.Now.Type != host.Absent && in.Now.SameContent(in.Left) {
		in.remark(why) // the package left golem's file there, so it may have left the original, too
		return nil
	}
	a.Fate, a.Node, a.Note, a.Why = Gone, in.Now, nil, why
	a.BackUp = in.Was.Type != host.Absent && !in.Was.SameContent(in.Now)
	if in.Now.Type == host.Absent || divertedTo != "" {
		a.Cause = cause
	}
	_, err = in.nameLeftovers()
	return err
}

// retiredUnnoted answers without a Note. Only a file of golem's that dpkg has renamed shows that a package had the path.
func (in *inquiry) retiredUnnoted() error {
	if in.Now.Type != host.Absent || in.Left.Type != host.File {
		return nil
	}
	renamed, err := in.nameLeftovers()
	a := &in.answer
	if !renamed {
		a.Remarks = nil
		return err
	}
	a.Fate, a.Node, a.BackUp = Gone, in.Now, in.Was.Type != host.Absent
	a.Why, a.Cause = "its package no longer ships it", "dropped by its package"
	return nil
}

// nameLeftovers names the files that dpkg and ucf have put beside the path. It reports whether one of them is golem's
// file, renamed.
func (in *inquiry) nameLeftovers() (renamed bool, err error) {
	var names []string
	for _, suffix := range []string{".dpkg-bak", ".dpkg-old", ".dpkg-dist", ".ucf-old", ".ucf-dist"} {
		n, err := in.observe(in.Path + suffix)
		if err != nil {
			return false, err
		}
		if n.Type != host.Absent {
			names = append(names, host.Quoted(in.Path+suffix))
			renamed = renamed || n.SameContent(in.Left)
		}
	}
	switch {
	case len(names) == 1:
		in.remark(names[0] + " stays")
	case len(names) > 1:
		in.remark(port.AndList(names) + " stay")
	}
	return renamed, nil
}
