package scrolls

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/lists"
)

// recordSecretEntries records which entries of a map argument are sensitive, unless the whole map is.
func (g *Glyph) recordSecretEntries(attr string, value cty.Value) {
	if !isMap(value.Type()) || value.IsMarked() {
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

// sensitivePart returns the value of a sensitive argument. For a map, it omits the public entries.
func (g *Glyph) sensitivePart(attr string) any {
	names, listed := g.SecretEntries[attr]
	entries, isMap := g.Attrs[attr].(map[string]any)
	if !listed || !isMap {
		return g.Attrs[attr]
	}
	secret := maps.Clone(entries)
	maps.DeleteFunc(secret, func(name string, _ any) bool { return !slices.Contains(names, name) })
	return secret
}

// mergeSecrets marks everything as sensitive in g that is sensitive in twin, another declaration of the same key.
func (g *Glyph) mergeSecrets(twin *Glyph) {
	entries := map[string][]string{}
	for _, attr := range lists.Union(g.Secret, twin.Secret) {
		if !g.isWhollySecret(attr) && !twin.isWhollySecret(attr) {
			entries[attr] = lists.Union(g.SecretEntries[attr], twin.SecretEntries[attr])
		}
	}
	g.Withheld = slices.DeleteFunc(lists.Union(g.Withheld, twin.Withheld), func(attr string) bool { return g.IsSensitive(attr) || twin.IsSensitive(attr) })
	g.Masked = maps.Clone(g.Masked)
	maps.DeleteFunc(g.Masked, func(attr, text string) bool { return twin.Attrs[attr] != nil && twin.Masked[attr] != text })
	g.Secret, g.SecretParts, g.SecretEntries = lists.Union(g.Secret, twin.Secret), lists.Union(g.SecretParts, twin.SecretParts), nil
	g.SecretPieces = lists.Union(g.SecretPieces, twin.SecretPieces)
	if len(entries) > 0 {
		g.SecretEntries = entries
	}
}

func (g *Glyph) isWhollySecret(attr string) bool {
	return slices.Contains(g.Secret, attr) && g.SecretEntries[attr] == nil
}
