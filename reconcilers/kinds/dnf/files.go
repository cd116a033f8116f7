package dnf

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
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
	// digests has the shipped content of the name's installed files.
	digests map[string]bool
	units   []unit
}

// surveyAll surveys each change that moves files, or restores some.
func surveyAll(ctx context.Context, w *port.World, tx *transaction) (all []*survey, err error) {
	var names []string
	for _, c := range tx.Changes {
		if c.movesFiles() || c.restores != nil {
			all = append(all, &survey{change: c, w: w, isUndo: tx.isUndo, files: map[string]file{}, digests: map[string]bool{}})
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
	for _, s := range all {
		own := slices.DeleteFunc(slices.Clone(contents), func(c rpm.Content) bool { return c.Package.Name != s.Name })
		if err := errors.Join(s.observe(own), s.observeUnits(ctx, own)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *survey) isLeaving(c rpm.Content) bool {
	return s.leaving().has(libdnf.Package{Name: c.Package.Name, Version: c.Package.EVR(), Arch: c.Package.Arch})
}

// observe fills s.files from the name's installed contents, the arriving paths, and the state to restore.
func (s *survey) observe(contents []rpm.Content) error {
	var errs []error
	for _, c := range contents {
		s.digests[c.Digest] = c.Digest != ""
	}
	for _, c := range contents {
		switch {
		case c.IsGhost && len(s.To) == 0 && !host.Beneath(c.Path, "/run"):
			errs = append(errs, s.addWithSiblings(c.Path, file{}))
		case c.IsGhost:
		case c.IsConfig:
			errs = append(errs, s.addWithSiblings(c.Path, file{role: config, isReplaced: !c.IsNoReplace}))
		case s.isLeaving(c) && c.Digest != "":
			errs = append(errs, s.addIfDamaged(c))
		}
	}
	isGhost := func(path string) bool {
		return slices.ContainsFunc(contents, func(c rpm.Content) bool { return c.IsGhost && c.Path == path })
	}
	for _, path := range s.paths {
		if isGhost(path) {
			continue // a program writes it, and an upgrade leaves it alone
		}
		f := file{}
		if host.Beneath(path, "/etc") { // the repository's metadata does not say which files are %config
			f.role = config
		}
		errs = append(errs, s.addWithSiblings(path, f))
	}
	if s.restores != nil {
		for _, f := range s.restores.Files {
			errs = append(errs, s.add(f.Path, file{role: roleBySuffix(f.Path), isGhost: isGhost(f.Path)}))
		}
	}
	return errors.Join(errs...)
}

func roleBySuffix(path string) role {
	if slices.ContainsFunc([]string{savedSuffix, newSuffix, origSuffix}, func(suffix string) bool { return strings.HasSuffix(path, suffix) }) {
		return beside
	}
	return other
}

// addWithSiblings adds a path. For a configuration file, it also adds the names that rpm may write, and the directories above.
func (s *survey) addWithSiblings(path string, f file) error {
	errs := []error{s.add(path, f)}
	if f.role != config {
		return errs[0]
	}
	for _, suffix := range []string{savedSuffix, newSuffix, origSuffix} {
		errs = append(errs, s.add(path+suffix, file{role: beside}))
	}
	for _, dir := range host.Ancestors(path) {
		if !host.Protected[dir] {
			errs = append(errs, s.add(dir, file{}))
		}
	}
	return errors.Join(errs...)
}

// addIfDamaged adds a file that is missing or edited. Like rpm --verify's quick form, it trusts an unchanged size and time.
func (s *survey) addIfDamaged(c rpm.Content) error {
	real, err := s.realPath(c.Path)
	if real == "" {
		return err
	}
	n, err := s.w.Look(real)
	if err != nil {
		return s.unlessForbidden(err)
	}
	if n.Type == host.File && n.Size == c.Size && n.Mtime/int64(time.Second) == c.Mtime {
		return nil
	}
	if err := s.add(real, file{isDamaged: true}); err != nil {
		return err
	}
	if s.files[real].Node.Hash == c.Digest {
		delete(s.files, real)
	}
	return nil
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
	if f.isShipped = s.digests[f.Node.Hash]; f.Node.Type != host.Special {
		s.files[f.Path] = f
	}
	return nil
}

func (s *survey) sorted() (all []file) {
	for _, path := range slices.Sorted(maps.Keys(s.files)) {
		all = append(all, s.files[path])
	}
	return all
}

// saved returns a path's state to restore.
func (s *survey) saved(path string) (host.Node, bool) {
	if s.restores != nil {
		for _, f := range s.restores.Files {
			if f.Path == path {
				return f.Node, true
			}
		}
	}
	return host.Node{}, false
}

// staysInPlace reports whether golem keeps a file as it is now: because a glyph manages it, or because somebody has
// edited the configuration of a package that only gets its earlier version back.
func (s *survey) staysInPlace(f file) bool {
	if f.Node.Type != host.File && f.Node.Type != host.Link {
		return false
	}
	isNewerEdit := f.role == config && f.isEdited() && len(s.To) > 0
	restoresOriginal := s.restores != nil && !s.isUndo
	return f.isManaged || (isNewerEdit && restoresOriginal)
}

// displaced returns the files whose content would be nowhere on the host after the change.
func (s *survey) displaced() []file {
	return slices.DeleteFunc(s.sorted(), func(f file) bool {
		saved, isSaved := s.saved(f.Path)
		original, _ := s.saved(withoutSuffix(f.Path))
		switch {
		case !f.isEdited() || s.staysInPlace(f) || f.Node.SameContent(saved):
			return true
		case f.role == beside && s.restores != nil:
			return !isSaved || f.Node.SameContent(original)
		case f.role == beside: // rpm overwrites an older copy
			return !s.files[withoutSuffix(f.Path)].isEdited()
		}
		return f.role == config && s.restores == nil
	})
}

func withoutSuffix(path string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(path, savedSuffix), newSuffix), origSuffix)
}

func (s *survey) backupReason() string {
	return "edited or generated, and the change of the package " + s.Name + " replaces or deletes it"
}

// movedAside returns the edited files that rpm may replace in a change of version.
func (s *survey) movedAside() []file {
	return slices.DeleteFunc(s.sorted(), func(f file) bool {
		changesVersion := len(s.To) > 0 && s.restores == nil
		isEditedByHand := f.isEdited() && !f.isManaged
		return !changesVersion || !f.isReplaced || !isEditedByHand
	})
}

// store saves the files in the journal, and returns them for a snapshot.
func (s *survey) store(store port.Store) ([]replace.PathNode, error) {
	var all []replace.PathNode
	for _, f := range s.sorted() {
		all = append(all, f.PathNode)
	}
	return all, s.w.StoreFiles(store, all)
}

// backUp saves the displaced files to the backups.
func (s *survey) backUp(keep replace.Keeper) error {
	for _, f := range s.displaced() {
		if err := keep(f.Path, f.Node, s.backupReason(), func() (*os.File, error) { return s.w.Host.OpenAt(f.Path) }); err != nil {
			return err
		}
	}
	return nil
}

// targets returns the state for each path that golem corrects after the transaction.
func (s *survey) targets() (map[string]host.Node, error) {
	to := map[string]host.Node{}
	if s.restores != nil {
		for _, f := range s.restores.Files {
			// rpm itself deletes the files of a package that goes, unless another package ships them, too.
			// It also deletes a %ghost file, unless the version that stays lists it.
			now, isSeen := s.files[f.Path]
			isLeftToRPM := f.Node.Type == host.Absent && (len(s.To) == 0 || now.isGhost) && roleBySuffix(f.Path) != beside
			if isSeen && !now.isManaged && !isLeftToRPM {
				to[f.Path] = f.Node
			}
		}
	}
	for _, f := range s.sorted() {
		if !s.staysInPlace(f) {
			continue
		}
		now, err := s.w.Host.Observe(s.w.Dirs, f.Path, host.MaxEditSize)
		if err != nil {
			return nil, err
		}
		if to[f.Path] = f.Node; now.SameContent(f.Node) {
			continue
		}
		for _, copied := range []string{f.Path + savedSuffix, f.Path + origSuffix} {
			if _, isRestored := to[copied]; !isRestored && s.files[copied].Node.Type == host.Absent {
				to[copied] = host.Nothing()
			}
		}
		if f.isManaged && now.Type == host.File { // as for %config(noreplace), so that the glyph's original follows the package
			to[f.Path+newSuffix] = now
		}
	}
	return to, nil
}

// correct writes the targets. It reports whether it changed the content of a file that a service may have read.
func (s *survey) correct(ctx context.Context, keep replace.Keeper) (changesConfig bool, _ error) {
	to, err := s.targets()
	if err != nil {
		return false, err
	}
	var files []replace.PathNode
	var emptied []string
	for _, path := range slices.Sorted(maps.Keys(to)) {
		now, err := s.w.Host.Observe(s.w.Dirs, path, 0)
		if err != nil {
			return false, err
		}
		if host.Differs(now, to[path]) == "" {
			continue
		}
		files = append(files, replace.PathNode{Path: path, Node: to[path]})
		changesConfig = changesConfig || (roleBySuffix(path) != beside && now.Type != host.Dir && !now.SameContent(to[path]))
		if to[path].Type == host.Absent {
			emptied = append(emptied, host.Ancestors(path)...)
		}
	}
	// backUp has saved the surveyed paths' content from before the transaction, and the packages have brought all other content.
	isSurveyed := func(path string, _ host.Node) bool { return s.files[path].Path != "" }
	if err := s.w.PutFiles(ctx, keep, files, isSurveyed); err != nil {
		return false, err
	}
	return changesConfig, s.removeEmptied(emptied)
}

// removeEmptied removes the package's directories that rpm had to leave for a copy of a configuration file.
func (s *survey) removeEmptied(dirs []string) error {
	slices.Sort(dirs)
	for _, dir := range slices.Backward(slices.Compact(dirs)) {
		if saved, _ := s.saved(dir); saved.Type == host.Absent && len(s.To) == 0 {
			if err := host.Remove(s.w.Dirs, dir); err != nil {
				return err
			}
		}
	}
	return nil
}
