package scrolls

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/mask"
)

// trimSecretPart trims a text for use in SecretParts. It returns "" if the text is too long, has several lines, or is
// binary.
func trimSecretPart(text string) string {
	if text = strings.TrimSpace(text); len(text) > mask.MaxWhole || strings.Contains(text, "\n") || !utf8.ValidString(text) {
		return ""
	}
	return text
}

// A secretOrigin is the cty mark on a generated secret. It survives functions like sha256, whose results no longer
// contain the secret's text.
type secretOrigin struct{ datum *Datum }

// recordGeneratedSecrets adds the generated secrets that an argument was made from to the glyph's SecretParts.
func (g *Glyph) recordGeneratedSecrets(marks cty.ValueMarks) {
	for mark := range marks {
		if from, ok := mark.(secretOrigin); ok {
			for name, value := range from.datum.Values {
				if name != StandIn && name != PublicKey {
					g.SecretParts = append(g.SecretParts, value)
				}
			}
		}
	}
}

// secretValues returns SecretParts. Glyphs stored by older versions have none, so it falls back to their sensitive
// strings and numbers.
func (g *Glyph) secretValues() []string {
	if len(g.SecretParts) > 0 {
		return g.SecretParts
	}
	var all []string
	for _, attr := range g.Secret {
		switch v := g.Attrs[attr].(type) {
		case string:
			all = append(all, trimSecretPart(v))
		case json.Number:
			all = append(all, v.String())
		}
	}
	return all
}

// HasSecret reports whether a text contains one of the glyph's sensitive values.
func (g *Glyph) HasSecret(text string) bool {
	return slices.ContainsFunc(g.secretValues(), func(value string) bool { return strings.Contains(text, value) })
}
