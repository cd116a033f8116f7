package plan

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// LearnSecrets adds the sensitive values in scroll, snap and steps to secrets. Any of those three sources may be nil.
func LearnSecrets(secrets *scrolls.Secrets, scroll *scrolls.Scroll, snap *state.Snapshot, steps []*state.Step) {
	if scroll != nil {
		secrets.AllowPathsOf(scroll)
		for _, leaf := range scroll.Leaves {
			addGlyphSecrets(secrets, leaf.Glyphs...)
			addGlyphSecrets(secrets, leaf.Checks...)
		}
		for _, d := range scroll.Data {
			secrets.Add(d.Glyph)
			for name, value := range d.Values {
				if d.Secret && name != scrolls.PublicKey {
					secrets.AddText(value)
				}
			}
		}
	}
	if snap != nil {
		for i := range snap.Applied {
			addGlyphSecrets(secrets, snap.Applied[i].Glyph)
		}
	}
	for _, s := range steps {
		for _, part := range s.Glyphs {
			addGlyphSecrets(secrets, part.Old, part.New)
		}
	}
}

func addGlyphSecrets(secrets *scrolls.Secrets, glyphs ...*scrolls.Glyph) {
	for _, g := range glyphs {
		if g == nil {
			continue
		}
		secrets.Add(g)
		for _, name := range port.HiddenAttrs(g)[len(g.Secret):] { // attributes that the kind always hides
			secrets.AddText(port.Str(g.Attrs, name))
		}
	}
}

// secretsIn returns the sensitive values of the glyphs that a journal manages.
func secretsIn(snap *state.Snapshot) *scrolls.Secrets {
	secrets := &scrolls.Secrets{}
	LearnSecrets(secrets, nil, snap, nil)
	return secrets
}

// secretsOfRevisions returns the sensitive values in the given steps and revisions. It skips nil revisions.
func secretsOfRevisions(steps []*state.Step, all ...*state.Revision) *scrolls.Secrets {
	secrets := &scrolls.Secrets{}
	LearnSecrets(secrets, nil, nil, steps)
	for _, r := range all {
		if r != nil {
			for _, leaf := range r.Declared {
				addGlyphSecrets(secrets, leaf.Glyphs...)
			}
		}
	}
	return secrets
}

// redactOutcomes returns a copy of leaves with redacted failure messages: an older golem may have journaled secrets.
func redactOutcomes(secrets *scrolls.Secrets, leaves []state.LeafOutcome) []state.LeafOutcome {
	all := leaves[:0:0]
	for _, leaf := range leaves {
		var failures []string
		for _, text := range leaf.Failures {
			failures = append(failures, secrets.RedactMessage(text))
		}
		leaf.Failures, leaf.Commits = failures, slices.Clone(leaf.Commits)
		for i, r := range leaf.Commits {
			leaf.Commits[i] = r.Redacted(func(text string) string { return secrets.Redact(text) })
		}
		all = append(all, leaf)
	}
	return all
}

func redactValue(secrets *scrolls.Secrets, value any) any {
	return port.RedactValue(value, func(text string) string { return secrets.Redact(text) })
}

// redactJSON hides the secrets in a JSON text. If it finds none, it returns the text unchanged, byte for byte.
func redactJSON(secrets *scrolls.Secrets, text json.RawMessage) json.RawMessage {
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return text // text is empty if the journal recorded nothing
	}
	if clean := redactValue(secrets, value); !reflect.DeepEqual(clean, value) {
		return host.Encode(clean)
	}
	return text
}

// redact hides secrets in the finished plan, before it is rendered in any format.
func (pl *planner) redact() {
	p := pl.plan
	if pl.hostIsSecret() {
		p.Host = scrolls.Hidden
	}
	isSecretFile := map[string]bool{}
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for _, file := range t.SecretFiles {
				isSecretFile[file] = true
			}
		}
	}
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			if t.Sort == port.PathSort && isSecretFile[t.Resource] {
				dropDiffs(t)
			}
			pl.maskDiffs(t)
			p.RedactTurn(t)
		}
	}
	for _, d := range p.Due {
		if d.Effect != nil {
			d.Effect.Reason = p.secrets.Redact(d.Effect.Reason)
		}
	}
	for _, c := range p.Checkpoints {
		for i := range c.Data {
			c.Data[i].Name = p.Redact(c.Data[i].Name)
		}
		for i := range c.Stays {
			c.Stays[i] = p.Redact(c.Stays[i])
		}
	}
	for i := range p.Data {
		d := &p.Data[i]
		d.Why = p.Redact(d.Why)
		for name, value := range d.Values {
			d.Values[name] = p.secrets.Redact(value)
		}
	}
}

// dropDiffs hides the content of a file that another glyph reads its secrets from, like a compose project's env_file.
func dropDiffs(t *port.Turn) {
	for i := range t.Changes {
		if c := &t.Changes[i]; c.Diff != "" {
			c.Secret, c.Diff = true, ""
		}
	}
}

// maskDiffs replaces the diffs of sensitive content with masked ones. It looks up the old glyph in pl.applied, because
// the copy in t.Record is not updated when the user marks an unchanged value as sensitive.
func (pl *planner) maskDiffs(t *port.Turn) {
	changedLines := func(old, next []byte) string { return port.UnifiedWith(0, old, next) }
	for i := range t.Changes {
		c := &t.Changes[i]
		old, next := pl.applied[c.Key], pl.plan.InForce(c.Key)
		if t.Sort != port.PathSort || old == nil {
			continue
		}
		if c.Diff != "" && port.Secret(old.Glyph) {
			c.Secret, c.Diff = true, ""
		}
		if c.HasOldText && next != nil {
			for _, attr := range []string{"content", "line", "value"} {
				c.Diff += scrolls.MaskedDiff(old.Glyph, next, attr, changedLines)
			}
		}
	}
}

// hostIsSecret reports whether a glyph sets the host name from a sensitive value. The name stays visible if it merely
// equals an unrelated secret, because it is needed to merge the reports of several hosts.
func (pl *planner) hostIsSecret() bool {
	names := func(g *scrolls.Glyph) bool {
		if g == nil || len(g.Secret) == 0 {
			return false
		}
		kind := port.KindOf(g.Kind)
		return kind != nil && slices.Contains(g.Secret, kind.LabelAttr) && port.Str(g.Attrs, kind.LabelAttr) == pl.Host
	}
	return slices.ContainsFunc(pl.allGlyphs, names) || slices.ContainsFunc(pl.snap.Applied, func(a state.Applied) bool { return names(a.Glyph) })
}

// redactor returns the plan's secrets, or an empty set if the plan did not come from Make.
func (p *Plan) redactor() *scrolls.Secrets {
	if p.secrets == nil {
		return &scrolls.Secrets{}
	}
	return p.secrets
}

// describeByProduct returns the redacted description of a turn's by-product; nil if there is none.
func (p *Plan) describeByProduct(t *port.Turn) *port.ByProduct {
	byProduct := TellByProduct(t)
	if byProduct != nil {
		byProduct.Name, byProduct.Why = p.redactor().Redact(byProduct.Name), p.redactor().Redact(byProduct.Why)
		byProduct.Obstacle = p.redactor().Redact(byProduct.Obstacle)
	}
	return byProduct
}

// Redact hides the run's sensitive values in a message, like a program's error output.
func (p *Plan) Redact(text string) string { return p.redactor().RedactMessage(text) }

// RedactTurn hides the run's sensitive values in the description of a turn.
func (p *Plan) RedactTurn(t *port.Turn) { t.RedactWith(p.redactor()) }
