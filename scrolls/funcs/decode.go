package funcs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	ctyyaml "github.com/zclconf/go-cty-yaml"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	"go.yaml.in/yaml/v4"
)

// The decoding functions also accept the variants that editors and spreadsheets write.
var (
	jsonDecodeFunc = withNormalizedInput(stdlib.JSONDecodeFunc, checkJSONDepth)
	csvDecodeFunc  = withNormalizedInput(stdlib.CSVDecodeFunc, normalizeCSV)
	yamlDecodeFunc = withNormalizedInput(ctyyaml.YAMLDecodeFunc, normalizeYAML)
)

// withNormalizedInput wraps a decoding function, so that normalize checks and rewrites its input first.
func withNormalizedInput(fn function.Function, normalize func(text string) (string, error)) function.Function {
	return function.New(&function.Spec{
		Params: fn.Params(),
		Type: func(args []cty.Value) (cty.Type, error) {
			if args[0].IsKnown() { // finding the exact type would cost as much as decoding
				return cty.DynamicPseudoType, nil
			}
			return fn.ReturnTypeForValues(args)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			text, err := normalize(trimBOM(args[0].AsString()))
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			return fn.Call([]cty.Value{cty.StringVal(text)})
		},
	})
}

// maxDepth limits the nesting of decoded data. The parsers recurse, and Go cannot catch a stack overflow.
const maxDepth = 10_000

var errTooDeep = fmt.Errorf("it is nested more than %d deep", maxDepth)

func checkJSONDepth(text string) (string, error) {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '[' || c == '{':
			if depth++; depth > maxDepth {
				return "", errTooDeep
			}
		case c == ']' || c == '}':
			depth--
		}
	}
	return text, nil
}

// normalizeYAML checks a document's limits. It quotes mapping keys like yes and on, which YAML 1.1 would otherwise read as
// booleans.
func normalizeYAML(text string) (string, error) {
	var doc, more yaml.Node
	in := yaml.NewDecoder(strings.NewReader(text))
	err := in.Decode(&doc)
	if err == nil {
		err = in.Decode(&more)
	}
	if err != nil && strings.Contains(err.Error(), "exceeded max depth") { // cty's YAML parser has no depth limit
		return "", errTooDeep
	}
	if err := checkAliases(&doc); err != nil {
		return "", err
	}
	if !errors.Is(err, io.EOF) || !quoteKeysInNode(&doc) {
		return text, nil // cty's parser reports any syntax error
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	if enc.Encode(&doc) != nil || enc.Close() != nil {
		return text, nil
	}
	return out.String(), nil
}

func quoteKeysInNode(n *yaml.Node) (some bool) {
	for i, child := range n.Content {
		isUnquotedKey := n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Style == 0
		if isUnquotedKey && isYAML11Boolean(child.Value) {
			child.Style, child.Tag, some = yaml.DoubleQuotedStyle, "!!str", true
		}
		some = quoteKeysInNode(child) || some
	}
	return some
}

func isYAML11Boolean(name string) bool {
	switch strings.ToLower(name) {
	case "y", "n", "yes", "no", "on", "off":
		return true
	}
	return false
}

func trimBOM(text string) string { return strings.TrimPrefix(text, "\ufeff") }
