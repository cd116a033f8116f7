package file

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// judge decides whether each glyph is installed, replaced, repaired or removed, and adds its entry to the plan.
func (d *describer) judge() {
	renamed := map[scrolls.Key]bool{}
	for _, g := range d.Set {
		renamed[g.MovedFrom] = true
	}
	for _, layer := range d.dropped() {
		kind := kindOf(layer.Glyph)
		if d.movesAway(layer) {
			continue
		}
		if renamed[layer.Key] {
			d.out.Supersede(kind, layer.Key, layer.Glyph, "another key replaces it")
			continue
		}
		if !isEdit(kind) && (d.base != nil || d.want.writesInitial) {
			d.out.Supersede(kind, layer.Key, layer.Glyph, "another glyph takes its place")
			continue
		}
		if kind == &partOfFile && (d.recorded.base == nil || d.recorded.base.Key != layer.Key) {
			d.judgePartUndo(layer, kind)
		} else {
			d.judgeRemove(layer, kind)
		}
	}
	for _, g := range d.Set {
		switch kind := kindOf(g); {
		case kind == &partOfFile:
			d.judgePart(g, kind)
		case kind.Base == nothing:
			d.judgeNothing(g, kind)
		case kind.IsBase():
			d.judgeBase(g, kind)
		default:
			d.judgeEdit(g, kind)
		}
	}
	if len(d.out.Step.Glyphs) == 0 && d.acts && !d.NoObserve {
		d.judgeDisorder()
	}
}

func isEdit(kind *port.Kind) bool { return kind.Edit != nil }

// judgeDisorder plans to rewrite a file whose content is wrong although each glyph is satisfied, as after somebody
// reordered its lines. It only applies to a file whose whole content is declared.
func (d *describer) judgeDisorder() {
	for _, g := range d.Set {
		kind := kindOf(g)
		if !kind.IsBase() {
			continue
		}
		d.out.Noops = slices.DeleteFunc(d.out.Noops, func(key scrolls.Key) bool { return key == g.Key })
		c := port.Change{
			Op: state.Repair, Effect: port.EffectWrite, Reason: "changed by hand: content", Drift: true,
			Before: d.view(d.seen.current), After: d.view(d.want.final), Diff: d.diff(d.seen.current, d.want.final),
		}
		d.redactor.hide(&c, g)
		d.out.Declare(kind, d.recorded.base, g, c, true)
		return
	}
}

// judgeBase adds the plan's entry for a declared file, directory or link.
func (d *describer) judgeBase(g *scrolls.Glyph, kind *port.Kind) {
	from, to := d.seen.withoutEdits, d.want.withoutEdits
	why := host.Differs(from, to)
	c := port.Change{Effect: port.EffectWrite, Diff: d.diff(from, to), Brief: hasBriefDiff(g), AlwaysNamed: isAlwaysNamed(g), After: d.view(to)}
	if d.seen.withoutEdits.Type != host.Absent {
		c.Before, c.There = d.view(d.seen.withoutEdits), true
	}
	d.redactor.hide(&c, g)
	old, drift := d.wasBase(g), ""
	switch {
	case old == nil:
		c.Reason, c.Detail = d.installReason(g)
		if d.seen.withoutEdits.Type == host.Dir && d.differsByPlaceholder(why) {
			c.Reason = port.JoinReasons(c.Reason, "apply decides whether that number is another one")
		}
	case kind.Same(old, g):
		drift = d.driftText(g, why)
	default:
		c.Reason, c.Detail = d.changeReason(g), d.detail(g)
		c.HasOldText = c.Secret && d.hasTextOf(old.Glyph)
	}
	if acts := why != ""; d.out.Judge(kind, old, g, acts, &c, drift) {
		d.out.Declare(kind, old, g, c, acts)
	}
}

// differsByPlaceholder reports whether the difference is an owner or group that this run creates, so that its ID is not
// known yet.
func (d *describer) differsByPlaceholder(why string) bool {
	return (why == "owner" && d.want.withoutEdits.UID < host.Any) || (why == "group" && d.want.withoutEdits.GID < host.Any)
}

// driftText describes a manual change to the path. The second argument names the property that differs, like "owner".
func (d *describer) driftText(g *scrolls.Glyph, why string) string {
	switch {
	case d.seen.current.Type == host.Absent:
		return "removed by hand"
	case why == "bytes":
		why = "content"
	case why == "type":
		why = d.seen.current.Type.Noun() + " is there"
	case why == "mode":
		why = "mode " + port.ArgText(g, "mode", fmt.Sprintf("%04o", d.seen.current.Mode))
	case why == "target":
		why = "it leads to " + d.redactor.targetText(d.seen.current, g)
	case d.differsByPlaceholder(why):
		return "its " + why + " is created in this run; apply decides whether that number is another one"
	case why == "owner":
		why = "owner " + port.ArgText(g, "owner", d.userText(d.seen.current.UID))
	case why == "group":
		why = "group " + port.ArgText(g, "group", d.groupText(d.seen.current.GID))
	}
	return "changed by hand: " + why
}

