package plan

import (
	"cmp"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// redact hides what is sensitive in the turns, and notes the secrets that no event may show later.
func (m *maker) redact() {
	m.plan.secrets = secretsOf(m.glyphs, m.Snapshot.Applied)
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			m.plan.RedactTurn(t)
		}
	}
}

// secretsOf lists the sensitive values of glyphs, the longest first.
func secretsOf(declared []*scrolls.Glyph, applied []state.Applied) []string {
	glyphs := slices.Clone(declared)
	for _, was := range applied {
		glyphs = append(glyphs, was.Glyph)
	}
	const telling = 6 // shorter ones are common words
	var secrets []string
	for _, g := range glyphs {
		if g != nil {
			secrets = append(secrets, g.SecretTexts()...)
		}
	}
	secrets = slices.DeleteFunc(secrets, func(text string) bool { return len(text) < telling })
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return slices.Compact(secrets)
}

// Redact takes every sensitive value of the run's glyphs out of a text, like a program's last words.
func (p *Plan) Redact(text string) string { return scrolls.Redact(text, p.secrets) }

// RedactTurn hides what is sensitive in a turn of the run.
func (p *Plan) RedactTurn(t *port.Turn) {
	t.Redact()
	t.RedactPlace(p.secrets)
}
