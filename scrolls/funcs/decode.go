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
	jsonDecodeFunc = withDecoder(stdlib.JSONDecodeFunc, decodeJSON)
	csvDecodeFunc  = withDecoder(stdlib.CSVDecodeFunc, decodeCSV)
	yamlDecodeFunc = withDecoder(ctyyaml.YAMLDecodeFunc, decodeYAML)
)

// withDecoder returns a function with the signature of fn, which calls decode for a known text.
func withDecoder(fn function.Function, decode func(text string) (cty.Value, error)) function.Function {
	return function.New(&function.Spec{
		Params: fn.Params(),
		Type: func(args []cty.Value) (cty.Type, error) {
			if args[0].IsKnown() { // finding the exact type would cost as much as decoding
				return cty.DynamicPseudoType, nil
			}
			return fn.ReturnTypeForValues(args)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			value, err := decode(trimBOM(args[0].AsString()))
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			return value, nil
		},
	})
}

// maxDepth limits the nesting of decoded data. The parsers recurse, and Go cannot catch a stack overflow.
const maxDepth = 10_000

var errTooDeep = fmt.Errorf("it is nested more than %d deep", maxDepth)

func decodeYAML(text string) (cty.Value, error) {
	text, err := normalizeYAML(text)
	if err != nil {
		return cty.NilVal, err
	}
	return ctyyaml.YAMLDecodeFunc.Call([]cty.Value{cty.StringVal(text)})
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
