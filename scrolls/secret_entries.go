package scrolls

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"
)

// noteSecretEntries notes which entries of an argument are sensitive, if it is a map that is not so as a whole.
func (g *Glyph) noteSecretEntries(attr string, value cty.Value) {
	isMap := value.Type().IsMapType() || value.Type().IsObjectType()
	if !isMap || value.IsMarked() {
		return
	}
	var names []string
	for name, entry := range value.AsValueMap() {
		if entry.ContainsMarked() {
			names = append(names, name)
		}
	}
	if g.SecretEntries == nil {
		g.SecretEntries = map[string][]string{}
	}
	g.SecretEntries[attr] = slices.Sorted(slices.Values(names))
}

// secretOf returns the sensitive part of an argument in Secret.
func (g *Glyph) secretOf(attr string) any {
	names, listed := g.SecretEntries[attr]
	entries, isMap := g.Attrs[attr].(map[string]any)
	if !listed || !isMap {
		return g.Attrs[attr]
	}
	secret := maps.Clone(entries)
	maps.DeleteFunc(secret, func(name string, _ any) bool { return !slices.Contains(names, name) })
	return secret
}

// hideAlso makes the glyph hide all that its twin hides.
func (g *Glyph) hideAlso(twin *Glyph) {
	entries := map[string][]string{}
	for _, attr := range union(g.Secret, twin.Secret) {
		if !g.hidesWhole(attr) && !twin.hidesWhole(attr) {
			entries[attr] = union(g.SecretEntries[attr], twin.SecretEntries[attr])
		}
	}
	g.Withheld = slices.DeleteFunc(union(g.Withheld, twin.Withheld), func(attr string) bool { return g.IsSensitive(attr) || twin.IsSensitive(attr) })
	g.Masked = maps.Clone(g.Masked)
	maps.DeleteFunc(g.Masked, func(attr, text string) bool { return twin.Attrs[attr] != nil && twin.Masked[attr] != text })
	g.Secret, g.SecretParts, g.SecretEntries = union(g.Secret, twin.Secret), union(g.SecretParts, twin.SecretParts), nil
	if len(entries) > 0 {
		g.SecretEntries = entries
	}
}

func (g *Glyph) hidesWhole(attr string) bool {
	return slices.Contains(g.Secret, attr) && g.SecretEntries[attr] == nil
}
