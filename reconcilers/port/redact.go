package port

import (
	"fmt"
	"slices"
	"strings"

	"golem/scrolls"
)

// Secret says whether a glyph's content must not be shown.
func Secret(g *scrolls.Glyph) bool {
	marked, _ := g.Attrs["sensitive"].(bool)
	return marked || len(g.Secret) > 0
}

// ArgText returns what may be said of an attribute: the text, unless the attribute is sensitive.
func ArgText(g *scrolls.Glyph, attr, text string) string {
	if slices.Contains(g.Secret, attr) {
		return scrolls.Hidden
	}
	return text
}

// OmitSecret takes sensitive attributes out of what is shown of an object, before and after.
func OmitSecret(c *Change, glyphs ...*scrolls.Glyph) {
	for _, g := range glyphs {
		if g == nil {
			continue
		}
		for _, name := range g.Secret {
			delete(Fields(c.Before), name)
			delete(Fields(c.After), name)
		}
	}
}

// Redact hides what is sensitive in a turn's glyphs, old and new, wherever the turn tells of it.
// The reconciler of paths does that by itself: it tells nothing in a glyph's own words.
func (t *Turn) Redact() {
	if t.Sort == PathSort {
		return
	}
	secrets := map[scrolls.Key][]string{}
	note := func(key scrolls.Key, g *scrolls.Glyph) {
		if g != nil && len(g.Secret) > 0 {
			secrets[key] = append(secrets[key], g.SecretTexts()...)
		}
	}
	for _, g := range t.Set {
		note(g.Key, g)
	}
	for key, g := range t.Drop {
		note(key, g)
	}
	if t.Step != nil {
		for i := range t.Step.Glyphs {
			part := &t.Step.Glyphs[i]
			note(part.Key, part.Old)
			note(part.Key, part.New)
			part.Reason = scrolls.Redact(part.Reason, secrets[part.Key])
		}
	}
	for i := range t.Changes {
		c := &t.Changes[i]
		hidden := secrets[c.Key]
		c.Reason, c.Diff = scrolls.Redact(c.Reason, hidden), scrolls.Redact(c.Diff, hidden)
		for i, text := range c.Irreversible {
			c.Irreversible[i] = scrolls.Redact(text, hidden)
		}
		redactAll(Fields(c.Before), hidden)
		redactAll(Fields(c.After), hidden)
	}
}

// RedactPlace hides the secrets of other glyphs in the name of the resource, if a key does not spell that name: a link with
// a sensitive target may have led there.
func (t *Turn) RedactPlace(secrets []string) {
	if len(secrets) == 0 || t.Step == nil || !slices.ContainsFunc(t.Changes, func(c Change) bool { return !strings.Contains(string(c.Key), t.Resource) }) {
		return
	}
	secrets = slices.DeleteFunc(slices.Clone(secrets), func(text string) bool { return !strings.Contains(t.Resource, text) })
	if len(secrets) == 0 {
		return
	}
	for i := range t.Changes {
		c := &t.Changes[i]
		c.Reason = scrolls.Redact(c.Reason, secrets)
		redactAll(Fields(c.Before), secrets)
		redactAll(Fields(c.After), secrets)
	}
	for i := range t.Step.Glyphs {
		t.Step.Glyphs[i].Reason = scrolls.Redact(t.Step.Glyphs[i].Reason, secrets)
	}
}

// redactAll redacts what is shown of an object.
func redactAll(view map[string]any, secrets []string) {
	for name, value := range view {
		view[name] = redacted(value, secrets)
	}
}

func redacted(value any, secrets []string) any {
	switch v := value.(type) {
	case string:
		return scrolls.Redact(v, secrets)
	case []string:
		all := make([]string, len(v))
		for i := range v {
			all[i] = scrolls.Redact(v[i], secrets)
		}
		return all
	case []any:
		all := make([]any, len(v))
		for i := range v {
			all[i] = redacted(v[i], secrets)
		}
		return all
	case map[string]any:
		redactAll(v, secrets)
	case int, int64, float64, fmt.Stringer: // json.Number is one
		if text := fmt.Sprint(v); scrolls.Redact(text, secrets) != text {
			return scrolls.Hidden
		}
	}
	return value
}
