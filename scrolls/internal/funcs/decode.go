package funcs

import (
	"bytes"
	"encoding/csv"
	"errors"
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
	jsonDecodeFunc = decodes(stdlib.JSONDecodeFunc, func(text string) string { return text })
	csvDecodeFunc  = decodes(stdlib.CSVDecodeFunc, commaSeparated)
	yamlDecodeFunc = decodes(ctyyaml.YAMLDecodeFunc, plainNames)
)

// decodes makes of a function that parses a text one that respells the text first.
func decodes(fn function.Function, respell func(text string) string) function.Function {
	args := func(args []cty.Value) []cty.Value {
		if !args[0].IsKnown() {
			return args
		}
		return []cty.Value{cty.StringVal(respell(withoutMark(args[0].AsString())))}
	}
	return function.New(&function.Spec{
		Params: fn.Params(),
		Type:   func(in []cty.Value) (cty.Type, error) { return fn.ReturnTypeForValues(args(in)) },
		Impl:   func(in []cty.Value, _ cty.Type) (cty.Value, error) { return fn.Call(args(in)) },
	})
}

// commaSeparated returns a table as commas separate it. Excel separates by tabs in its "Unicode
// text", and by semicolons where a comma is the decimal point. The header tells: it has no comma then.
func commaSeparated(text string) string {
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)"
	}
	header, _, _ := strings.Cut(text, "\n")
	comma := ','
	switch {
	case strings.Contains(header, ","):
	case strings.Contains(header, "\t"):
		comma = '\t'
	case strings.Contains(header, ";"):
		comma = ';'
	}
	if comma == ',' {
		return text
	}
	in := csv.NewReader(strings.NewReader(text))
	in.Comma = comma
	rows, err := in.ReadAll()
	if err != nil {
		return text // the parser says what is wrong with it
	}
	var out strings.Builder
	w := csv.NewWriter(&out)
	if err := w.WriteAll(rows); err != nil {
		return text
	}
	return out.String()
}

// plainNames quotes the names in a YAML text that were booleans before YAML 1.2: y, n, yes, no, on
// and off. So each stays the name that it is.
func plainNames(text string) string {
	var doc, more yaml.Node
	in := yaml.NewDecoder(strings.NewReader(text))
	if in.Decode(&doc) != nil || !errors.Is(in.Decode(&more), io.EOF) || !quoteNames(&doc) {
		return text
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	if enc.Encode(&doc) != nil || enc.Close() != nil {
		return text
	}
	return out.String()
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
