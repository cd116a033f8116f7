package paths

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// judge decides whether each glyph is installed, replaced, repaired or removed, and adds its entry to the plan.
func (t *turn) judge() {
	renamed := map[scrolls.Key]bool{}
	for _, g := range t.Set {
		renamed[g.MovedFrom] = true
	}
	for _, layer := range t.dropped() {
		kind := kindOf(layer.Glyph)
		if t.movesAway(layer) {
			continue
		}
		if renamed[layer.Key] {
			t.Supersede(kind, layer.Key, layer.Glyph, "another key replaces it")
			continue
		}
		if !isEdit(kind) && (t.base != nil || t.writesInitial) {
			t.Supersede(kind, layer.Key, layer.Glyph, "another glyph takes its place")
			continue
		}
		if kind == &partOfFile && (t.surface.base == nil || t.surface.base.Key != layer.Key) {
			t.judgePartUndo(layer, kind)
		} else {
			t.judgeRemove(layer, kind)
		}
	}
	for _, g := range t.Set {
		switch kind := kindOf(g); {
		case kind == &partOfFile:
			t.judgePart(g, kind)
		case kind.Base == nothing:
			t.judgeNothing(g, kind)
		case kind.IsBase():
			t.judgeBase(g, kind)
		default:
			t.judgeEdit(g, kind)
		}
	}
	if len(t.Step.Glyphs) == 0 && t.Acts && !t.NoObserve {
		t.judgeDisorder()
	}
}

func isEdit(kind *port.Kind) bool { return kind.Edit != nil }

// movesAway reports whether an applied glyph now resolves to another path, and sets t.parted if so. The plan describes
// the move under the new path.
func (t *turn) movesAway(layer state.Layer) bool {
	if !t.Moves[layer.Key] {
		return false
	}
	t.parted = true
	if t.w.InForce(layer.Key) == nil {
		t.Supersede(kindOf(layer.Glyph), layer.Key, layer.Glyph, "another key replaces it in another file")
	}
	return true
}

// judgeDisorder plans to rewrite a file whose content is wrong although each glyph is satisfied, as after somebody
// reordered its lines. It only applies to a file whose whole content is declared.
func (t *turn) judgeDisorder() {
	for _, g := range t.Set {
		kind := kindOf(g)
		if !kind.IsBase() {
			continue
		}
		t.Noops = slices.DeleteFunc(t.Noops, func(key scrolls.Key) bool { return key == g.Key })
		c := port.Change{
			Op: state.Repair, Effect: port.EffectWrite, Reason: "changed by hand: content", Drift: true,
			Before: t.view(t.now), After: t.view(t.want), Diff: t.diff(t.now, t.want),
		}
		t.hide(&c, g)
		t.Declare(kind, t.surface.base, g, c, true)
		return
	}
}

// judgeBase adds the plan's entry for a declared file, directory or link.
func (t *turn) judgeBase(g *scrolls.Glyph, kind *port.Kind) {
	why := host.Differs(t.bare, t.unedited)
	c := port.Change{Effect: port.EffectWrite, Diff: t.diff(t.bare, t.unedited), Brief: hasBriefDiff(g), After: t.view(t.unedited)}
	if t.bare.Type != host.Absent {
		c.Before, c.There = t.view(t.bare), true
	}
	t.hide(&c, g)
	old, drift := t.wasBase(g), ""
	switch {
	case old == nil:
		c.Reason, c.Detail = t.installReason(g)
		if t.bare.Type == host.Dir && t.differsByPlaceholder(why) {
			c.Reason = port.JoinReasons(c.Reason, "apply decides whether that number is another one")
		}
	case kind.Same(old, g):
		drift = t.driftText(g, why)
	default:
		c.Reason, c.Detail = t.changeReason(g), t.detail(g)
		c.HasOldText = c.Secret && t.hasTextOf(old.Glyph)
	}
	if acts := why != ""; t.Judge(kind, old, g, acts, &c, drift) {
		t.Declare(kind, old, g, c, acts)
	}
}

