package dnf

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	shipped "golem/reconcilers/undo/original"
)

// The names under which rpm leaves the other version of a configuration file.
const (
	savedSuffix = ".rpmsave"
	newSuffix   = ".rpmnew"
	origSuffix  = ".rpmorig"
)

// A role says how rpm treats a path in a transaction.
type role int

const (
	other  role = iota // rpm overwrites or deletes it
	config             // rpm keeps edited content, in place or beside it
	beside             // a configuration file's path with one of the suffixes
)

// A file is the state of a path before a transaction.
type file struct {
	replace.PathNode
	role role
	// isShipped is true if the content is that of an installed package.
	isShipped bool
	// isReplaced is true for %config without noreplace.
	isReplaced bool
	// isDamaged is true for a file other than %config and %ghost that is not as its package shipped it.
	isDamaged bool
	isManaged bool
	// isGhost is true for a path to restore that the installed package lists as %ghost.
	isGhost bool
}

func (f file) isEdited() bool { return f.Node.Type == host.File && !f.isShipped }

func isManaged(w *port.World, path string) bool {
	return w.Owners(path).Any(port.ByGlyph | port.ByArchiveFile)
}

// A survey has the paths of one change that its package files cannot bring back, as they are before the transaction.
type survey struct {
	*change
	w      *port.World
	isUndo bool
	files  map[string]file
	*shipment
	units []unit
	// ownUnits is for snapshot.OwnUnits.
	ownUnits []unit
	// taken lists the paths that are not yet the package's, and at which the host has a file or its directory.
	taken []string
	// dirs is for snapshot.Dirs.
	dirs []replace.PathNode
}

// A shipment describes the installed files of all packages in a transaction.
type shipment struct {
	// digests has the files' checksums by their last elements, since a package may list a path through a link.
	digests map[string][]string
	// surveyor names the package whose survey has a leaving path.
	surveyor map[string]string
}

