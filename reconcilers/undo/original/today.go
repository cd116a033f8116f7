package original

import (
	"errors"
	"io/fs"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// A Note identifies the package that shipped a file when golem saved it for an undo. The journal stores it. An empty
// Note states that no package did, which keeps golem from later guessing a package from the file's timestamp.
type Note struct {
	Package string `json:"package"`
	Version string `json:"version"`
	// Sum is the checksum of the shipped file: MD5 for dpkg, and usually SHA-256 for rpm. If the file that golem saved has
	// another sum, somebody had edited it.
	Sum string `json:"md5,omitempty"`
}

func noteOf(o origin) *Note {
	if o.Package == "" {
		return nil
	}
	return &Note{Package: o.Package, Version: o.Version, Sum: o.Sum}
}

// Find identifies the package that ships a path, or returns nil. If the path does not exist, it only checks for a
// deleted conffile.
func Find(w *port.World, path string, found host.Node) (*Note, error) {
	onlyConffiles := found.Type == host.Absent
	if !replace.Keepable(found.Type) || !mayBeShipped(path, onlyConffiles) {
		return nil, nil
	}
	c, err := catalogOf(w)
	if c == nil {
		return nil, err
	}
	shipper, err := c.origin(path, onlyConffiles)
	if err == nil && shipper.Package == "" && looksUnpacked(found) {
		return &Note{}, nil
	}
	return noteOf(shipper), unlessForbidden(err)
}

// A Question is the history of one path, from which Today decides which version an undo restores. If one of its nodes
// has no stored content (Data or Blob), the content is read from the host.
type Question struct {
	Path string
	Was  host.Node // the state before golem first changed the path
	Note *Note     // nil if no package shipped the path, or an older golem made the record
	Left host.Node // the state that golem left; its content is not read
	Now  host.Node // the current state
}

// A Fate describes how later package upgrades and removals affect the original: the file that golem saved for an undo.
type Fate int

const (
	// Same means that the file that golem saved is still the right version to restore.
	Same Fate = iota
	// Replaced means that the installed package has overwritten the path with its own file.
	Replaced
	// Updated means that an upgrade brought a new version of the file, which was set aside (as .dpkg-dist or .rpmnew, say)
	// only because golem had changed the file.
	Updated
	// Gone means that the package has removed its file from the path.
	Gone
	// Outdated means that the saved file is from an older package version. It is restored anyway, because the host has no
	// copy of the current version.
	Outdated
)

// An Answer has the version of a file that an undo should restore, and the reasons for choosing it.
type Answer struct {
	Fate Fate
	// Node is the version to restore, and Note identifies its package. Unless a package change superseded the saved
	// file, they are Question.Was and Question.Note, perhaps with a newer package version.
	Node host.Node
	Note *Note
	// Dist is the file, like PATH.dpkg-dist, that supplies Node if Fate is Updated. The undo removes it. Its Path is ""
	// if there is none.
	Dist replace.PathNode
	// BackUp is true if the file that golem saved will not be restored, and should be kept as a backup instead.
	BackUp bool
	// Package is the name of the package that the answer depends on; "" for none.
	Package string
	// PackageIsGone is true if Fate is Gone because Package was removed.
	PackageIsGone bool
	// Cause describes how the package changed golem's file, for the plan of a repair. It is "" if the package did not
	// cause the drift.
	Cause string
	// Why explains which package change made the saved file obsolete. It is "" if none did.
	Why string
	// Remarks lists warnings about the version to restore, and about copies like .dpkg-old that remain next to the file.
	Remarks []string
}

// Follows reports whether a package's installation, upgrade or removal has made the file that golem saved obsolete.
func (a *Answer) Follows() bool { return a.Fate == Replaced || a.Fate == Updated || a.Fate == Gone }

// An inquiry holds the state of one call of Today.
type inquiry struct {
	Question
	w       *port.World
	catalog catalog
	origin  origin // the package that ships the path today
	// isPristine is true if the path currently holds the package's own file or link instead of golem's.
	isPristine bool
	// wasUnshipped is true if the record states that no package shipped the path.
	wasUnshipped bool
	answer       Answer
}

// Today decides which version of a file an undo should restore, given the packages that are installed now. It is cheap
// for a path that golem created and nobody changed: it reads at most dpkg's status file, or rpm's list of files.
func Today(w *port.World, q Question) (Answer, error) {
	in := &inquiry{Question: q, w: w, answer: Answer{Node: q.Was, Note: q.Note}}
	if q.Note != nil && q.Note.Package == "" {
		in.Note, in.wasUnshipped = nil, true
	}
	if !replace.Keepable(q.Was.Type) || !replace.Keepable(q.Now.Type) {
		return in.answer, nil
	}
	nobodyWrote := q.Now.Type == host.Absent || q.Now.SameContent(q.Left)
	onlyConffiles := q.Note == nil && q.Was.Type == host.Absent && nobodyWrote
	if !mayBeShipped(q.Path, onlyConffiles) {
		return in.answer, nil
	}
	var err error
	if in.catalog, err = catalogOf(w); in.catalog == nil {
		return in.answer, err
	}
	if in.origin, err = in.catalog.origin(q.Path, onlyConffiles); err != nil {
		return in.answer, unlessForbidden(err)
	}
	if in.origin.Package == "" {
		err = in.unshipped()
	} else {
		err = in.shipped()
	}
	return in.answer, err
}

// shipped decides which version an undo restores at a path that an installed package ships.
func (in *inquiry) shipped() error {
	in.answer.Package = in.origin.Package
	var err error
	if in.isPristine, err = in.isPackages(); err != nil {
		return err
	}
	if in.isReplaced() {
		return in.takeNow()
	}
	if in.wasUnpacked() { // record the new version, so that a later edit is not attributed to this upgrade
		in.answer.Note = &Note{Package: in.origin.Package, Version: in.origin.Version, Sum: in.Note.Sum}
	}
	switch {
	case in.isCurrent():
		return nil
	case in.origin.Obsolete && in.Note != nil:
		in.remark(noLongerShips(in.origin.Package, in.origin.Version))
		return nil
	case in.origin.Sum == "", in.origin.Obsolete:
		return nil
	}
	return in.heldBack()
}

// isCurrent reports whether the recorded package, version and checksum are the installed ones.
func (in *inquiry) isCurrent() bool { return in.Note != nil && *in.Note == *noteOf(in.origin) }

// isUpgraded reports whether it is known that another version or package ships the path now.
func (in *inquiry) isUpgraded() bool {
	return in.Note != nil && (in.Note.Package != in.origin.Package || in.Note.Version != in.origin.Version)
}

// cameLater reports whether the package was installed after golem had found nothing at the path.
func (in *inquiry) cameLater() bool { return in.Note == nil && in.Was.Type == host.Absent }

// wasUnpacked reports whether a package upgrade has overwritten the path since golem saved it. An upgrade overwrites
// all of a package's files except its conffiles.
func (in *inquiry) wasUnpacked() bool { return in.isUpgraded() && !in.origin.Conffile }

// isPackages reports whether the path now has the package's own file or link instead of golem's.
func (in *inquiry) isPackages() (bool, error) {
	left := in.Left
	left.Mtime = 0
	modeReset := in.wasUnpacked() && host.MetaDiffers(in.Now, left) != ""
	if in.Now.SameContent(left) && !modeReset {
		return false, nil
	}
	if in.Now.Type == host.Link {
		isShippedLink := in.origin.Sum == "" && !in.origin.Conffile
		isFromDpkg := in.isUpgraded() || in.cameLater() || hasPackageTime(in.Now)
		return isShippedLink && isFromDpkg, nil
	}
	return HasSum(in.w, in.Path, in.Now, in.origin.Sum)
}

// hasPackageTime reports whether a timestamp is a whole second, as those from package archives are. That identifies the
// links that dpkg created, for which it has no checksum.
func hasPackageTime(link host.Node) bool { return link.Mtime%int64(time.Second) == 0 }

// looksUnpacked reports whether n is a file whose timestamp suggests that dpkg unpacked it.
func looksUnpacked(n host.Node) bool { return n.Type == host.File && hasPackageTime(n) }

// isReplaced reports whether the package has overwritten golem's file. Somebody may have edited the result since.
func (in *inquiry) isReplaced() bool {
	isOther := in.Now.Type != host.Absent && !in.Now.SameContent(in.Left)
	return in.isPristine || (isOther && in.wasUnpacked())
}

// takeNow makes the path's current file, which the package installed, the version that an undo restores.
func (in *inquiry) takeNow() error {
	a := &in.answer
	a.Fate, a.Note, a.Cause, a.Why = Replaced, noteOf(in.origin), in.replacedText(), in.ownFileText()
	if in.Was.SameContent(in.Now) && in.isCurrent() {
		return nil // restore the saved file instead, which also has the right timestamp
	}
	a.Node = in.Now
	hasGolemsMetadata := in.Now.Mode == in.Left.Mode && in.Now.UID == in.Left.UID && in.Now.GID == in.Left.GID
	if in.origin.Conffile && hasGolemsMetadata {
		a.Node = in.inherit(in.Now)
	}
	asShipped, err := in.wasAsShipped()
	if err != nil {
		return err
	}
	takenOver := in.Note != nil && in.Note.Package != in.origin.Package
	isSuperseded := in.Was.Type != host.Absent && !in.Was.SameContent(in.Now)
	a.BackUp = isSuperseded && (!asShipped || takenOver)
	if takenOver {
		_, to, err := in.catalog.whereabouts(in.Path, in.Note.Package)
		if to != "" {
			in.remark(divertedText(in.Note.Package, to))
		}
		return err
	}
	_, err = in.nameLeftovers()
	return err
}

// heldBack picks the version to restore when a new package version did not overwrite golem's file, as with a conffile.
// It prefers the package's new file, like PATH.dpkg-dist, unless the saved file had manual edits.
func (in *inquiry) heldBack() error {
	current, err := HasSum(in.w, in.Path, in.Was, in.origin.Sum)
	if err != nil {
		return err
	}
	asShipped, err := in.wasAsShipped()
	if err != nil {
		return err
	}
	newer, err := in.findNewer()
	if err != nil {
		return err
	}
	found := newer.Node.Type == host.File
	a := &in.answer
	hadNoEdits := asShipped || in.cameLater()
	switch {
	case !current && found && hadNoEdits:
		a.Fate, a.Node, a.Note, a.Why = Updated, in.inherit(newer.Node), noteOf(in.origin), in.updatedText()
		if isBeside(newer.Path) {
			a.Dist = newer
		}
	case found && isBeside(newer.Path):
		in.remark(in.newerText(newer.Path))
	case current:
		a.Note = noteOf(in.origin)
	case asShipped, !in.origin.Conffile && in.Was.Type != host.Absent:
		a.Fate = Outdated
		in.remark(in.outdatedText())
	}
	return nil
}

// findNewer looks for the installed package's version of the file beside the file, in ucf's cache or in golem's journal.
func (in *inquiry) findNewer() (replace.PathNode, error) {
	if !in.origin.Conffile {
		n, err := Stored(in.w, in.Path)
		return replace.PathNode{Node: n}, err
	}
	places := in.newVersionsOf(in.Path)
	if in.Now.Type == host.Link { // dpkg and ucf follow the link
		if at, err := in.w.Resolve(in.Path, true); err == nil {
			places = append(places, in.newVersionsOf(at.Real)...)
		}
	}
	if in.isUpgraded() {
		places = append(places, ucfCache+strings.ReplaceAll(in.Path, "/", ":"))
	}
	for _, at := range places {
		n, err := in.observe(at)
		if err != nil {
			return replace.PathNode{}, err
		}
		if same, err := HasSum(in.w, at, n, in.origin.Sum); err != nil || (same && n.Data != nil) {
			return replace.PathNode{Path: at, Node: n}, err
		}
	}
	return replace.PathNode{}, nil
}

// newVersionsOf returns the paths at which the package manager sets aside the new version of an edited file.
func (in *inquiry) newVersionsOf(file string) (places []string) {
	for _, suffix := range in.catalog.habits().newSuffixes {
		places = append(places, file+suffix)
	}
	return places
}

func isBeside(path string) bool { return path != "" && !strings.HasPrefix(path, ucfCache) }

// inherit gives a conffile's new version, like PATH.dpkg-dist, the mode and owner that the path had before golem
// changed it. dpkg and ucf gave it those of golem's version. rpm gives it the package's own.
func (in *inquiry) inherit(n host.Node) host.Node {
	if in.Was.Type == host.File && in.catalog.habits().keepsMetadata {
		n.Mode, n.UID, n.GID = in.Was.Mode, in.Was.UID, in.Was.GID
	}
	return n
}

func (in *inquiry) remark(text string) { in.answer.Remarks = append(in.answer.Remarks, text) }

// observe reads a file like PATH.dpkg-dist. It treats the file as absent if its name is too long or it is unreadable.
func (in *inquiry) observe(at string) (host.Node, error) {
	const nameMax = 255
	if _, name := host.Split(at); len(name) > nameMax {
		return host.Nothing(), nil
	}
	n, err := in.w.Host.Observe(in.w.Dirs, at, host.MaxEditSize)
	if errors.Is(err, fs.ErrPermission) {
		return host.Nothing(), nil // a file that the current user cannot read cannot be restored from
	}
	return n, err
}

// wasAsShipped reports whether the file that golem saved is known to be its package's unedited version.
func (in *inquiry) wasAsShipped() (bool, error) {
	if in.Note == nil {
		return false, nil
	}
	if in.Was.Type == host.Link {
		return in.Note.Sum == "" && hasPackageTime(in.Was), nil
	}
	return HasSum(in.w, in.Path, in.Was, in.Note.Sum)
}