// differsByPlaceholder reports whether the difference is an owner or group that this run creates, so that its ID is not
// known yet.
func (t *turn) differsByPlaceholder(why string) bool {
	return (why == "owner" && t.unedited.UID < host.Any) || (why == "group" && t.unedited.GID < host.Any)
}

// driftText describes a manual change to the path. The second argument names the property that differs, like "owner".
func (t *turn) driftText(g *scrolls.Glyph, why string) string {
	switch {
	case t.now.Type == host.Absent:
		return "removed by hand"
	case why == "bytes":
		why = "content"
	case why == "type":
		why = t.now.Type.Noun() + " is there"
	case why == "mode":
		why = "mode " + port.ArgText(g, "mode", fmt.Sprintf("%04o", t.now.Mode))
	case why == "target":
		why = "it leads to " + t.targetText(t.now, g)
	case t.differsByPlaceholder(why):
		return "its " + why + " is created in this run; apply decides whether that number is another one"
	case why == "owner":
		why = "owner " + port.ArgText(g, "owner", t.userText(t.now.UID))
	case why == "group":
		why = "group " + port.ArgText(g, "group", t.groupText(t.now.GID))
	}
	return "changed by hand: " + why
}

// installReason describes a newly declared file, directory or link, and the node that it replaces.
func (t *turn) installReason(g *scrolls.Glyph) (reason, detail string) {
	if t.bare.Type == host.Absent || (t.surface.record != nil && t.made) {
		return t.brief(t.unedited, g), t.detail(g)
	}
	if t.inherits() {
		return t.changeReason(g), ""
	}
	if t.bare.Type == host.Dir {
		return port.JoinReasons(t.changeReason(g), "golem did not create it"), ""
	}
	if h := t.releasedFile(); h != nil {
		return port.JoinReasons(t.brief(t.unedited, g), "replaces "+string(h.Layer.Key)), t.detail(g)
	}
	was := "→ " + t.targetText(t.bare, g)
	if t.bare.Type == host.File {
		was = fmt.Sprintf("%04o %s", t.bare.Mode, t.ownerText(t.bare))
		if !port.Secret(g) {
			was = fmt.Sprintf("%s, sha256 %s, %s", port.BytesText(t.bare.Size), host.ShortHash(t.bare.Hash), was)
		}
	}
	replaces := fmt.Sprintf("replaces a %s that golem did not create; the original is kept", t.bare.Type)
	if t.bare.Type == host.Link && t.unedited.Type != host.Link {
		replaces = "replaces a link to " + t.targetText(t.bare, g) + "; the original is kept"
	}
	return port.JoinReasons(t.brief(t.unedited, g), replaces), fmt.Sprintf("%s; the original has %s", t.detail(g), was)
}

// brief lists the properties of a new node that the plan mentions, like a link's target or a mode other than the default.
func (t *turn) brief(n host.Node, g *scrolls.Glyph) string {
	var parts []string
	switch n.Type {
	case host.Link:
		parts = append(parts, "→ "+t.targetText(n, g))
	case host.File, host.Dir:
		usual := map[host.Type]int{host.File: host.DefaultFileMode, host.Dir: host.DefaultDirMode}[n.Type]
		if n.Mode != host.Any && n.Mode != usual {
			parts = append(parts, "mode "+port.ArgText(g, "mode", host.ModeText(n.Mode)))
		}
	}
	args := argumentsOf(g.Attrs)
	if args.hasOwner {
		parts = append(parts, "owner "+port.ArgText(g, "owner", t.userText(n.UID)))
	}
	if args.hasGroup {
		parts = append(parts, "group "+port.ArgText(g, "group", t.groupText(n.GID)))
	}
	if n.Type == host.File && n.Size == 0 && !port.Secret(g) {
		parts = append(parts, "empty")
	}
	return strings.Join(append(parts, t.viaText(g)...), ", ")
}