// surveyAll surveys each change that moves files, or restores some.
func surveyAll(ctx context.Context, w *port.World, tx *transaction) (all []*survey, err error) {
	var names []string
	installed := &shipment{map[string][]string{}, map[string]string{}}
	for _, c := range tx.Changes {
		if c.movesFiles() || c.restores != nil {
			all = append(all, &survey{change: c, w: w, isUndo: tx.isUndo, files: map[string]file{}, shipment: installed})
			if len(c.From.Packages) > 0 {
				names = append(names, c.Name)
			}
		}
	}
	var contents []rpm.Content
	if len(names) > 0 {
		if contents, err = rpm.Contents(ctx, w.Host, names...); err != nil {
			return nil, err
		}
	}
	own := installed.divide(contents, all)
	for _, s := range all {
		if err := errors.Join(s.observe(own[s.Name]), s.observeUnits(ctx, own[s.Name]), s.observeOwnUnits(ctx)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// divide fills the shipment, and returns the contents for each survey. A configuration file that moves back to a restored
// package goes to that package's survey, so that an edit stays in place.
func (sh *shipment) divide(contents []rpm.Content, all []*survey) map[string][]rpm.Content {
	own, byName := map[string][]rpm.Content{}, map[string]*survey{}
	for _, s := range all {
		byName[s.Name] = s
	}
	for _, c := range contents {
		s := byName[c.Package.Name]
		if s.isLeaving(c) {
			takesBack := func(other *survey) bool { return other.restores != nil && other.brings(c.Path) }
			if c.IsConfig && !s.brings(c.Path) && slices.ContainsFunc(all, takesBack) {
				s = all[slices.IndexFunc(all, takesBack)]
			}
			sh.surveyor[c.Path] = s.Name
		}
		own[s.Name] = append(own[s.Name], c)
		sh.digests[path.Base(c.Path)] = append(sh.digests[path.Base(c.Path)], c.Digest)
	}
	return own
}

func (s *survey) brings(file string) bool {
	return slices.ContainsFunc(s.contents, func(f libdnf.File) bool { return f.Path == file })
}

func (s *survey) isLeaving(c rpm.Content) bool {
	return s.leaving().has(libdnf.Package{Name: c.Package.Name, Version: c.Package.EVR(), Arch: c.Package.Arch})
}

// observe fills s.files from the installed contents, the arriving paths, and the state to restore.
func (s *survey) observe(installed []rpm.Content) error {
	var errs []error
	isGhost := map[string]bool{}
	for _, c := range installed {
		switch isGhost[c.Path] = c.IsGhost; {
		case c.IsGhost && len(s.To) == 0 && !host.Beneath(c.Path, "/run"):
			errs = append(errs, s.add(c.Path, file{}))
		case c.IsGhost:
		case c.IsConfig:
			errs = append(errs, s.add(c.Path, file{role: config, isReplaced: !c.IsNoReplace}), s.addSiblings(c.Path))
		case s.isLeaving(c):
			errs = append(errs, s.addIfDamaged(c))
		}
	}
	for _, f := range s.contents {
		if !isGhost[f.Path] && !host.Beneath(f.Path, "/run") { // a program writes those, and an upgrade leaves them alone
			errs = append(errs, s.addArriving(f))
		}
	}
	if s.restores != nil {
		for _, f := range s.restores.Files {
			errs = append(errs, s.add(f.Path, file{role: roleBySuffix(f.Path), isGhost: isGhost[f.Path]}))
		}
	}
	return errors.Join(errs...)
}

// addArriving adds a path of an arriving package if it is configuration, or if the host has a file of its own there.
func (s *survey) addArriving(f libdnf.File) error {
	surveyor := s.surveyor[f.Path]
	if surveyor != "" && surveyor != s.Name {
		if f.IsConfig {
			return s.addSiblings(f.Path)
		}
		return nil
	}
	real, n, err := s.look(f.Path)
	if real == "" {
		return err
	}
	if n.Type == host.Dir && len(s.From.Packages) == 0 {
		s.dirs = append(s.dirs, replace.PathNode{Path: real, Node: host.Node{Type: host.Dir, Mode: n.Mode, UID: n.UID, GID: n.GID}})
	}
	isOwnLink := n.Type == host.Link && len(s.digests[path.Base(real)]) == 0
	isInTheWay := surveyor == "" && (n.Type == host.File || isOwnLink)
	switch {
	case f.IsConfig:
		err = errors.Join(s.add(real, file{role: config}), s.addSiblings(real))
	case isInTheWay || host.Beneath(real, "/etc"):
		err = errors.Join(s.add(real, file{}), s.addParents(real))
	}
	if isInTheWay && !s.files[real].isShipped {
		s.taken = append(append(s.taken, real), host.Ancestors(real)...)
	}
	return err
}

func roleBySuffix(path string) role {
	if slices.ContainsFunc([]string{savedSuffix, newSuffix, origSuffix}, func(suffix string) bool { return strings.HasSuffix(path, suffix) }) {
		return beside
	}
	return other
}

// addSiblings adds the names that rpm may write beside a configuration file, and the directories above.
func (s *survey) addSiblings(path string) error {
	errs := []error{s.addParents(path)}
	for _, suffix := range []string{savedSuffix, newSuffix, origSuffix} {
		errs = append(errs, s.add(path+suffix, file{role: beside}))
	}
	return errors.Join(errs...)
}

func (s *survey) addParents(path string) error {
	var errs []error
	for _, dir := range host.Ancestors(path) {
		if !host.Protected[dir] {
			errs = append(errs, s.add(dir, file{}))
		}
	}
	return errors.Join(errs...)
}

// addIfDamaged adds a file that is missing or edited, or that stands in the place of a link. Like rpm --verify's quick form,
// it trusts an unchanged size and time.
func (s *survey) addIfDamaged(c rpm.Content) error {
	real, n, err := s.look(c.Path)
	isLink := c.Digest == "" && n.Type != host.File
	isUntouched := n.Type == host.File && n.Size == c.Size && n.Mtime/int64(time.Second) == c.Mtime
	if real == "" || isLink || isUntouched {
		return err
	}
	if err := s.add(real, file{isDamaged: true}); err != nil {
		return err
	}
	isIntact, err := shipped.HasSum(s.w, real, s.files[real].Node, c.Digest)
	if isIntact {
		delete(s.files, real)
	}
	return err
}

// look returns a real path with its type, size and time. The path is "" where realPath's is.
func (s *survey) look(path string) (string, host.Node, error) {
	real, err := s.realPath(path)
	if real == "" {
		return "", host.Node{}, err
	}
	n, err := s.w.Look(real)
	if err != nil {
		return "", n, s.unlessForbidden(err)
	}
	return real, n, nil
}

// realPath returns "" for a path behind a link that golem does not follow, or that the user of a plan cannot see.
func (s *survey) realPath(path string) (string, error) {
	at, err := s.w.Resolve(path, false)
	if errors.As(err, new(*links.RefusedError)) {
		return "", nil
	}
	if err != nil {
		return "", s.unlessForbidden(err)
	}
	return at.Real, nil
}

func (s *survey) unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) && !s.w.Applying && s.w.Host.UID != 0 {
		return nil
	}
	return err
}

// add observes a path, unless the survey has it already. A plan sees the earlier changes of its run.
func (s *survey) add(path string, f file) (err error) {
	if f.Path, err = s.realPath(path); f.Path == "" {
		return err
	}
	if _, isKnown := s.files[f.Path]; isKnown {
		return nil
	}
	var isPlanned bool
	if f.Node, isPlanned = s.w.Planned(f.Path); !isPlanned {
		keep := int64(host.InlineSize)
		if f.isManaged = isManaged(s.w, f.Path); f.role == config || f.isManaged {
			keep = host.MaxEditSize // such a file may have to be written again
		}
		if f.Node, err = s.w.Host.Observe(s.w.Dirs, f.Path, keep); err != nil {
			return s.unlessForbidden(err)
		}
	}
	// An undo restores the state before its step, whatever the later steps have recorded.
	f.isManaged = !s.isUndo && (f.isManaged || (isPlanned && s.w.Needed(f.Path)))
	if f.isShipped, err = s.isShipped(f.PathNode); err == nil && f.Node.Type != host.Special {
		s.files[f.Path] = f
	}
	return s.unlessForbidden(err)
}

// isShipped reports whether a file, or a copy that rpm has left beside it, has the content of an installed package.
func (s *survey) isShipped(f replace.PathNode) (bool, error) {
	name := path.Base(f.Path)
	for _, digest := range slices.Concat(s.digests[name], s.digests[withoutSuffix(name)]) {
		if has, err := shipped.HasSum(s.w, f.Path, f.Node, digest); has || err != nil {
			return has, err
		}
	}
	return false, nil
}
