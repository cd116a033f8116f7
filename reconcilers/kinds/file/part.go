package file

import (
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/scrolls"
	"golem/state"
)

// A "part" is a file glyph that manages only the mode, owner or group. It can be combined with edits, and ignores
// changes to the content.

// A partInverse is the undo data of a glyph that sets only a file's mode, owner or group: their previous values.
type partInverse struct {
	Mode *int `json:"mode,omitempty"`
	UID  *int `json:"uid,omitempty"`
	GID  *int `json:"gid,omitempty"`
	// SetID is the previous state of a file that had a setuid or setgid bit, without its content. Older golems wrote none.
	SetID *host.Node `json:"set_id,omitempty"`
	// Initial describes the content that golem wrote for a file with overwrite = false. It is nil if golem wrote none.
	Initial *initialContent `json:"initial,omitempty"`
}

// readPart decodes the undo data of a glyph that sets only a file's mode, owner or group.
func readPart(path string, layer *state.Layer) (inv partInverse, err error) {
	if len(layer.Inverse) == 0 {
		return inv, nil
	}
	if err := json.Unmarshal(layer.Inverse, &inv); err != nil {
		return inv, fmt.Errorf("read what %s changed of %s: %w", layer.Key, host.Quoted(path), err)
	}
	return inv, nil
}

// off returns n with its original mode, owner and group.
func (inv partInverse) off(n host.Node) host.Node {
	if inv.Mode != nil {
		n = withMode(n, *inv.Mode)
	}
	if inv.UID != nil {
		n.UID = *inv.UID
	}
	if inv.GID != nil {
		n.GID = *inv.GID
	}
	return n
}

// withMode returns n with the given mode, and with its ACL updated to match.
func withMode(n host.Node, mode int) host.Node {
	n.Mode = mode
	if n.Xattrs != nil {
		n.Xattrs = host.WithMode(n.Xattrs, mode)
	}
	return n
}

// putPart applies the mode, owner and group that b.part declares to b.want.final, and records their previous values.
func (b *builder) putPart() error {
	if b.part == nil {
		return nil
	}
	g, was := b.part.Glyph, b.want.final
	if was.Type != host.File {
		if b.hasInitial() && (was.Type == host.Absent || b.acceptsLink(was)) {
			b.part.Inverse = host.Encode(partInverse{Initial: b.want.initial})
			return nil
		}
		if !b.wants(b.part) {
			return nil // the glyph is undone later in this run, or belongs to another scroll
		}
		return b.noFile(g)
	}
	previous, err := recursive.Original(b.w, b.Resource, was)
	if err != nil {
		return err
	}
	const setID = 0o6000 // setuid and setgid; the undo of a recursive directory glyph restores these itself, with the owner
	previous.Mode = previous.Mode&^setID | was.Mode&setID
	next, inv := was, partInverse{Initial: b.want.initial}
	if original.HasSetID(was) {
		inv.SetID = &host.Node{Type: host.File, Mode: was.Mode, UID: was.UID, GID: was.GID, Hash: b.want.withoutEdits.Hash}
	}
	if mode, ok := place.ModeOf(g.Attrs); ok {
		next, inv.Mode = withMode(next, mode), &previous.Mode
	}
	if err := place.SetOwner(b.w, &next, g); err != nil {
		return err
	}
	args := argumentsOf(g.Attrs)
	if args.hasOwner {
		inv.UID = &previous.UID
	}
	if args.hasGroup {
		inv.GID = &previous.GID
	}
	b.want.final = b.w.Host.EvenOut(b.Resource, next, b.seen.current)
	if err := b.limitPrivileges(g, was); err != nil {
		return err
	}
	b.part.Inverse = host.Encode(inv)
	b.part.Changed = b.part.Changed || b.want.initial != nil || host.MetaDiffers(inv.off(was), b.want.final) != ""
	return nil
}

// acceptsLink reports whether n is a symlink and the glyph sets no mode, owner or group. Such a link counts as the
// existing file.
func (s *stack) acceptsLink(n host.Node) bool {
	return n.Type == host.Link && !argumentsOf(s.part.Glyph.Attrs).setsMetadata()
}

// wants reports whether an applied glyph belongs to this scroll and remains declared after the run.
func (r *request) wants(layer *state.Layer) bool {
	return slices.Contains(r.Set, layer.Glyph) || (layer.Lineage == r.Lineage && r.w.InForce(layer.Key) != nil)
}

// noFile returns the error for setting the mode or owner of a path that is not a file. In a plan, a missing file only
// sets b.want.awaitsFile, because an earlier step may create it.
func (b *builder) noFile(g *scrolls.Glyph) error {
	p := host.Quoted(b.Resource)
	switch {
	case b.want.final.Type == host.Link:
		return fmt.Errorf("%s is a link; with follow = true golem changes the file that it leads to", p)
	case b.want.final.Type != host.Absent:
		return fmt.Errorf("%s is a %s, not a file", p, b.want.final.Type)
	case b.w.Applying || b.recorded.base != nil:
		return errNoFile(p, g)
	}
	b.want.awaitsFile = true
	return nil
}

func errNoFile(p string, g *scrolls.Glyph) error {
	return &port.AttrError{
		Glyph: g, Attr: "path", Summary: "Glyph cannot be applied here",
		Err: fmt.Errorf("there is no file %s whose mode or owner could be set; to create it, declare its content", p),
	}
}

// awaitFile handles a missing file whose mode or owner is declared. It says in the plan that an earlier package or command
// may create the file, and fails if there is none.
func awaitFile(w *port.World, t *port.Turn) error {
	if !t.Awaits || t.Step == nil {
		return nil
	}
	who := port.PackagesThatMayBring(w, t.Resource, false)
	if who == "" && !w.AfterPrograms {
		after, err := readLayers(t.Resource, t.Step.After)
		if err != nil {
			return err
		}
		return errNoFile(host.Quoted(t.Resource), after.part.Glyph)
	}
	once := ", once a command has put the file there"
	if who != "" {
		once = ", once a package has put the file there"
	}
	for i := range t.Changes {
		c := &t.Changes[i]
		if who != "" {
			addGuess(c, who+mayBring)
		}
		c.Reason += once
		if len(c.Notes) > 0 {
			c.Notes[len(c.Notes)-1] += once
		} else {
			c.Cause += once
		}
	}
	return nil
}

// A partSight is the observed state of a file, without its content.
type partSight host.Node

// Same implements port.Sight. It compares two observations of a file, ignoring the content.
func (s partSight) Same(other any) bool {
	if was, ok := other.(partSight); ok {
		return host.SameNode(host.Node(s), host.Node(was))
	}
	was, ok := host.NodeIn(other)
	return !ok || host.SameNode(host.Node(s), was.With(host.Node{}))
}

// Print returns the fingerprint that a saved plan stores.
func (s partSight) Print() string { return host.Node(s).Print() }
