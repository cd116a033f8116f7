package plan

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Warning says that a glyph may not do what its author expects, like putting a sensitive value where every user can read it.
type Warning struct {
	Leaf     string `json:"leaf"` // "" for a data block
	Key      string `json:"key"`  // of the glyph, or the name of the data block
	Argument string `json:"argument"`
	Message  string `json:"message"`
}

// warnOfIdleMoves lists the glyphs whose moved_from is their own key.
func (m *maker) warnOfIdleMoves() {
	for _, leaf := range m.Scroll.Leaves {
		for _, g := range leaf.Glyphs {
			if g.MovedFrom == g.Key {
				m.plan.Warnings = append(m.plan.Warnings, Warning{
					Leaf: leaf.Path, Key: string(g.Key), Argument: "moved_from",
					Message: `"moved_from" is the glyph's own key, and has no effect. Write the key that it had before, or remove the argument.`,
				})
			}
		}
	}
}

// warnOfLostEntry warns that the scroll lacks the groups and variables that the inventory gave its last apply.
func (m *maker) warnOfLostEntry() {
	if name := m.Scroll.LostEntry; name != "" {
		m.plan.Warnings = append(m.plan.Warnings, Warning{Key: "inventory", Message: valid(fmt.Sprintf(
			"The last apply had the inventory's entry %q, and this run has none: its groups and variables are missing. "+
				"If that is meant, pass --inventory none.", name))})
	}
}

// warnOfNewSecrets warns of a scroll's generated secrets if its journal seems lost: the scroll has no history here, and yet
// it meets a resource with golem's mark.
func (m *maker) warnOfNewSecrets() {
	if known := m.Snapshot.Lineages[m.Lineage]; known != nil && known.Revision > 0 {
		return
	}
	var marked scrolls.Key
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			if t.Marked && len(t.Set) > 0 {
				marked = cmp.Or(marked, t.Set[0].Key)
			}
		}
	}
	for _, d := range m.Scroll.Data {
		if marked != "" && d.Glyph.Kind == facts.SecretKind {
			m.plan.Warnings = append(m.plan.Warnings, Warning{Key: d.Name, Argument: "id", Message: fmt.Sprintf(
				"%s has golem's mark, but the journal does not know this scroll. If the journal was lost, this run sets "+
					"a new secret. To keep the old one, run golem state restore FILE first.", valid(string(marked)))})
		}
	}
}

// warnExposed lists the warnings of the turns, and the sensitive arguments that the run exposes. Each kind declares where its arguments go
// (scrolls.Attr.Exposed).
func (m *maker) warnExposed() {
	m.warned = map[string]bool{}
	for _, d := range m.Scroll.Data {
		for _, kind := range facts.DataKinds {
			if kind.Name == d.Glyph.Kind {
				m.warnOf(Warning{Key: d.Name}, kind.Attrs, d.Glyph.Secret, nil)
			}
		}
	}
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			m.warnOfTurn(leaf.Path, t)
			for _, g := range placedBy(t) {
				m.warnOfGlyph(leaf.Path, g, t)
			}
		}
	}
	for _, d := range m.plan.Due {
		if d.Effect != nil && d.Effect.Unit == "" { // a command runs again
			m.warnOfGlyph(d.Leaf, d.Glyph, nil)
		}
	}
}

// warnOfTurn adds the warnings that a reconciler has given a turn.
func (m *maker) warnOfTurn(leaf string, t *port.Turn) {
	for _, w := range t.Warnings {
		key := w.Key
		switch {
		case t.Step != nil && len(t.Step.Glyphs) > 0:
			key = cmp.Or(key, t.Step.Glyphs[0].Key)
		case w.Standing && len(t.Set) > 0:
			key = cmp.Or(key, t.Set[0].Key)
		default:
			continue
		}
		m.plan.Warnings = append(m.plan.Warnings, Warning{leaf, string(key), w.Argument, valid(m.plan.secrets.Redact(w.Message, key))})
	}
}

