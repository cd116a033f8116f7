package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// This file finds the secrets that every user of the host could read in an argument list, or in another place whose mode
// no scroll can choose. Each kind declares those places in scrolls.Attr.Exposed.

// unnamedSecret stands in a cure for a secret whose expression is not known.
const unnamedSecret = "var.NAME"

// exposedSecrets returns a harm for each sensitive argument of g that is public on the host.
func exposedSecrets(g *scrolls.Glyph) []port.Harm {
	kind := port.KindOf(g.Kind)
	if kind == nil || len(g.Secret)+len(g.Exposures) == 0 {
		return nil
	}
	all := slices.DeleteFunc(exposedAttrs(&kind.Kind, g), func(h port.Harm) bool {
		isUnknown := g.Attrs[h.Argument] == nil
		return kind.Shields != nil && (isUnknown || kind.Shields(g, h.Argument))
	})
	for _, step := range modulesteps.StepsWithSecret(g) {
		h := exposureHarm("the module's "+step, scrolls.InArguments)
		input := "env"
		if step == "build" {
			input = "build_env"
		}
		h.Cures = []string{input + " = { SECRET = " + unnamedSecret + " }"}
		h.Where = fmt.Sprintf("in the module's scroll block, and take the secret out of %q", step)
		all = append(all, h)
	}
	return all
}

// exposedAttrs returns a harm for each public argument of a glyph or a data block that has a sensitive value.
func exposedAttrs(kind *scrolls.Kind, g *scrolls.Glyph) (all []port.Harm) {
	has := func(name string) bool {
		return slices.ContainsFunc(kind.Attrs, func(a scrolls.Attr) bool { return a.Name == name })
	}
	for _, attr := range kind.Attrs {
		e, isExposed := g.Exposure(attr.Name)
		if value := g.Attrs[attr.Name]; value != nil { // a glyph from the journal has no Exposures
			isEmpty := value == "" || isEmptyCollection(value)
			isExposed = attr.IsPublic() && g.IsSensitive(attr.Name) && !isEmpty
		}
		if !isExposed {
			continue
		}
		h, secret := exposureHarm(fmt.Sprintf("%q", attr.Name), attr.Exposed), cmp.Or(e.Reference, unnamedSecret)
		h.Argument = attr.Name
		if isForProgram := attr.Argv || slices.Contains([]string{"command", "settings", "bundle"}, attr.Name); isForProgram && has("env") {
			h.Cures, h.Where = []string{"env = { SECRET = " + secret + " }"}, fmt.Sprintf("in this block, and take the secret out of %q", attr.Name)
		} else {
			h.Cures = []string{attr.Name + " = " + cmp.Or(e.Unmarked, "nonsensitive("+secret+")")}
			h.Where = "in this block if the value is no secret, or else keep it in a file that only its reader may open"
		}
		if attr.Name == "run" && has("stdin") {
			h.Cures = append(h.Cures, "stdin = "+secret)
		}
		all = append(all, h)
	}
	return all
}

// publicPlaceOf returns the place where every user of the host can read an argument of g, or "".
func publicPlaceOf(g *scrolls.Glyph, name string) string {
	kind := port.KindOf(g.Kind)
	if kind == nil || (kind.Shields != nil && kind.Shields(g, name)) {
		return ""
	}
	if at := slices.IndexFunc(kind.Attrs, func(a scrolls.Attr) bool { return a.Name == name && a.IsPublic() }); at >= 0 {
		return kind.Attrs[at].Exposed
	}
	return ""
}

func isEmptyCollection(value any) bool {
	list, isList := value.([]any)
	entries, isMap := value.(map[string]any)
	return (isList || isMap) && len(list)+len(entries) == 0
}

func exposureHarm(argument, place string) port.Harm {
	return port.Harm{
		What: fmt.Sprintf("%s has a secret, which every user of the host could read in %s", argument, place),
		Left: fmt.Sprintf("%s has a secret, which every user of the host can read in %s", argument, place),
	}
}

// refuseNewExposures returns the refusals of the selected glyphs that are new or changed, and would expose a secret. It must
// come before the plan, which runs programs with a glyph's arguments, like a guard or git. The scroll of a rollback has no Exposures.
func (p Part) refuseNewExposures() error {
	if p.Scroll == nil {
		return nil
	}
	var refused []error
	for _, leaf := range p.Scroll.Leaves {
		for _, g := range leaf.Glyphs {
			if len(g.Exposures) == 0 || p.isApplied(g) {
				continue
			}
			if picks, err := p.Choice.Pick(p.Scroll, p.Lineage, p.Applied); err != nil || !picks.Has(g.Key) {
				continue // the plan reports a wrong selection
			}
			secrets := &scrolls.Secrets{}
			addGlyphSecrets(secrets, g)
			for _, h := range exposedSecrets(g) {
				refused = append(refused, newRefusal(p.Scroll, secrets, g, h))
			}
		}
	}
	return errors.Join(refused...)
}

// isApplied reports whether the host may have g as it is. Only the plan can tell that of a key which leaves share.
func (p Part) isApplied(g *scrolls.Glyph) bool {
	return slices.ContainsFunc(p.Applied, func(a state.Applied) bool {
		return a.Glyph.Key == g.Key && (len(a.Glyph.Shares) > 0 || port.CID(a.Glyph) == port.CID(g))
	})
}

// withLaterMarks returns the applied glyph in place of the same one from a revision. Marking a value as sensitive makes no
// revision, so only the applied glyph has that mark.
func (pl *planner) withLaterMarks(g *scrolls.Glyph) *scrolls.Glyph {
	a, isOfRevision := pl.applied[g.Key], g.At.Filename == ""
	hasMarks := a != nil && len(a.Glyph.Secret) > 0
	if isOfRevision && hasMarks && port.CID(a.Glyph) == port.CID(g) {
		return a.Glyph
	}
	return g
}

// dataKindOf returns the kind of a data block.
func dataKindOf(d *scrolls.Datum) *scrolls.Kind {
	at := slices.IndexFunc(facts.DataKinds, func(kind scrolls.DataKind) bool { return kind.Name == d.Glyph.Kind })
	if at < 0 {
		return &scrolls.Kind{}
	}
	return &facts.DataKinds[at].Kind
}

// refuseData returns a Refusal for each secret that a data block would expose. Nobody has read such a block.
func refuseData(s *scrolls.Scroll, d *scrolls.Datum) (all []*Refusal) {
	if len(d.Glyph.Exposures) == 0 {
		return nil
	}
	g, secrets := *d.Glyph, &scrolls.Secrets{}
	g.Key = scrolls.Key(d.Name)
	secrets.Add(&g)
	for _, h := range exposedAttrs(dataKindOf(d), &g) {
		all = append(all, newRefusal(s, secrets, &g, h))
	}
	return all
}
