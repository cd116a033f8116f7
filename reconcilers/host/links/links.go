// Package links has the one rule for the symbolic links that golem follows in a path (docs/design/files.md). Files, archives, checkouts,
// backups, restores and checkpoints resolve their paths here.
//
//   - golem follows no link that another user can have made.
//   - It follows no link out of a container's writable mount, unless a scroll declares the link, or an earlier record or
//     snapshot followed it to the same target.
//
// links.go has the rule, containers.go finds the mounts, and journal.go the declared and the followed links.
// The table of package linktest crosses each maker of a link with each feature.
package links

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// Max is how many links one path may lead through, as in the kernel.
const Max = 40

// A Link is a symbolic link on the way to a path. Its Path has no links.
type Link struct{ Path, Target string }

// A Followed is a path as a scroll declared it, and the real path that golem found for it.
type Followed struct{ Declared, Real string }

// A Looker returns a path's type, owner, mode and link target. The path's directory has no links.
type Looker interface {
	Look(file string) (host.Node, error)
}

// Containers has the facts that decide on a link in a container's mount. A Rule asks only once it has met a link.
type Containers interface {
	// WritableMounts returns the result of the function WritableMounts.
	WritableMounts() []string
	// Declares reports whether a scroll declares the link, with its present target.
	Declares(Link) bool
	// Followed returns the paths that earlier runs have resolved.
	Followed() []Followed
}

// A Rule resolves the paths of one host.
type Rule struct {
	Host  *host.Host
	Paths Looker
	// Containers is nil for a path that only another program follows, or that golem only compares.
	Containers Containers
	// EntersUsersDirs is for a caller that works in other users' directories by design, like a backup. It follows root's own
	// links there. Otherwise golem follows no link below such a directory, and enters none that everybody may rename in.
	EntersUsersDirs bool
}

// A Way is a resolved path.
type Way struct {
	Real  string
	Links []Link // that were followed, in order
	// Owners has the uids that the file may belong to if golem is to change it. It is set only below a directory that
	// other users can write to; nil allows any owner.
	Owners map[int]bool
}

// A RefusedError names a link that golem does not follow.
type RefusedError struct {
	why  string // names the link, and who can have made it
	real string // the path that the whole path leads to
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s. If the link is yours, declare %s instead", e.why, host.Quoted(e.real))
}

// Resolve resolves the links in a path. It follows a link in the final component only if last is set. Components that do
// not exist are appended unchanged.
func (r Rule) Resolve(file string, last bool) (Way, error) {
	w := walk{Rule: r, Way: Way{Real: "/"}, file: file}
	err := w.descend(host.Relative(file), last)
	if w.refusal != "" {
		if err != nil {
			w.Real = "its target"
		}
		return Way{}, &RefusedError{w.refusal, w.Real}
	}
	if err != nil {
		return Way{}, err
	}
	return w.Way, nil
}

// Trace is Resolve as the kernel does it, whoever has made the links. Use the result only to compare paths.
func (r Rule) Trace(file string, last bool) (Way, error) {
	w := walk{Rule: r, Way: Way{Real: "/"}, file: file, followsAll: true}
	err := w.descend(host.Relative(file), last)
	return w.Way, err
}

// A walk is one resolution. After a refusal it goes on, to learn where the path leads.
type walk struct {
	Rule
	Way
	file       string
	followsAll bool
	refusal    string
}

func (w *walk) isChecked() bool { return !w.followsAll && w.refusal == "" }

// descend resolves a relative path from w.Real.
func (w *walk) descend(rest string, last bool) error {
	for rest != "" {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		if name == "" || name == "." {
			continue
		}
		if w.isChecked() && !w.EntersUsersDirs {
			if err := w.Enter(&w.Way); err != nil {
				return err
			}
		}
		next := path.Join(w.Real, name)
		if name == ".." {
			w.Real = next
			continue
		}
		n, err := w.Paths.Look(next)
		if err != nil {
			return err
		}
		if n.Type != host.Link || (rest == "" && !last) {
			w.Real = next
		} else if err := w.follow(Link{next, string(n.Target)}, n.UID); err != nil {
			return err
		}
	}
	return nil
}

