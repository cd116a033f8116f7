package port

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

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

// RedactWith hides secrets wherever the turn describes itself. It first adds those of the turn's own glyphs.
func (t *Turn) RedactWith(secrets *scrolls.Secrets) {
	for _, g := range t.Set {
		secrets.Add(g)
	}
	for _, g := range t.Drop {
		secrets.Add(g)
	}
	if t.Step != nil {
		for _, part := range t.Step.Glyphs {
			secrets.Add(part.Old)
			secrets.Add(part.New)
		}
	}
	t.rewriteTexts(func(key scrolls.Key, text string) string {
		if t.Sort == PathSort { // it never quotes a sensitive content, whose short lines are common words
			return secrets.Redact(text)
		}
		return secrets.Redact(text, key)
	})
}

// Redact hides the secrets of the turn's own glyphs.
//
// Deprecated: use RedactWith, which also hides those of other glyphs.
func (t *Turn) Redact() { t.RedactWith(&scrolls.Secrets{}) }

// RedactPlace hides those of some secrets that are part of the resource's name.
//
// Deprecated: use RedactWith.
func (t *Turn) RedactPlace(secrets []string) {
	secrets = slices.DeleteFunc(slices.Clone(secrets), func(text string) bool { return !strings.Contains(t.Resource, text) })
	t.rewriteTexts(func(_ scrolls.Key, text string) string { return scrolls.Redact(text, secrets) })
}

// rewriteTexts replaces every text that the turn has for people. rewrite gets the key that the text is about.
func (t *Turn) rewriteTexts(rewrite func(scrolls.Key, string) string) {
	if t.Step != nil {
		for i := range t.Step.Glyphs {
			part := &t.Step.Glyphs[i]
			part.Reason = rewrite(part.Key, part.Reason)
		}
	}
	for i := range t.Units {
		u := &t.Units[i]
		u.Reason, u.Done, u.Todo = rewrite("", u.Reason), rewrite("", u.Done), rewrite("", u.Todo)
	}
	for i := range t.Changes {
		c := &t.Changes[i]
		own := func(text string) string { return rewrite(c.Key, text) }
		reason := own(c.Reason)
		if c.Cause == c.Reason {
			c.Cause = reason
		} else {
			c.Cause = own(c.Cause)
		}
		c.Reason, c.VerboseReason, c.Detail, c.Diff = reason, own(c.VerboseReason), own(c.Detail), own(c.Diff)
		for i, data := range c.KeptData {
			c.KeptData[i].Name = own(data.Name)
		}
		for i, text := range c.Notes {
			c.Notes[i] = own(text)
		}
		for i, text := range c.Irreversible {
			c.Irreversible[i] = own(text)
		}
		c.Before, c.After = RedactValue(c.Before, own), RedactValue(c.After, own)
	}
}

// enumFields are the fields of a shown object that hold one of a few fixed words, which programs compare.
var enumFields = []string{"type", "state", "status", "active", "enabled", "engine", "ensure"}

// RedactValue returns a copy of a plain value whose texts have passed redact. Names of fields and fixed words stay.
func RedactValue(value any, redact func(string) string) any {
	switch v := value.(type) {
	case string:
		return redact(v)
	case []string:
		all := slices.Clone(v)
		for i := range v {
			all[i] = redact(v[i])
		}
		return all
	case []any:
		all := slices.Clone(v)
		for i := range v {
			all[i] = RedactValue(v[i], redact)
		}
		return all
	case map[string]any:
		all := maps.Clone(v)
		for name, field := range v {
			if word, ok := field.(string); !ok || !slices.Contains(enumFields, name) || strings.TrimFunc(word, unicode.IsLower) != "" {
				all[name] = RedactValue(field, redact)
			}
		}
		return all
	case int, int64, float64, fmt.Stringer: // json.Number is one
		if text := fmt.Sprint(v); redact(text) != text {
			return scrolls.Hidden
		}
	}
	return value
}
