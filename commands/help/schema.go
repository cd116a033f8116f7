package help

import (
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
)

type object = map[string]any

// Schema returns the JSON Schema of a scroll: one property per kind, and within it one property per label.
func Schema() object {
	kinds, defs := object{}, object{}
	for _, kind := range port.Kinds() {
		kinds[kind.Name] = object{"description": kindSummary(kind) + ".", "type": "object", "additionalProperties": object{"$ref": "#/$defs/" + kind.Name}}
		args, required := object{}, []string{}
		for _, attr := range kind.Attrs {
			arg := schemaOf(attr.Type)
			if attr.Several {
				arg = schemaOf(cty.List(attr.Type))
			}
			if arg["description"] = stripBackticks(attr.Doc); attr.Default != "" {
				arg["description"] = stripBackticks(attr.Doc + " By default: " + attr.Default + ".")
			}
			args[attr.Name] = arg
			if attr.Required && attr.Name != kind.LabelAttr {
				required = append(required, attr.Name)
			}
		}
		def := object{"description": stripBackticks(kind.Doc), "type": "object", "properties": args}
		if len(required) > 0 {
			def["required"] = required
		}
		defs[kind.Name] = def
	}
	maps.Copy(kinds, object{
		"name":   object{"type": "string", "description": "The scroll's name in the journal."},
		"scroll": object{"type": "object", "description": "A leaf, which fails as a whole, or more scrolls.", "additionalProperties": object{"$ref": "#"}},
	})
	return object{"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "golem scroll", "type": "object", "properties": kinds, "$defs": defs}
}

// schemaOf converts a cty type to JSON Schema. Every type also accepts a string, which may hold an expression.
func schemaOf(t cty.Type) object {
	switch {
	case t == cty.String:
		return object{"type": "string"}
	case t == cty.Number:
		return object{"type": []string{"number", "string"}}
	case t == cty.Bool:
		return object{"type": []string{"boolean", "string"}}
	case t.IsListType(), t.IsSetType():
		return object{"type": []string{"array", "string"}, "items": schemaOf(t.ElementType())}
	case t.IsMapType():
		return object{"type": []string{"object", "string"}, "additionalProperties": schemaOf(t.ElementType())}
	case t.IsObjectType():
		fields := object{}
		for name, of := range t.AttributeTypes() {
			fields[name] = schemaOf(of)
		}
		return object{"type": []string{"object", "string"}, "properties": fields}
	}
	return object{}
}

// A snippet is one entry of a VS Code snippets file.
type snippet struct {
	Prefix      string   `json:"prefix"`
	Scope       string   `json:"scope"`
	Body        []string `json:"body"`
	Description string   `json:"description"`
}

// Snippets returns an editor snippet for each kind, taken from its docs page, and one for each argument.
func Snippets() (map[string]snippet, error) {
	all := map[string]snippet{}
	used := map[string][]string{} // each argument's descriptions, one per kind
	for _, kind := range port.Kinds() {
		text, err := Page("kinds/" + kind.Name + ".md")
		if err != nil {
			return nil, err
		}
		all[kind.Name] = snippet{kind.Name, "hcl", strings.Split(findExample(text, kind), "\n"), kindSummary(kind) + "."}
		for _, attr := range kind.Attrs {
			used[attr.Name] = append(used[attr.Name], kind.Name+": "+stripBackticks(attr.Doc))
		}
	}
	for name, descriptions := range used {
		if _, isKind := all[name]; !isKind {
			all[name] = snippet{name, "hcl", []string{name + " = $0"}, strings.Join(slices.Compact(descriptions), "\n")}
		}
	}
	return all, nil
}

// findExample returns the first block of the kind in text, or an empty block if there is none.
func findExample(text string, kind *port.Kind) string {
	var block []string
	indent := ""
	for line := range strings.SplitSeq(text, "\n") {
		bare := strings.TrimLeft(line, " ")
		if len(block) == 0 && !strings.HasPrefix(bare, kind.Name+` "`) {
			continue
		}
		if len(block) == 0 {
			indent = line[:len(line)-len(bare)]
		}
		block = append(block, strings.TrimPrefix(line, indent))
		if strings.HasSuffix(line, "}") && (line == indent+"}" || len(block) == 1) {
			break
		}
	}
	if len(block) == 0 {
		return kind.Name + " \"$1\" {\n  $0\n}"
	}
	// In a snippet, an unescaped $ starts a placeholder.
	return strings.NewReplacer(`\`, `\\`, "$", `\$`).Replace(strings.Join(block, "\n"))
}

func stripBackticks(text string) string { return strings.ReplaceAll(text, "`", "") }
