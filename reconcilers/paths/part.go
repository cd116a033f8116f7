package paths

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/installed"
	"golem/reconcilers/internal/kinds/trees"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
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

// putPart applies the mode, owner and group that t.part declares to t.want, and records their previous values.
func (t *turn) putPart() error {
	if t.part == nil {
		return nil
	}
	g, was := t.part.Glyph, t.want
	if was.Type != host.File {
		if t.hasInitial() && (was.Type == host.Absent || t.acceptsLink(was)) {
			t.part.Inverse = host.Encode(partInverse{Initial: t.initial})
			return nil
		}
		if !t.wants(t.part) {
			return nil // the glyph is undone later in this run, or belongs to another scroll
		}
		return t.noFile(g)
	}
	original, err := trees.Original(t.w, t.Resource, was)
	if err != nil {
		return err
	}
	const setID = 0o6000 // setuid and setgid; the undo of a recursive directory glyph restores these itself, with the owner
	original.Mode = original.Mode&^setID | was.Mode&setID
	next, inv := was, partInverse{Initial: t.initial}
	if mode, ok := place.ModeOf(g.Attrs); ok {
		next, inv.Mode = withMode(next, mode), &original.Mode
	}
	if err := place.SetOwner(t.w, &next, g); err != nil {
		return err
	}
	args := argumentsOf(g.Attrs)
	if args.hasOwner {
		inv.UID = &original.UID
	}
	if args.hasGroup {
		inv.GID = &original.GID
	}
	t.want = t.w.Host.EvenOut(t.Resource, next, t.now)
	t.part.Inverse = host.Encode(inv)
	t.part.Changed = t.part.Changed || t.initial != nil || host.MetaDiffers(inv.off(was), t.want) != ""
	return nil
}

// acceptsLink reports whether n is a symlink and the glyph sets no mode, owner or group. Such a link counts as the
// existing file.
func (t *turn) acceptsLink(n host.Node) bool {
	return n.Type == host.Link && !argumentsOf(t.part.Glyph.Attrs).setsMetadata()
}

// wants reports whether an applied glyph belongs to this scroll and remains declared after the run.
func (t *turn) wants(layer *state.Layer) bool {
	return slices.Contains(t.Set, layer.Glyph) || (layer.Lineage == t.Lineage && t.w.InForce(layer.Key) != nil)
}

