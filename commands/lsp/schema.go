package lsp

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl-lang/lang"
	hclschema "github.com/hashicorp/hcl-lang/schema"
	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// maxScrollDepth limits the nesting of scroll blocks that the schema describes.
const maxScrollDepth = 5

// scrollArguments are the arguments of a scroll block, besides its module's inputs.
var scrollArguments = []string{"source", "for_each", "when", "needs", "needed_by", "moved_from", "claims"}

// scrollSchema returns the hcl-lang schema of a scroll: its blocks and arguments, with their documentation.
func scrollSchema(p Golem) *hclschema.BodySchema {
	inner := p.policySchema()
	for _, kind := range port.Kinds() {
		body := kindBodySchema(kind.Attrs, kind.LabelAttr)
		maps.Copy(body.Attributes, p.keywordBodySchema("for_each", "when", "protect", "on_undeclare", "moved_from", "refuse").Attributes)
		inner[kind.Name] = blockSchema(cmp.Or(kind.LabelAttr, "label"), body, kind.Doc)
	}
	inner["check"] = p.dependentBlockSchema("check", checks.Kinds)
	inner["adopt"] = blockSchema("", p.keywordBodySchema("key", "for_each", "when"), "Says that a glyph's thing exists, and that golem may take it over.")
	inner["precondition"] = blockSchema("", p.keywordBodySchema("condition", "error_message"), p.keywordDoc("precondition"))
	scroll := blockSchema("name", &hclschema.BodySchema{Blocks: inner, Attributes: p.keywordBodySchema(scrollArguments...).Attributes}, p.keywordDoc("scroll"))
	for range maxScrollDepth {
		outer := *scroll.Body
		outer.Blocks = withScrollBlock(inner, scroll)
		scroll = blockSchema("name", &outer, p.keywordDoc("scroll"))
	}
	top := &hclschema.BodySchema{Blocks: withScrollBlock(inner, scroll), Attributes: p.keywordBodySchema("name", "claims").Attributes}
	top.Blocks["variable"] = blockSchema("name", p.keywordBodySchema("type", "default", "description", "sensitive", "nullable", "strict"), p.keywordDoc("variable"))
	top.Blocks["output"] = blockSchema("name", p.keywordBodySchema("value", "description", "sensitive"), p.keywordDoc("output"))
	top.Blocks["locals"] = blockSchema("", &hclschema.BodySchema{AnyAttribute: attributeSchema(cty.DynamicPseudoType, p.keywordDoc("locals"))}, p.keywordDoc("locals"))
	var data []scrolls.Kind
	for _, kind := range facts.DataKinds {
		data = append(data, kind.Kind)
	}
	top.Blocks["data"] = p.dependentBlockSchema("data", data)
	top.Blocks["data"].Labels = append(top.Blocks["data"].Labels, &hclschema.LabelSchema{Name: "name"})
	return top
}

func withScrollBlock(blocks map[string]*hclschema.BlockSchema, scroll *hclschema.BlockSchema) map[string]*hclschema.BlockSchema {
	all := map[string]*hclschema.BlockSchema{"scroll": scroll}
	maps.Copy(all, blocks)
	return all
}

// blockSchema describes a block with at most one label.
func blockSchema(label string, body *hclschema.BodySchema, doc string) *hclschema.BlockSchema {
	b := &hclschema.BlockSchema{Body: body, Description: lang.Markdown(doc)}
	if label != "" {
		b.Labels = []*hclschema.LabelSchema{{Name: label}}
	}
	return b
}

func attributeSchema(t cty.Type, doc string) *hclschema.AttributeSchema {
	return &hclschema.AttributeSchema{IsOptional: true, Constraint: hclschema.AnyExpression{OfType: t}, Description: lang.Markdown(doc)}
}

// kindBodySchema describes a kind's arguments. The argument that defaults to the block's label is optional.
func kindBodySchema(attrs []scrolls.Attr, label string) *hclschema.BodySchema {
	body := &hclschema.BodySchema{Attributes: map[string]*hclschema.AttributeSchema{}}
	for _, attr := range attrs {
		arg := attributeSchema(attr.Type, attr.Doc)
		if attr.Default != "" {
			arg.Description.Value += " By default: " + attr.Default + "."
		}
		if attr.Required && attr.Name != label {
			arg.IsRequired, arg.IsOptional = true, false
		}
		body.Attributes[attr.Name] = arg
	}
	return body
}

// keywordDoc returns a keyword's description from the tables in docs/language.md, and a pointer to golem explain.
func (p Golem) keywordDoc(word string) string {
	row := regexp.MustCompile("(?m)^\\| `" + regexp.QuoteMeta(word) + "\\b[^|]*` \\| (.*?) \\|")
	doc := ""
	if m := row.FindStringSubmatch(p.Language); m != nil {
		doc = m[1]
	}
	if p.Explains(word) {
		doc = strings.TrimSpace(doc + fmt.Sprintf("\n\n`golem explain %s` says more.", word))
	}
	return doc
}

func (p Golem) keywordBodySchema(names ...string) *hclschema.BodySchema {
	body := &hclschema.BodySchema{Attributes: map[string]*hclschema.AttributeSchema{}}
	for _, name := range names {
		body.Attributes[name] = attributeSchema(cty.DynamicPseudoType, p.keywordDoc(name))
	}
	return body
}

func (p Golem) policySchema() map[string]*hclschema.BlockSchema {
	outer, inner := scrolls.PolicyArguments()
	body := p.keywordBodySchema(outer...)
	body.Blocks = map[string]*hclschema.BlockSchema{"retry": blockSchema("", p.keywordBodySchema(inner...), p.keywordDoc("retry"))}
	return map[string]*hclschema.BlockSchema{"policy": blockSchema("", body, p.keywordDoc("policy"))}
}

// dependentBlockSchema describes a block whose first label names one of the kinds. That kind defines the arguments.
func (p Golem) dependentBlockSchema(word string, kinds []scrolls.Kind) *hclschema.BlockSchema {
	b := blockSchema("kind", nil, p.keywordDoc(word))
	b.Labels[0].IsDepKey, b.Labels[0].Completable = true, true
	b.DependentBody = map[hclschema.SchemaKey]*hclschema.BodySchema{}
	for _, kind := range kinds {
		body := kindBodySchema(kind.Attrs, kind.LabelAttr)
		body.Description = lang.Markdown(kind.Doc)
		b.DependentBody[hclschema.NewSchemaKey(hclschema.DependencyKeys{Labels: []hclschema.LabelDependent{{Index: 0, Value: kind.Name}}})] = body
	}
	return b
}

func functionSignatures() map[string]hclschema.FunctionSignature {
	all := map[string]hclschema.FunctionSignature{}
	for name, f := range scrolls.Functions() {
		takes := make([]cty.Type, len(f.Params()))
		for i, param := range f.Params() {
			takes[i] = param.Type
		}
		returns, err := f.ReturnType(takes)
		if err != nil {
			returns = cty.DynamicPseudoType // the return type depends on the arguments
		}
		all[name] = hclschema.FunctionSignature{Description: f.Description(), ReturnType: returns, Params: slices.Clone(f.Params()), VarParam: f.VarParam()}
	}
	return all
}
