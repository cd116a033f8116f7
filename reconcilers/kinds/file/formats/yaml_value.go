package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// maxNodes limits the number of nodes after expanding aliases.
const maxNodes = 1 << 20

// A yamlOther is a YAML value with no JSON equivalent. It only equals a value with the same tag and text.
type yamlOther struct{ tag, text string }

// otherName is the JSON key that marks a yamlOther in undo data. Its NUL byte keeps it apart from real keys.
const otherName = "\x00yaml"

// MarshalJSON implements json.Marshaler.
func (o yamlOther) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string][]string{otherName: {o.tag, o.text}})
}

// fromReceipt restores the yamlOther values in a value that was decoded from undo data.
func fromReceipt(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = fromReceipt(v[i])
		}
	case map[string]any:
		if said, ok := v[otherName].([]any); ok && len(said) == 2 {
			tag, _ := said[0].(string)
			text, _ := said[1].(string)
			return yamlOther{tag, text}
		}
		for name := range v {
			v[name] = fromReceipt(v[name])
		}
	}
	return v
}

// yamlVersion matches a "%YAML 1.2" directive, which is rewritten to 1.1 because the library accepts only that version.
var yamlVersion = lazyRegexp(`(?m)^(%YAML[ \t]+1\.)2\b`)

// readYAML decodes the documents of a stream with the YAML library, which serves as an independent check of golem's
// edits. The result is cached, and must not be modified.
func readYAML(text []byte) ([]any, error) {
	return yamlTexts.of(text, func(text []byte) ([]any, error) { return decodeYAML(text, true) })
}

// unsharedYAML is like readYAML, but does not expand aliases.
func unsharedYAML(text []byte) ([]any, error) {
	if !hasAliases(text) {
		return readYAML(text)
	}
	return unsharedTexts.of(text, func(text []byte) ([]any, error) { return decodeYAML(text, false) })
}

var (
	yamlTexts     memo[[]any]
	unsharedTexts = memo[[]any]{limit: minTexts}
)

// decodeYAML is like parseYAML, but decodes a text in pieces if it can.
func decodeYAML(text []byte, follow bool) ([]any, error) {
	if doc := yamlPieces.decode(text); doc != nil {
		return []any{doc}, nil
	}
	return parseYAML(text, follow)
}

// hasAliases reports whether text may contain an alias. It is a quick test with false positives.
func hasAliases(text []byte) bool {
	return bytes.IndexByte(text, '&') >= 0 && bytes.IndexByte(text, '*') >= 0
}

// parseYAML decodes a whole stream with the library. It expands aliases if follow is true.
func parseYAML(text []byte, follow bool) ([]any, error) {
	if bytes.Contains(text, []byte("%YAML")) {
		text = yamlVersion().ReplaceAll(text, []byte("${1}1"))
	}
	var docs []any
	d := yaml.NewDecoder(bytes.NewReader(text))
	left := maxNodes
	for {
		var n yaml.Node
		err := safely(func() error { return d.Decode(&n) })
		if errors.Is(err, io.EOF) {
			return docs, nil
		}
		if err != nil {
			return nil, yamlPlace(err)
		}
		within := map[*yaml.Node]bool{}
		if !follow {
			within = nil
		}
		v, err := plainYAML(&n, &left, within)
		if err != nil {
			return nil, err
		}
		docs = append(docs, v)
	}
}

// safely turns a parser's panic into an error.
func safely(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the parser fails: %v", r)
		}
	}()
	return f()
}

var yamlLine = lazyRegexp(`^yaml: (?:line (\d+): )?`)

// yamlPlace converts an error of the YAML library to a *PlaceError.
func yamlPlace(err error) error {
	text := err.Error()
	if strings.Contains(text, "unknown anchor") { // hide the parser's message: it shows the anchor's name, which may be an unquoted password like *secret
		return &PlaceError{Why: "it cannot be read: a value begins with *, and no anchor has that name"}
	}
	m := yamlLine().FindStringSubmatch(text)
	if m == nil {
		return &PlaceError{Why: "it cannot be read: " + text}
	}
	line, _ := strconv.Atoi(m[1]) // 0 if the error has no line number
	return &PlaceError{Line: line, Column: min(line, 1), Why: "it cannot be read: " + text[len(m[0]):]}
}

// plainYAML converts a node to Go values. The map holds the aliases that are being expanded, to detect cycles. If the map
// is nil, aliases are not expanded.
func plainYAML(n *yaml.Node, left *int, within map[*yaml.Node]bool) (any, error) {
	if *left--; *left < 0 {
		return nil, &PlaceError{Line: n.Line, Column: n.Column, Why: fmt.Sprintf("it has more than %d values, with all that its aliases stand for", maxNodes)}
	}
	switch n.Kind {
	case yaml.DocumentNode:
		if len(n.Content) == 0 {
			return nil, nil
		}
		return plainYAML(n.Content[0], left, within)
	case yaml.AliasNode:
		if within == nil {
			return yamlOther{"*", n.Value}, nil
		}
		if within[n.Alias] {
			return nil, &PlaceError{Line: n.Line, Column: n.Column, Why: "an alias stands for what it lies in"}
		}
		within[n.Alias] = true
		defer delete(within, n.Alias)
		return plainYAML(n.Alias, left, within)
	case yaml.SequenceNode:
		list := make([]any, 0, len(n.Content))
		for _, m := range n.Content {
			v, err := plainYAML(m, left, within)
			if err != nil {
				return nil, err
			}
			list = append(list, v)
		}
		return list, nil
	case yaml.MappingNode:
		object := make(map[string]any, len(n.Content)/2)
		for i := 0; i+1 < len(n.Content); i += 2 {
			v, err := plainYAML(n.Content[i+1], left, within)
			if err != nil {
				return nil, err
			}
			object[nameYAML(n.Content[i])] = v
		}
		return object, nil
	}
	return scalarYAML(n), nil
}

// nameYAML returns a mapping's key as a string.
func nameYAML(n *yaml.Node) string {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Kind != yaml.ScalarNode {
		return fmt.Sprintf("\x00%d:%d", n.Line, n.Column) // a unique name that no declared key matches
	}
	return n.Value
}

// scalarYAML converts a scalar node to a Go value.
func scalarYAML(n *yaml.Node) any {
	switch n.ShortTag() {
	case "!!null":
		return nil
	case "!!bool":
		return strings.EqualFold(n.Value, "true")
	case "!!str", "!!timestamp":
		return n.Value
	case "!!int":
		digits := strings.ReplaceAll(strings.TrimPrefix(n.Value, "+"), "_", "")
		if i, ok := new(big.Int).SetString(digits, 0); ok {
			return json.Number(i.String())
		}
	case "!!float":
		digits := strings.ReplaceAll(strings.TrimPrefix(n.Value, "+"), "_", "")
		if _, _, ok := decimal(digits); ok && strings.ContainsAny(digits, "0123456789") && strings.Trim(digits, "+-.0123456789eE") == "" {
			return json.Number(digits)
		}
	}
	return yamlOther{n.ShortTag(), n.Value}
}