// detail returns the mode and size of the declared node as text.
func (t *turn) detail(g *scrolls.Glyph) string {
	var parts []string
	if n := t.unedited; n.Type == host.File || n.Type == host.Dir {
		if n.Mode != host.Any {
			parts = append(parts, "mode "+port.ArgText(g, "mode", host.ModeText(n.Mode)))
		}
		if n.Type == host.File && !port.Secret(g) {
			parts = append(parts, port.BytesText(n.Size))
		}
	}
	return strings.Join(parts, ", ")
}

func (t *turn) viaText(g *scrolls.Glyph) []string {
	via := t.Via[g.Key]
	if len(via) == 0 {
		return nil
	}
	text := "through the link " + host.Quoted(via[0]) + " to " + host.Quoted(t.Resource)
	if strings.HasPrefix(t.Resource, "/run/") && !strings.HasPrefix(pathOf(g.Attrs), "/var/run/") && !strings.HasPrefix(via[0], "/run/") {
		text += ", which is gone after a reboot"
	}
	return []string{text}
}

// variablesText names the variables that change in a sensitive environment file, like "sets TOKEN (sensitive)". It
// returns "" for any other file, and for one that somebody has edited.
func (t *turn) variablesText(g *scrolls.Glyph) string {
	old := t.wasBase(g)
	if old == nil || !t.hasContentOf(old.Glyph) {
		return ""
	}
	set, removed := scrolls.ChangedVariables(old.Glyph, g, "content")
	var parts []string
	if len(set) > 0 {
		parts = append(parts, "sets "+port.AndList(set))
	}
	if len(removed) > 0 {
		parts = append(parts, "removes "+port.AndList(removed))
	}
	return port.JoinReasons(parts...)
}

// changeReason describes the differences between the current and the declared node, like "mode 0644 → 0600".
func (t *turn) changeReason(g *scrolls.Glyph) string {
	from, to := t.bare, t.unedited
	if from.Type != to.Type {
		if from.Type == host.Absent {
			return t.brief(to, g)
		}
		return strings.TrimSuffix(fmt.Sprintf("%s → %s, %s", from.Type, to.Type, t.brief(to, g)), ", ")
	}
	var parts []string
	if to.Type != host.Link && to.Mode != host.Any && from.Mode != to.Mode {
		parts = append(parts, change("mode", port.ArgText(g, "mode", fmt.Sprintf("%04o", from.Mode)), port.ArgText(g, "mode", fmt.Sprintf("%04o", to.Mode))))
	}
	if to.UID != host.Any && from.UID != to.UID {
		parts = append(parts, change("owner", port.ArgText(g, "owner", t.userText(from.UID)), port.ArgText(g, "owner", t.userText(to.UID))))
	}
	if to.GID != host.Any && from.GID != to.GID {
		parts = append(parts, change("group", port.ArgText(g, "group", t.groupText(from.GID)), port.ArgText(g, "group", t.groupText(to.GID))))
	}
	switch {
	case to.Type == host.Link:
		parts = append(parts, t.targetText(from, g)+" → "+t.targetText(to, g))
	case to.Type == host.File && t.secretNear(g):
		parts = append(parts, cmp.Or(t.variablesText(g), "content is secret"))
	case to.Type == host.File && from.Hash != to.Hash:
		parts = append(parts, port.Sizes(from.Size, to.Size))
	}
	return strings.Join(append(parts, t.viaText(g)...), ", ")
}

func change(what, from, to string) string { return what + " " + from + " → " + to }

