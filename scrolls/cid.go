package scrolls

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"

	"golem/internal/quickjson"
)

// cidFormat identifies the encoding that content ids hash. Change it when the encoding changes. That is safe, because
// golem only compares ids that it has just computed, never stored ones.
const cidFormat = "golem glyph 1\n"

// CID returns the content id of a glyph: a hash of its kind and canonical attributes. The glyph's leaf, label, position
// and policy do not affect it.
func CID(k Kind, g *Glyph) ContentID {
	attrs := g.Attrs
	if k.Canonical != nil {
		attrs = k.Canonical(attrs)
	}
	var value any = map[string]any(attrs)
	if !attrs.isFlat() {
		value = canonicalValue(map[string]any(withoutFilePaths(k, attrs)))
	}
	text := append(append(append(make([]byte, 0, 192), cidFormat...), k.Name...), '\n')
	text, err := quickjson.Append(text, value)
	if err != nil {
		panic(fmt.Sprintf("encode %s: %v", g.Key, err)) // Attrs holds only JSON types
	}
	sum := sha256.Sum256(text)
	return ContentID(hex.EncodeToString(sum[:]))
}

// isFlat reports whether a is not empty and holds only strings and booleans, which need no canonicalization.
func (a Attrs) isFlat() bool {
	for _, value := range a {
		switch value.(type) {
		case string, bool:
		default:
			return false
		}
	}
	return len(a) > 0
}

// withoutFilePaths returns attrs without the paths of source files, so that only their contents affect the content id.
func withoutFilePaths(k Kind, attrs Attrs) Attrs {
	out := maps.Clone(attrs)
	for _, spec := range k.Attrs {
		ref, ok := attrs[spec.Name].(map[string]any)
		if !spec.File || !ok {
			continue
		}
		ref = maps.Clone(ref)
		delete(ref, "path")
		out[spec.Name] = ref
	}
	return out
}

// canonicalValue returns a copy of v with every number in canonical form.
func canonicalValue(v any) any {
	switch v := v.(type) {
	case json.Number:
		return canonicalNumber(v)
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = canonicalValue(v[i])
		}
		return list
	case map[string]any:
		object := make(map[string]any, len(v))
		for name, value := range v {
			object[name] = canonicalValue(value)
		}
		return object
	}
	return v
}

// canonicalNumber gives equal numbers, like 1, 1.0 and 1e0, the same form without losing precision.
func canonicalNumber(n json.Number) json.Number {
	r, ok := new(big.Rat).SetString(string(n))
	if !ok || len(n) > 400 {
		return n
	}
	if r.IsInt() {
		return json.Number(r.Num().String())
	}
	digits, exact := r.FloatPrec()
	if !exact {
		return n
	}
	return json.Number(r.FloatString(digits))
}
