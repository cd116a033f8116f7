package scrolls

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
	"golang.org/x/text/unicode/norm"
)

// WriteGlyph formats a glyph as an HCL block that loads to the same attributes. It omits the attribute that the label
// implies, and wraps secret attributes in sensitive().
func WriteGlyph(kind Kind, label string, attrs Attrs, secret ...string) []byte {
	f := hclwrite.NewEmptyFile()
	body := f.Body().AppendNewBlock(kind.Name, []string{label}).Body()
	for _, spec := range kind.Attrs {
		value, ok := attrs[spec.Name]
		if !ok || (spec.Name == kind.LabelAttr && value == label) {
			continue
		}
		hidden := slices.Contains(secret, spec.Name)
		tokens := hclwrite.TokensForValue(toCty(value))
		if text, ok := value.(string); ok && fitsHeredoc(text) {
			if tokens = heredocTokens(text); hidden { // a heredoc's end marker must be alone on its line
				tokens = append(tokens, &hclwrite.Token{Type: hclsyntax.TokenNewline, Bytes: []byte("\n")})
			}
		}
		if hidden {
			tokens = hclwrite.TokensForFunctionCall("sensitive", tokens)
		}
		body.SetAttributeRaw(spec.Name, tokens)
	}
	text := hclwrite.Format(f.Bytes())
	if len(body.Attributes()) == 0 {
		return append(bytes.TrimSuffix(text, []byte("\n}\n")), "}\n"...)
	}
	return text
}

// Spellable reports whether HCL can represent text unchanged: it is UTF-8 in normal form C, without NUL bytes.
func Spellable(text string) bool {
	return strings.ToValidUTF8(text, "") == text && norm.NFC.IsNormalString(text) && !strings.ContainsRune(text, 0)
}

// fitsHeredoc reports whether text has several lines, ends in a newline, and contains no invisible characters.
func fitsHeredoc(text string) bool {
	return strings.Count(text, "\n") > 1 && strings.HasSuffix(text, "\n") &&
		!strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsPrint(r) })
}

// heredocTokens formats text as a heredoc, with a marker that matches none of its lines.
func heredocTokens(text string) hclwrite.Tokens {
	word := "EOT"
	endsIt := func(line string) bool { return strings.TrimSpace(line) == word }
	for slices.ContainsFunc(strings.Split(text, "\n"), endsIt) {
		word += "_"
	}
	body := strings.NewReplacer("${", "$${", "%{", "%%{").Replace(text)
	return hclwrite.Tokens{{Type: 'h', Bytes: []byte("<<" + word + "\n" + body + word)}}
}

// toCty converts a value of the types in Attrs to a cty value.
func toCty(value any) cty.Value {
	switch v := value.(type) {
	case string:
		return cty.StringVal(v)
	case bool:
		return cty.BoolVal(v)
	case int:
		return cty.NumberIntVal(int64(v))
	case int64:
		return cty.NumberIntVal(v)
	case json.Number:
		n, err := cty.ParseNumberVal(string(v))
		if err != nil {
			return cty.StringVal(string(v))
		}
		return n
	case []any:
		list := make([]cty.Value, len(v))
		for i := range v {
			list[i] = toCty(v[i])
		}
		return cty.TupleVal(list)
	case map[string]any:
		object := map[string]cty.Value{}
		for name := range v {
			object[name] = toCty(v[name])
		}
		return cty.ObjectVal(object)
	}
	return cty.NullVal(cty.DynamicPseudoType)
}