// installReason describes a newly declared file, directory or link, and the node that it replaces.
func (d *describer) installReason(g *scrolls.Glyph) (reason, detail string) {
	if d.seen.withoutEdits.Type == host.Absent || (d.recorded.record != nil && d.want.made) {
		return d.brief(d.want.withoutEdits, g), d.detail(g)
	}
	if d.inherits() {
		return d.changeReason(g), ""
	}
	if d.seen.withoutEdits.Type == host.Dir {
		return port.JoinReasons(d.changeReason(g), "golem did not create it"), ""
	}
	if h := d.releasedFile(); h != nil {
		return port.JoinReasons(d.brief(d.want.withoutEdits, g), "replaces "+string(h.Layer.Key)), d.detail(g)
	}
	was := "→ " + d.redactor.targetText(d.seen.withoutEdits, g)
	if d.seen.withoutEdits.Type == host.File {
		was = fmt.Sprintf("%04o %s", d.seen.withoutEdits.Mode, d.ownerText(d.seen.withoutEdits))
		if !port.Secret(g) {
			was = fmt.Sprintf("%s, sha256 %s, %s", phrases.BytesText(d.seen.withoutEdits.Size), host.ShortHash(d.seen.withoutEdits.Hash), was)
		}
	}
	replaces := fmt.Sprintf("replaces a %s that golem did not create; the original is kept", d.seen.withoutEdits.Type)
	if d.seen.withoutEdits.Type == host.Link && d.want.withoutEdits.Type != host.Link {
		replaces = "replaces a link to " + d.redactor.targetText(d.seen.withoutEdits, g) + "; the original is kept"
	}
	return port.JoinReasons(d.brief(d.want.withoutEdits, g), replaces), fmt.Sprintf("%s; the original has %s", d.detail(g), was)
}

// brief lists the properties of a new node that the plan mentions, like a link's target or a mode other than the default.
func (d *describer) brief(n host.Node, g *scrolls.Glyph) string {
	var parts []string
	switch n.Type {
	case host.Link:
		parts = append(parts, "→ "+d.redactor.targetText(n, g))
	case host.File, host.Dir:
		usual := map[host.Type]int{host.File: host.DefaultFileMode, host.Dir: host.DefaultDirMode}[n.Type]
		if n.Mode != host.Any && n.Mode != usual {
			parts = append(parts, "mode "+port.ArgText(g, "mode", host.ModeText(n.Mode)))
			if isClosed := n.Mode == ownerOnly || n.Mode == ownerAndGroup; isClosed && !hasMode(g) && isPrivateGlyph(g) {
				parts[len(parts)-1] += forItsSecret
			}
		}
	}
	args := argumentsOf(g.Attrs)
	if args.hasOwner {
		parts = append(parts, "owner "+port.ArgText(g, "owner", d.userText(n.UID)))
	}
	if args.hasGroup {
		parts = append(parts, "group "+port.ArgText(g, "group", d.groupText(n.GID)))
	}
	if n.Type == host.File && n.Size == 0 && !port.Secret(g) {
		parts = append(parts, "empty")
	}
	return strings.Join(append(parts, d.viaText(g)...), ", ")
}

// detail returns the mode and size of the declared node as text.
func (d *describer) detail(g *scrolls.Glyph) string {
	var parts []string
	if n := d.want.withoutEdits; n.Type == host.File || n.Type == host.Dir {
		if n.Mode != host.Any {
			parts = append(parts, "mode "+port.ArgText(g, "mode", host.ModeText(n.Mode)))
		}
		if n.Type == host.File && !port.Secret(g) {
			parts = append(parts, phrases.BytesText(n.Size))
		}
	}
	return strings.Join(parts, ", ")
}

func (r *request) viaText(g *scrolls.Glyph) []string {
	via := r.Via[g.Key]
	if len(via) == 0 {
		return nil
	}
	text := "through the link " + host.Quoted(via[0]) + " to " + host.Quoted(r.Resource)
	if strings.HasPrefix(r.Resource, "/run/") && !strings.HasPrefix(pathOf(g.Attrs), "/var/run/") && !strings.HasPrefix(via[0], "/run/") {
		text += ", which is gone after a reboot"
	}
	return []string{text}
}

