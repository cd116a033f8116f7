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
	"go.yaml.in/yaml/v3"
)

// The functions that parse a text, in each way that editors and spreadsheets save one.
var (
	jsonDecodeFunc = decodes(stdlib.JSONDecodeFunc, shallowJSON)
	csvDecodeFunc  = decodes(stdlib.CSVDecodeFunc, commaSeparated)
	yamlDecodeFunc = decodes(ctyyaml.YAMLDecodeFunc, plainNames)
)

// decodes makes of a function that parses a text one that checks and respells the text first.
func decodes(fn function.Function, respell func(text string) (string, error)) function.Function {
	respelled := func(args []cty.Value) ([]cty.Value, error) {
		if !args[0].IsKnown() {
			return args, nil
		}
		text, err := respell(withoutMark(args[0].AsString()))
		if err != nil {
			return nil, function.NewArgError(0, err)
		}
		return []cty.Value{cty.StringVal(text)}, nil
	}
	return function.New(&function.Spec{
		Params: fn.Params(),
		Type: func(args []cty.Value) (cty.Type, error) {
			args, err := respelled(args)
			if err != nil {
				return cty.NilType, err
			}
			return fn.ReturnTypeForValues(args)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			args, err := respelled(args)
			if err != nil {
				return cty.NilVal, err
			}
			return fn.Call(args)
		},
	})
}

// maxDepth is how deep the lists and maps of a text may be nested. The parsers recurse, and Go cannot catch a stack overflow.
const maxDepth = 10_000

var errTooDeep = fmt.Errorf("it is nested more than %d deep", maxDepth)

// shallowJSON refuses JSON that is nested too deep.
func shallowJSON(text string) (string, error) {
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

// plainNames quotes the names in a YAML text that were booleans before YAML 1.2: y, n, yes, no, on
// and off. So each stays the name that it is.
func plainNames(text string) (string, error) {
	var doc, more yaml.Node
	in := yaml.NewDecoder(strings.NewReader(text))
	err := in.Decode(&doc)
	if err == nil {
		err = in.Decode(&more)
	}
	if err != nil && strings.Contains(err.Error(), "exceeded max depth") { // this parser has the limit, and cty's has none
		return "", errTooDeep
	}
	if !errors.Is(err, io.EOF) || !quoteNames(&doc) {
		return text, nil // cty's parser says what is wrong with it
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	if enc.Encode(&doc) != nil || enc.Close() != nil {
		return text, nil
	}
	return out.String(), nil
}

func quoteNames(n *yaml.Node) (some bool) {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Style == 0 && wasBoolean(child.Value) {
			child.Style, child.Tag, some = yaml.DoubleQuotedStyle, "!!str", true
		}
		some = quoteNames(child) || some
	}
	return some
}

func wasBoolean(name string) bool {
	switch strings.ToLower(name) {
	case "y", "n", "yes", "no", "on", "off":
		return true
	}
	return false
}

// withoutMark takes the byte-order mark off a text that a function parses.
func withoutMark(text string) string { return strings.TrimPrefix(text, "\ufeff") }
