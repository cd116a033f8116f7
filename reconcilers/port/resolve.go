package port

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/state"
)

// MaxLinks is how many links one path may lead through, as in the kernel.
const MaxLinks = 40

// A Place is a resolved path, as returned by Resolve.
type Place struct {
	Real string
	// Via lists the symbolic links that were followed.
	Via []string
	// Owners has the uids that the file may belong to if golem is to change it. It is set only below a directory that
	// other users can write to; nil allows any owner.
	Owners map[int]bool
}

// Resolve resolves the symbolic links in p, including links that the plan will create. It follows a link in the final
// component only if last is set. Components that do not exist are appended unchanged.
//
// To prevent symlink attacks, Resolve follows no link below a directory that another user can write to. It rejects every
// path below a world-writable directory without the sticky bit.
func (w *World) Resolve(p string, last bool) (Place, error) {
	at := Place{Real: "/"}
	todo := host.Elements(host.Relative(p))
	for links := 0; len(todo) > 0; {
		if err := w.Enter(&at); err != nil {
			return Place{}, err
		}
		name := todo[0]
		todo = todo[1:]
		if name == ".." {
			at.Real = path.Dir(at.Real)
			continue
		}
		next := path.Join(at.Real, name)
		n, err := w.Look(next)
		if err != nil {
			return Place{}, err
		}
		if n.Type != host.Link || (len(todo) == 0 && !last) {
			at.Real = next
			continue
		}
		if links++; links > MaxLinks {
			return Place{}, fmt.Errorf("resolve %s: too many links", host.Quoted(p))
		}
		if at.Owners != nil {
			return Place{}, fmt.Errorf("resolve %s: %s is a link in a directory that other users may write to; golem follows none there",
				host.Quoted(p), host.Quoted(next))
		}
		at.Via = append(at.Via, next)
		target := string(n.Target)
		todo = append(linkElements(target), todo...)
		if strings.HasPrefix(target, "/") {
			at.Real = "/"
		}
	}
	return at, nil
}

// Ways caches resolved directories, for callers that resolve many paths. It is valid until a link changes.
type Ways map[string]Place

// Resolve is like World.Resolve, but caches the resolution of p's directory.
func (ways Ways) Resolve(w *World, p string, last bool) (Place, error) {
	dir, name := host.Split(p)
	isSpecialName := name == "" || name == "." || name == ".."
	if dir == "" || isSpecialName {
		return w.Resolve(p, last)
	}
	at, known := ways[dir]
	if !known {
		var err error
		if at, err = w.Resolve(dir, true); err == nil {
			err = w.Enter(&at)
		}
		if err != nil {
			return w.Resolve(p, last) // so that the error names the full path
		}
		ways[dir] = at
	}
	real := p
	if at.Real != dir {
		real = path.Join(at.Real, name)
	}
	n, err := w.Look(real)
	if err == nil && n.Type == host.Link && last {
		return w.Resolve(p, last)
	}
	at.Real = real
	return at, err
}

// linkElements splits the text of a link, which may hold double slashes and dots.
func linkElements(target string) []string {
	var names []string
	for _, name := range strings.Split(target, "/") {
		if name != "" && name != "." {
			names = append(names, name)
		}
	}
	return names
}

// Enter checks that the directory at.Real is safe to descend into. If other users can write to it, golem may change
// only the files of root, of its own user and of the directory's owner. Enter adds those uids to at.Owners.
func (w *World) Enter(at *Place) error {
	n, err := w.Look(at.Real)
	if err != nil {
		return err
	}
	isKernels := w.Host.Booted && at.Real == "/proc" // in a user namespace, nobody owns /proc
	if n.Type != host.Dir || n.Mode == host.Any || isKernels {
		return nil
	}
	const others, group, sticky = 0o002, 0o020, 0o1000
	if n.Mode&others != 0 && n.Mode&sticky == 0 {
		return fmt.Errorf("%s is unsafe: everybody may write to it and rename what is in it (mode %04o)", host.Quoted(at.Real), n.Mode)
	}
	trusted := n.UID == 0 || n.UID == w.Host.UID || n.UID == host.Any
	hasOtherGroup := n.GID != 0 && n.GID != w.Host.GID && n.GID != host.Any
	shared := n.Mode&group != 0 && hasOtherGroup
	if trusted && !shared && n.Mode&others == 0 {
		return nil
	}
	if at.Owners == nil {
		at.Owners = map[int]bool{0: true, w.Host.UID: true}
	}
	at.Owners[n.UID] = true
	return nil
}

// CheckPlace returns an error if golem must not change a resolved path: links lead to a protected directory like /etc,
// the path belongs to golem's journal, or MayTouch rejects its owner.
func (w *World) CheckPlace(at Place) error {
	if len(at.Via) > 0 {
		for _, problem := range host.CheckPath("path", at.Real) {
			return &AttrError{Attr: "path", Err: errors.New("it leads to " + host.Quoted(at.Real) + ": " + problem.Detail)}
		}
	}
	for _, own := range w.Host.OwnFiles {
		if dir, _ := host.Split(own); state.Owns(own, at.Real) || at.Real == dir {
			return errors.New(host.Quoted(at.Real) + " is golem's own journal")
		}
	}
	return w.MayTouch(at)
}

// MayTouch returns an error if the path is in a directory that others can write to, and its owner is not in at.Owners.
func (w *World) MayTouch(at Place) error {
	if at.Owners == nil || w.HasPathRecord(at.Real) {
		return nil // golem may change a path that it manages, whoever owns it now
	}
	n, err := w.Look(at.Real)
	hasAllowedOwner := at.Owners[n.UID] || n.UID == host.Any
	if err != nil || n.Type == host.Absent || hasAllowedOwner {
		return err
	}
	return fmt.Errorf("%s belongs to %s, and lies in a directory that others may write to; golem touches nothing of a third user there",
		host.Quoted(at.Real), w.Host.UserName(n.UID))
}