// variablesText names the variables that change in a sensitive environment file, like "sets TOKEN (sensitive)". It
// returns "" for any other file, and for one that somebody has edited.
func (d *describer) variablesText(g *scrolls.Glyph) string {
	old := d.wasBase(g)
	if old == nil || !d.seen.hasContentOf(old.Glyph) {
		return ""
	}
	set, removed := scrolls.ChangedVariables(old.Glyph, g, "content")
	var parts []string
	if len(set) > 0 {
		parts = append(parts, "sets "+phrases.AndList(set))
	}
	if len(removed) > 0 {
		parts = append(parts, "removes "+phrases.AndList(removed))
	}
	return port.JoinReasons(parts...)
}

// changeReason describes the differences between the current and the declared node, like "mode 0644 → 0600".
func (d *describer) changeReason(g *scrolls.Glyph) string {
	from, to := d.seen.withoutEdits, d.want.withoutEdits
	if from.Type != to.Type {
		if from.Type == host.Absent {
			return d.brief(to, g)
		}
		return strings.TrimSuffix(fmt.Sprintf("%s → %s, %s", from.Type, to.Type, d.brief(to, g)), ", ")
	}
	var parts []string
	if to.Type != host.Link && to.Mode != host.Any && from.Mode != to.Mode {
		parts = append(parts, change("mode", port.ArgText(g, "mode", fmt.Sprintf("%04o", from.Mode)), port.ArgText(g, "mode", fmt.Sprintf("%04o", to.Mode))))
	}
	if to.UID != host.Any && from.UID != to.UID {
		parts = append(parts, change("owner", port.ArgText(g, "owner", d.userText(from.UID)), port.ArgText(g, "owner", d.userText(to.UID))))
	}
	if to.GID != host.Any && from.GID != to.GID {
		parts = append(parts, change("group", port.ArgText(g, "group", d.groupText(from.GID)), port.ArgText(g, "group", d.groupText(to.GID))))
	}
	switch {
	case to.Type == host.Link:
		parts = append(parts, d.redactor.targetText(from, g)+" → "+d.redactor.targetText(to, g))
	case to.Type == host.File && d.redactor.secretNear(g):
		parts = append(parts, cmp.Or(d.variablesText(g), "content is secret"))
	case to.Type == host.File && from.Hash != to.Hash:
		parts = append(parts, phrases.Sizes(from.Size, to.Size))
	}
	return strings.Join(append(parts, d.viaText(g)...), ", ")
}

func change(what, from, to string) string { return what + " " + from + " → " + to }

// judgeNothing adds the plan's entry for a glyph that declares its path absent.
func (d *describer) judgeNothing(g *scrolls.Glyph, kind *port.Kind) {
	acts := d.seen.withoutEdits.Type != host.Absent
	c := port.Change{Effect: port.EffectDelete, There: true}
	if acts {
		c.Before, c.Diff = d.view(d.seen.withoutEdits), d.diff(d.seen.withoutEdits, host.Nothing())
		c.Reason, c.Detail = "golem did not create it; the original is kept", d.ownerText(d.seen.withoutEdits)
		if aside := d.asideText(d.seen.withoutEdits); aside != "" {
			c.Reason = "with all that is in it; it is kept in " + aside
		}
	}
	old := d.wasBase(g)
	if old != nil && d.seen.withoutEdits.Aside == "" {
		c.Reason = "declared absent now"
	}
	d.redactor.hide(&c, g)
	if d.out.Judge(kind, old, g, acts, &c, d.driftText(g, "type")) {
		d.out.Declare(kind, old, g, c, acts)
	}
}

// describeMove mentions a file's move in the plan. It also lists unchanged glyphs, so that the journal gets their new path.
func (d *describer) describeMove() {
	if d.movedFrom == nil {
		return
	}
	old := port.Request{Record: d.movedFrom}
	moved := fmt.Sprintf("the file has moved from %s to %s", host.Quoted(d.movedFrom.Resource), host.Quoted(d.Resource))
	for i := range d.out.Changes {
		if old.Layer(d.out.Changes[i].Key) != nil {
			d.out.Changes[i].AddNote(moved)
		}
	}
	for _, g := range d.Set {
		layer := old.Layer(g.Key)
		if layer == nil || !slices.Contains(d.out.Noops, g.Key) {
			continue
		}
		d.out.Noops = slices.DeleteFunc(d.out.Noops, func(key scrolls.Key) bool { return key == g.Key })
		c := port.Change{Op: state.Repair, Effect: port.EffectRecord, Drift: true, Reason: moved}
		c.AddNote("its original moves with it")
		d.out.Declare(kindOf(g), layer, g, c, false)
	}
}
