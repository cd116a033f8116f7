package original

import (
	"io"
	"maps"
	"regexp"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/system/dpkg"
)

// unshipped decides which version an undo restores at a path that no installed package ships.
func (in *inquiry) unshipped() error {
	if in.Note == nil {
		if err := in.guessPackage(); err != nil {
			return err
		}
	}
	if in.Note == nil {
		return in.detectDroppedFile()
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
		in.remark(why) // golem's version survived the package change, so the saved file might have, too: restore it
		return nil
	}
	a.Fate, a.Node, a.Note, a.Why = Gone, in.Now, nil, why
	a.PackageIsGone = !state.HasFiles()
	a.BackUp = in.Was.Type != host.Absent && !in.Was.SameContent(in.Now)
	if in.Now.Type == host.Absent || divertedTo != "" {
		a.Cause = cause
	}
	_, err = in.nameLeftovers()
	return err
}

// guessPackage infers which removed package shipped the saved file, for old journal records that name none. The file's
// mtime must be a whole second, as in package archives. dpkg's log must show the package's removal, and the file's
// path or content must contain the package's name.
func (in *inquiry) guessPackage() error {
	packages, isDpkg := in.catalog.(*dpkgCatalog)
	mayHaveBeenShipped := !in.wasUnshipped && looksUnpacked(in.Was)
	if !isDpkg || !mayHaveBeenShipped || in.Now.Type != host.Absent {
		return nil
	}
	removed, err := dpkg.LoggedRemovals(in.w.Host)
	if err != nil {
		in.remark("golem cannot tell whether its package is gone: " + err.Error())
	}
	maps.DeleteFunc(removed, func(name, _ string) bool { return packages.state(name).HasFiles() })
	if len(removed) == 0 {
		return nil
	}
	text, err := in.startOfOriginal()
	for _, name := range slices.Sorted(maps.Keys(removed)) {
		if hasName(in.Path, name) || hasName(text, name) {
			in.Note = &Note{Package: name, Version: removed[name]}
			break
		}
	}
	return err
}

// startOfOriginal returns the first 64 KiB of the file as it was before golem changed it.
func (in *inquiry) startOfOriginal() (string, error) {
	if in.Was.Data == nil && in.Was.Blob == "" {
		return "", nil // golem changed only its mode, and has no copy
	}
	src, err := replace.Open(in.Was, in.w.Blobs)
	if err != nil {
		return "", host.Wrap(err, "read the original of", in.Path)
	}
	defer src.Close()
	text, err := io.ReadAll(io.LimitReader(src, 64<<10))
	return string(text), host.Wrap(err, "read the original of", in.Path)
}

// hasName reports whether a text has a package's name in a path, like /usr/bin/NAME or conf.d/99NAME.conf.
func hasName(text, name string) bool {
	return regexp.MustCompile(`/[0-9]*[-_]?` + regexp.QuoteMeta(name) + `($|[^\w-])`).MatchString(text)
}

// detectDroppedFile checks whether a managed file is missing because a package stopped shipping it, when the journal
// names no package. The evidence is that dpkg renamed golem's version, for example to .dpkg-bak.
func (in *inquiry) detectDroppedFile() error {
	if in.Now.Type != host.Absent || in.Left.Type != host.File {
		return nil
	}
	a := &in.answer
	earlier := a.Remarks
	renamed, err := in.nameLeftovers()
	if !renamed {
		a.Remarks = earlier
		return err
	}
	a.Fate, a.Node, a.BackUp = Gone, in.Now, in.Was.Type != host.Absent
	a.Why, a.Cause = "its package no longer ships it", "dropped by its package"
	return nil
}

// nameLeftovers adds a remark about the copies that were left next to the path, like .dpkg-old or .rpmsave. It reports
// whether one of them is golem's version.
func (in *inquiry) nameLeftovers() (renamed bool, err error) {
	var names []string
	for _, suffix := range in.catalog.habits().copySuffixes {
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
		in.remark(phrases.AndList(names) + " stay")
	}
	return renamed, nil
}