// follow moves w.Real from a link's directory to its target.
func (w *walk) follow(link Link, owner int) error {
	if len(w.Links) == Max {
		return fmt.Errorf("resolve %s: too many links", host.Quoted(w.file))
	}
	w.Links = append(w.Links, link)
	if w.isChecked() {
		w.refusal = w.whyUsers(link, owner)
	}
	if path.IsAbs(link.Target) {
		w.Real = "/"
	}
	if err := w.descend(link.Target, true); err != nil {
		return err
	}
	if w.isChecked() {
		w.refusal = w.whyContainers(link)
	}
	return nil
}

// whyUsers returns the refusal of a link that another user can have made, or "".
func (w *walk) whyUsers(link Link, owner int) string {
	isInUsersDir := w.Owners != nil
	switch {
	case w.EntersUsersDirs && !w.isTrusted(owner):
		return fmt.Sprintf("the link %s is not root's, so golem does not follow it: it belongs to %s", host.Quoted(link.Path), w.Host.UserName(owner))
	case isInUsersDir:
		return fmt.Sprintf("resolve %s: %s is a link in a directory that other users may write to; golem follows none there",
			host.Quoted(w.file), host.Quoted(link.Path))
	}
	return ""
}

// whyContainers returns the refusal of a link that has led out of a container's mount to w.Real, or "".
func (w *walk) whyContainers(link Link) string {
	mount := w.MountAround(link.Path)
	staysInside := mount == "" || w.Real == mount || host.Beneath(w.Real, mount)
	if staysInside || w.Containers.Declares(link) || w.wasFollowed(link) {
		return ""
	}
	return fmt.Sprintf("a container may have made the link %s, so golem does not follow it out of the mount %s", host.Quoted(link.Path), host.Quoted(mount))
}

// wasFollowed reports whether a path that golem has resolved before leads through a link, and still ends where it did.
func (r Rule) wasFollowed(link Link) bool {
	return slices.ContainsFunc(r.Containers.Followed(), func(f Followed) bool {
		return f.Declared != f.Real && (r.leadsThrough(f, link, false) || r.leadsThrough(f, link, true))
	})
}

func (r Rule) leadsThrough(f Followed, link Link, last bool) bool {
	way, err := r.Trace(f.Declared, last)
	return err == nil && way.Real == f.Real && slices.Contains(way.Links, link)
}

// MountAround returns the innermost writable mount of a container that has a path, or "".
func (r Rule) MountAround(file string) (mount string) {
	if r.Containers == nil || isSystems(path.Dir(file)) {
		return ""
	}
	for _, dir := range append(volumesAround(file), r.Containers.WritableMounts()...) {
		if host.Beneath(file, dir) && len(dir) > len(mount) {
			mount = dir
		}
	}
	return mount
}

func (r Rule) isTrusted(uid int) bool { return uid == 0 || uid == r.Host.UID || uid == host.Any }

// Enter checks that the directory way.Real is safe to descend into. If other users can write to it, golem may change
// only the files of root, of its own user and of the directory's owner. Enter adds those uids to way.Owners.
func (r Rule) Enter(way *Way) error {
	n, err := r.Paths.Look(way.Real)
	if err != nil {
		return err
	}
	isKernels := r.Host.Booted && way.Real == "/proc" // in a user namespace, nobody owns /proc
	if n.Type != host.Dir || n.Mode == host.Any || isKernels {
		return nil
	}
	const sticky = 0o1000
	if n.Mode&othersWrite != 0 && n.Mode&sticky == 0 {
		return fmt.Errorf("%s is unsafe: everybody may write to it and rename what is in it (mode %04o)", host.Quoted(way.Real), n.Mode)
	}
	if !r.IsOpenToUsers(n) {
		return nil
	}
	if way.Owners == nil {
		way.Owners = map[int]bool{0: true, r.Host.UID: true}
	}
	way.Owners[n.UID] = true
	return nil
}

const othersWrite, groupWrites = 0o002, 0o020

// IsOpenToUsers reports whether a user other than root and golem's own can write to a directory.
func (r Rule) IsOpenToUsers(dir host.Node) bool {
	hasOtherGroup := dir.GID != 0 && dir.GID != r.Host.GID && dir.GID != host.Any
	isShared := dir.Mode&groupWrites != 0 && hasOtherGroup
	return !r.isTrusted(dir.UID) || isShared || dir.Mode&othersWrite != 0
}