// placedBy returns the glyphs whose values a turn puts on the host: those that change, and all in a file that it opens.
func placedBy(t *port.Turn) []*scrolls.Glyph {
	if t.Step == nil {
		return nil
	}
	var all []*scrolls.Glyph
	for _, part := range t.Step.Glyphs {
		if part.New != nil {
			all = append(all, part.New)
		}
	}
	if was, ok := host.NodeIn(t.Seen); ok && was.Type == host.File && !was.WorldReadable() && t.Step.After != nil {
		if next, ok := host.NodeIn(t.Leaves); ok && next.WorldReadable() {
			for _, layer := range t.Step.After.Layers {
				all = append(all, layer.Glyph)
			}
		}
	}
	return all
}

func (m *maker) warnOfGlyph(leaf string, g *scrolls.Glyph, t *port.Turn) {
	m.warnOfWithheld(leaf, g)
	kind, secret := reconcilers.KindOf(g.Kind), reconcilers.HiddenAttrs(g)
	if kind == nil || len(secret) == 0 {
		return
	}
	secret = slices.DeleteFunc(slices.Clone(secret), func(name string) bool {
		return g.Attrs[name] == nil || kind.Shields != nil && kind.Shields(g, name)
	})
	m.warnOf(Warning{Leaf: leaf, Key: string(g.Key)}, kind.Attrs, secret, t)
}

// warnOfWithheld warns of a protected file's text in a place that a sensitive value never reaches: a key, or a public environment.
func (m *maker) warnOfWithheld(leaf string, g *scrolls.Glyph) {
	for _, attr := range g.Withheld {
		var where string
		switch {
		case !slices.Contains(g.Secret, attr):
			where = "it is part of the key, which golem prints"
		case attr == "env" && (g.Kind == "process" || g.Kind == "container"):
			where = "every user of the host can read this environment"
		}
		if id := string(g.Key) + "\x00" + attr; where != "" && !m.warned[id] {
			m.warned[id] = true
			m.plan.Warnings = append(m.plan.Warnings, Warning{leaf, string(g.Key), attr, fmt.Sprintf(
				"%q comes from a file that not everybody may read, but %s. Write sensitive = true in the data block, or false if it is no secret.", attr, where)})
		}
	}
}

// warnOf adds a warning for each secret argument that is exposed, once. t is the turn that writes the glyph, or nil.
func (m *maker) warnOf(w Warning, attrs []scrolls.Attr, secret []string, t *port.Turn) {
	for _, attr := range attrs {
		id := w.Key + "\x00" + attr.Name
		if attr.Exposed == "" || !slices.Contains(secret, attr.Name) || m.warned[id] {
			continue
		}
		where, cure := attr.Exposed, "Keep the secret in a file with mode 0600 instead."
		if where == scrolls.InContent {
			if where, cure = m.openFile(t), `Give the file a mode like "0600", or keep the secret in another file.`; where == "" {
				continue
			}
		}
		w.Argument = attr.Name
		w.Message = valid(fmt.Sprintf("%q is sensitive, but every user of the host can read it in %s. %s", attr.Name, where, cure))
		m.warned[id] = true
		m.plan.Warnings = append(m.plan.Warnings, w)
	}
}

// openFile describes the file that a turn leaves, if every user can reach and read it; else it returns "".
func (m *maker) openFile(t *port.Turn) string {
	if t == nil {
		return ""
	}
	file, ok := host.NodeIn(t.Leaves)
	if !ok || !file.WorldReadable() || !m.World.OpenToAll(path.Dir(t.Resource)) {
		return ""
	}
	text := host.Quoted(t.Resource)
	if file.Mode != host.Any {
		text += " (mode " + host.ModeText(file.Mode) + ")"
	}
	if t.ModeFrom != "" {
		text += ", unless " + t.ModeFrom + " brings that file with a stricter mode"
	}
	return m.plan.secrets.Redact(text)
}

// warnings writes the section of warnings.
func (out *Printer) warnings(b *strings.Builder, all []Warning) {
	var lines []string
	for _, w := range all {
		lines = append(lines, "  "+out.width.Beside(Printable(w.Key), Printable(w.Message), 2))
	}
	layout.Section(b, out.Warn("Warnings"), lines)
}