// judgeEdit adds the plan's entry for one declared edit.
func (t *turn) judgeEdit(g *scrolls.Glyph, kind *port.Kind) {
	var old *state.Layer
	if i := t.wasAt(g); i >= 0 {
		old = &t.surface.edits[i]
	}
	c := port.Change{Effect: port.EffectWrite, After: t.pathView()}
	put, acts, wasOther := t.editChanges(g.Key), true, false
	switch {
	case old == nil:
		t.judgeNewEdit(&c, g, kind, put)
		acts = put
	case !kind.Same(old, g):
		c.Op, acts = state.Replace, t.Acts
		if old.Key != g.Key {
			c.Reason = "replaces " + string(old.Key)
		}
		wasOther = true
	case t.Acts && put && t.misread(*old) != "":
		c.Op, c.Reason = state.Replace, t.misread(*old)
		wasOther = true
	case t.Acts && !t.NoObserve && !t.shows(kind, g):
		c.Op, c.Reason, c.Drift = state.Repair, t.editDriftText(g), true
		wasOther = true
	case t.Acts && !t.keepsOrder(g.Key):
		c.Op, c.Reason = state.Replace, "its place in the file changes"
	default:
		t.Noops = append(t.Noops, g.Key)
		return
	}
	c.Diff = t.putDiff(g.Key)
	t.hide(&c, g)
	if onlyValue := t.revalued != nil && len(t.Set) == 1; wasOther && !onlyValue {
		t.diffEdit(&c, kind, g)
	}
	c.HasOldText = c.Secret && old != nil && t.hasTextOf(old.Glyph)
	if acts && t.hidesHostValues(g) {
		c.Diff = t.declaredDiff(old, g)
	}
	if note := t.entryRemark(g); note != "" {
		c.AddNote(note)
	}
	t.Declare(kind, old, g, c, acts)
}

// judgeNewEdit fills in the plan's entry for a newly declared edit. The last argument is true if the edit changes the file.
func (t *turn) judgeNewEdit(c *port.Change, g *scrolls.Glyph, kind *port.Kind, put bool) {
	s := t.summary(g)
	c.Op, c.There = state.Install, !put || !s.Adds
	if !put {
		c.Effect, c.Reason = port.EffectRecord, "already there"
		if edit.OnlyRemoves(g) {
			c.Reason = "already correct"
		} else if note := edit.Misplaced(g.Attrs, t.want.Data); kind.Name == LineKind.Name && note != "" {
			c.AddNote(note)
		}
		return
	}
	if s.Adds {
		c.Verb = "add"
	}
	c.Reason = port.JoinReasons(s.Did, t.editWarning(g, kind, s.Adds))
	if c.CreatesFile = t.want.Type == host.File && t.now.Type == host.Absent && t.base == nil; c.CreatesFile {
		c.Reason = port.JoinReasons(c.Reason, "creates the file")
	}
	for _, via := range t.viaText(g) {
		c.AddNote(via)
	}
}

// wasAt returns the index of g among the recorded edits, by its key or its previous key, or -1 if g is new.
func (t *turn) wasAt(g *scrolls.Glyph) int {
	if i := t.was.of(g.Key, t.surface.edits); i >= 0 || t.Drop[g.MovedFrom] == nil {
		return i
	}
	return t.was.of(g.MovedFrom, t.surface.edits)
}

// diffEdit sets the diff of an edit that is updated or repaired. It compares the current file with the result of
// undoing and reapplying only that edit.
func (t *turn) diffEdit(c *port.Change, kind *port.Kind, g *scrolls.Glyph) {
	if t.NoDiff || c.Secret || !isLoadedFile(&t.now) {
		return
	}
	at := t.wasAt(g)
	if at < 0 {
		return
	}
	next := t.want.Data
	if len(t.surface.edits) > 1 || len(t.edits) > 1 || t.base != nil { // t.want may include the changes of other glyphs
		off := t.without(at)
		put, err := kind.Edit.Put(t.spelled(g), off.Content, off.Tail)
		if err != nil {
			return
		}
		next = put.Content
	}
	if diff := t.editDiff(t.now.Data, next); diff != "" {
		c.Diff = t.visible(diff)
	}
}

// left returns the recorded state of the path after golem's last change.
func (t *turn) left() host.Node { return t.surface.left }
