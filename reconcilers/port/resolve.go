package port

import (
	"errors"
	"fmt"
	"maps"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/state"
)

// MaxLinks is how many links one path may lead through, as in the kernel.
const MaxLinks = links.Max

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
// To prevent symlink attacks, Resolve follows no link below a directory that another user can write to, and none that a
// container may have made to leave its mount. It rejects every path below a world-writable directory without the sticky bit.
func (w *World) Resolve(p string, last bool) (Place, error) {
	way, err := w.linkRule().Resolve(p, last)
	at := Place{Real: way.Real, Owners: way.Owners}
	for _, link := range way.Links {
		at.Via = append(at.Via, link.Path)
	}
	return at, err
}

func (w *World) linkRule() links.Rule {
	return links.Rule{Host: w.Host, Paths: w, Containers: containersOf{w}}
}

// containersOf implements links.Containers.
type containersOf struct{ w *World }

func (c containersOf) WritableMounts() []string {
	return Remember(c.w, "containers' writable mounts", func() []string {
		return links.WritableMounts(c.w.Host, c.w, maps.Values(c.w.Records))
	})
}

func (c containersOf) Followed() []links.Followed {
	return links.FollowedIn(maps.Values(c.w.Records))
}

func (c containersOf) Declares(link links.Link) bool {
	return link.IsRecorded(maps.Values(c.w.Records)) || c.w.linkRule().IsDeclared(link, c.w.Glyphs)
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

// Enter checks that the directory at.Real is safe to descend into. If other users can write to it, golem may change
// only the files of root, of its own user and of the directory's owner. Enter adds those uids to at.Owners.
func (w *World) Enter(at *Place) error {
	way := links.Way{Real: at.Real, Owners: at.Owners}
	err := w.linkRule().Enter(&way)
	at.Owners = way.Owners
	return err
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