// noFile returns the error for setting the mode or owner of a path that is not a file. In a plan, a missing file only
// sets t.Awaits, because an earlier step may create it.
func (t *turn) noFile(g *scrolls.Glyph) error {
	p := host.Quoted(t.Resource)
	switch {
	case t.want.Type == host.Link:
		return fmt.Errorf("%s is a link; with follow = true golem changes the file that it leads to", p)
	case t.want.Type != host.Absent:
		return fmt.Errorf("%s is a %s, not a file", p, t.want.Type)
	case t.w.Applying || t.surface.base != nil:
		return errNoFile(p, g)
	}
	t.Awaits = true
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
	who := installed.MayBring(w, t.Resource, false)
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

// partHolds reports whether the file has the mode, owner and group that t.part declares.
func (t *turn) partHolds() bool {
	if t.part == nil {
		return true
	}
	if t.now.Type != host.File {
		return t.acceptsLink(t.now)
	}
	want := t.now
	if mode, ok := place.ModeOf(t.part.Glyph.Attrs); ok {
		want.Mode = mode
	}
	if err := place.SetOwner(t.w, &want, t.part.Glyph); err != nil {
		return false
	}
	return host.MetaDiffers(t.now, t.w.Host.EvenOut(t.Resource, want, t.now)) == ""
}

// judgePart adds the plan's entry for a file that is declared without content, or with overwrite = false.
func (t *turn) judgePart(g *scrolls.Glyph, kind *port.Kind) {
	if t.writesInitial {
		t.judgeInitial(g, kind)
		return
	}
	old := t.wasBase(g)
	c := port.Change{Effect: port.EffectWrite, There: true, Verb: "change"}
	acts := t.Awaits || host.MetaDiffers(t.now, metaOf(t.want)) != ""
	from := t.now
	if from.Type != host.File {
		from = host.Node{Mode: host.Any, UID: host.Any, GID: host.Any}
	}
	c.Reason = t.metaText(from, t.want, g)
	if !t.Awaits {
		c.Before, c.After = t.view(t.now), t.view(t.want)
	}
	keepsContent := isInitial(g.Attrs) && t.bare.SameContent(t.unedited)
	if t.surface.base != nil && !keepsContent {
		acts = acts || !t.now.SameContent(t.want)
		c.Diff = t.diff(t.bare, t.unedited)
		c.Reason = port.JoinReasons(c.Reason, "its original content comes back")
	}
	t.hide(&c, g)
	if t.Judge(kind, old, g, acts, &c, t.driftText(g, host.MetaDiffers(t.now, metaOf(t.want)))) {
		if !acts {
			c.Verb = ""
		}
		if keepsContent && c.Op != state.Repair && !t.bare.SameContent(wantedFile(g)) {
			if !acts {
				c.Reason = ""
			}
			c.Reason = port.JoinReasons(c.Reason, "it exists, so golem does not write the content")
		}
		t.Declare(kind, old, g, c, acts)
	}
}

// metaOf returns n without its modification time, so that a comparison of mode and owner ignores the time.
func metaOf(n host.Node) host.Node {
	n.Mtime = 0
	return n
}

// metaText describes the changes of mode, owner and group.
func (t *turn) metaText(from, to host.Node, g *scrolls.Glyph) string {
	var parts []string
	say := func(what string, was, is int, text func(int) string) {
		switch {
		case was == host.Any && g.Attrs[what] != nil:
			parts = append(parts, what+" "+port.ArgText(g, what, port.Str(g.Attrs, what)))
		case was != host.Any && was != is:
			parts = append(parts, change(what, port.ArgText(g, what, text(was)), port.ArgText(g, what, text(is))))
		}
	}
	say("mode", from.Mode, to.Mode, func(mode int) string { return fmt.Sprintf("%04o", mode) })
	say("owner", from.UID, to.UID, t.userText)
	say("group", from.GID, to.GID, t.groupText)
	return strings.Join(append(parts, t.viaText(g)...), ", ")
}

// judgePartUndo adds the plan's entry for undoing a file glyph that has no content, or has overwrite = false.
func (t *turn) judgePartUndo(layer state.Layer, kind *port.Kind) {
	if t.losesInitial() {
		t.judgeEdited(layer, kind)
		return
	}
	c := port.Change{Effect: port.EffectRestore, Before: t.view(t.now), After: t.view(t.want)}
	back := t.metaText(t.now, t.want, layer.Glyph)
	switch {
	case !layer.Changed:
		c.Effect, c.Reason = port.EffectForget, "it was like this before golem; left as it is"
	case t.now.Type != host.File:
		c.Effect, c.Reason = port.EffectForget, "already gone"
	case back == "":
		c.Effect, c.Reason = port.EffectForget, "it is the original already"
	default:
		c.Reason = "as before golem: " + back
	}
	t.hide(&c, layer.Glyph)
	t.Undeclare(kind, layer.Key, layer.Glyph, c, c.Effect == port.EffectRestore)
}

// partAlone reports whether golem manages only the file's mode and owner, both before and after this change.
func (t *turn) partAlone() bool {
	return !t.hasBase() && !t.hasEdits() && t.now.Type == host.File
}

// sight returns the observed state that is used to detect changes between plan and apply. It omits the content if golem
// manages only the mode and owner, since others may write to such a file at any time.
func (t *turn) sight() any {
	if t.partAlone() {
		return partSight(t.now.With(host.Node{}))
	}
	return t.now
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
