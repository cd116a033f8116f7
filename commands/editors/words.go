package editors

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl-lang/lang"
	hclschema "github.com/hashicorp/hcl-lang/schema"
	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/scrolls"
)

// deepest is how many scroll blocks, one in another, an editor is told about.
const deepest = 5

// wordsOf are the blocks and arguments of a scroll with what the docs say of them, as hcl-lang takes it.
func wordsOf(p Golem) *hclschema.BodySchema {
	inner := p.policy()
	for _, kind := range reconcilers.All {
		body := bodyWith(kind.Attrs, kind.LabelAttr)
		for _, name := range []string{"for_each", "when", "protect", "on_undeclare", "moved_from"} {
			body.Attributes[name] = argument(cty.DynamicPseudoType, p.about(name))
		}
		inner[kind.Name] = block(cmp.Or(kind.LabelAttr, "label"), body, kind.Doc)
	}
	inner["check"] = p.oneOf("check", checks.Kinds)
	inner["adopt"] = block("", p.body("key", "for_each", "when"), "Says that a glyph's thing exists, and that golem may take it over.")
	inner["precondition"] = block("", p.body("condition", "error_message"), p.about("precondition"))
	scroll := block("name", &hclschema.BodySchema{Blocks: inner, Attributes: p.body("source", "for_each", "when", "needs", "moved_from", "claims").Attributes}, p.about("scroll"))
	for range deepest {
		outer := *scroll.Body
		outer.Blocks = withScroll(inner, scroll)
		scroll = block("name", &outer, p.about("scroll"))
	}
	top := &hclschema.BodySchema{Blocks: withScroll(inner, scroll), Attributes: p.body("name", "claims").Attributes}
	top.Blocks["variable"] = block("name", p.body("type", "default", "description", "sensitive", "nullable"), p.about("variable"))
	top.Blocks["output"] = block("name", p.body("value", "description", "sensitive"), p.about("output"))
	top.Blocks["locals"] = block("", &hclschema.BodySchema{AnyAttribute: argument(cty.DynamicPseudoType, p.about("locals"))}, p.about("locals"))
	var data []scrolls.Kind
	for _, kind := range facts.DataKinds {
		data = append(data, kind.Kind)
	}
	top.Blocks["data"] = p.oneOf("data", data)
	top.Blocks["data"].Labels = append(top.Blocks["data"].Labels, &hclschema.LabelSchema{Name: "name"})
	return top
}

// withScroll adds the scroll block to others.
func withScroll(blocks map[string]*hclschema.BlockSchema, scroll *hclschema.BlockSchema) map[string]*hclschema.BlockSchema {
	all := map[string]*hclschema.BlockSchema{"scroll": scroll}
	for name, b := range blocks {
		all[name] = b
	}
	return all
}

// block is a block with at most one label.
func block(label string, body *hclschema.BodySchema, doc string) *hclschema.BlockSchema {
	b := &hclschema.BlockSchema{Body: body, Description: lang.Markdown(doc)}
	if label != "" {
		b.Labels = []*hclschema.LabelSchema{{Name: label}}
	}
	return b
}

func argument(t cty.Type, doc string) *hclschema.AttributeSchema {
	return &hclschema.AttributeSchema{IsOptional: true, Constraint: hclschema.AnyExpression{OfType: t}, Description: lang.Markdown(doc)}
}

// bodyWith has the arguments of a kind. The one that the label gives is not required.
func bodyWith(attrs []scrolls.Attr, label string) *hclschema.BodySchema {
	body := &hclschema.BodySchema{Attributes: map[string]*hclschema.AttributeSchema{}}
	for _, attr := range attrs {
		arg := argument(attr.Type, attr.Doc)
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

// about is what a table of the page says of a word, or else where there is more.
func (p Golem) about(word string) string {
	row := regexp.MustCompile("(?m)^\\| `" + regexp.QuoteMeta(word) + "\\b[^|]*` \\| (.*?) \\|")
	said := ""
	if m := row.FindStringSubmatch(p.Language); m != nil {
		said = m[1]
	}
	if p.Explains(word) {
		said = strings.TrimSpace(said + fmt.Sprintf("\n\n`golem explain %s` says more.", word))
	}
	return said
}

func (p Golem) body(names ...string) *hclschema.BodySchema {
	body := &hclschema.BodySchema{Attributes: map[string]*hclschema.AttributeSchema{}}
	for _, name := range names {
		body.Attributes[name] = argument(cty.DynamicPseudoType, p.about(name))
	}
	return body
}

// policy is the policy block, by its name.
func (p Golem) policy() map[string]*hclschema.BlockSchema {
	outer, inner := scrolls.PolicyArguments()
	body := p.body(outer...)
	body.Blocks = map[string]*hclschema.BlockSchema{"retry": block("", p.body(inner...), p.about("retry"))}
	return map[string]*hclschema.BlockSchema{"policy": block("", body, p.about("policy"))}
}

// oneOf is a block whose first label says which of some kinds it is.
func (p Golem) oneOf(word string, kinds []scrolls.Kind) *hclschema.BlockSchema {
	b := block("kind", nil, p.about(word))
	b.Labels[0].IsDepKey, b.Labels[0].Completable = true, true
	b.DependentBody = map[hclschema.SchemaKey]*hclschema.BodySchema{}
	for _, kind := range kinds {
		body := bodyWith(kind.Attrs, kind.LabelAttr)
		body.Description = lang.Markdown(kind.Doc)
		b.DependentBody[hclschema.NewSchemaKey(hclschema.DependencyKeys{Labels: []hclschema.LabelDependent{{Index: 0, Value: kind.Name}}})] = body
	}
	return b
}

// functions are the functions of the language as hcl-lang takes them.
func functions() map[string]hclschema.FunctionSignature {
	all := map[string]hclschema.FunctionSignature{}
	for name, f := range scrolls.Functions() {
		takes := make([]cty.Type, len(f.Params()))
		for i, param := range f.Params() {
			takes[i] = param.Type
		}
		returns, err := f.ReturnType(takes)
		if err != nil {
			returns = cty.DynamicPseudoType // which depends on what it is given
		}
		all[name] = hclschema.FunctionSignature{Description: f.Description(), ReturnType: returns, Params: slices.Clone(f.Params()), VarParam: f.VarParam()}
	}
	return all
}
