package port

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"golem/scrolls"
)

// Secret reports whether a glyph's content must be hidden.
func Secret(g *scrolls.Glyph) bool {
	marked, _ := g.Attrs["sensitive"].(bool)
	return marked || len(g.Secret) > 0
}

// ArgText returns text, or a placeholder if the attribute is sensitive.
func ArgText(g *scrolls.Glyph, attr, text string) string {
	if slices.Contains(g.Secret, attr) {
		return scrolls.Hidden
	}
	return text
}

// OmitSecret deletes the glyphs' sensitive attributes from c.Before and c.After.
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

// RedactWith adds the secrets of the turn's glyphs to secrets, and then hides all secrets in the turn's messages.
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
		if t.Sort == PathSort { // these messages never quote the file; redacting its short lines would only hide common words
			return secrets.Redact(text)
		}
		return secrets.Redact(text, key)
	})
}

// rewriteTexts applies rewrite to every user-facing text of the turn, together with the key of the text's glyph.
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
		for i, s := range c.Services {
			c.Services[i].Reason = own(s.Reason)
		}
		c.Before, c.After = RedactValue(c.Before, own), RedactValue(c.After, own)
		if c.Services != nil { // compose: the remaining texts quote no env value, and redacting a value like "2" would hide counts
			own = func(text string) string { return rewrite("", text) }
		}
		c.Description = rewrite("", c.Description)
		if c.Commits != nil {
			c.Commits = new(c.Commits.Redacted(own))
		}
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
	}
}

// enumFields are the fields in the plan's JSON that hold one of a few fixed words. Scripts compare them, so they are
// never redacted.
var enumFields = []string{"type", "state", "status", "active", "enabled", "engine", "ensure"}

// RedactValue returns a copy of a JSON-like value with redact applied to its strings, except field names and enum values.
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
	case int, int64, float64, fmt.Stringer: // includes json.Number
		if text := fmt.Sprint(v); redact(text) != text {
			return scrolls.Hidden
		}
	}
	return value
}
