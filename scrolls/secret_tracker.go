package scrolls

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
	"golem/scrolls/mask"
)

// A secretTracker learns the sensitive values of one load, and tells each glyph which of them it contains (docs/design/secrets.md).
// A cty mark covers a whole argument, but a program may print only the password in it.
type secretTracker struct {
	// finder has the secrets, and the lines and values inside the declared ones. isSecret tells the former from the latter.
	finder   mask.Finder
	isSecret map[string]bool
	// isDeclared has the texts that the scroll declares as sensitive.
	isDeclared map[string]bool
	// isPublic has the texts that entered a sensitive expression without a mark. Unless declared, they are no secrets.
	isPublic map[string]bool
	// isScanned has the references that were already searched for secrets.
	isScanned map[scopedReference]bool
	// isMarked tells whether the last large results contain a mark.
	isMarked funcs.RecentCalls[bool]
}

// A scopedReference is one reference in one instance of a module.
type scopedReference struct {
	scope *scope
	expr  hcl.Expression
}

func newSecretTracker() *secretTracker {
	return &secretTracker{
		isSecret: map[string]bool{}, isDeclared: map[string]bool{}, isPublic: map[string]bool{}, isScanned: map[scopedReference]bool{},
	}
}

// declare records that the scroll explicitly declares the marked strings in value sensitive. They then remain secret
// even if a public string is equal, and so do the values inside them. It returns value.
func (t *secretTracker) declare(value cty.Value) cty.Value {
	walkScalars(value, false, func(text string, isMarked bool) {
		if !isMarked || t.isDeclared[text] {
			return
		}
		t.isDeclared[text], t.isDeclared[trimSecretPart(text)] = true, true
		contents := mask.ContentsOf(text)
		for _, credential := range contents.Credentials {
			t.addSecret(credential)
		}
		for _, piece := range contents.Others {
			t.finder.Add(piece)
		}
	})
	return value
}

func (t *secretTracker) addSecret(text string) {
	t.isSecret[text] = true
	t.finder.Add(text)
}

// collect records the sensitive values from which the result of an expression in module was computed.
//
// Marks also spread to public values: merge marks a whole map for one marked argument, and a condition marks its
// result. So a value that entered the expression unmarked is not a secret, unless the scroll declares it as one.
func (t *secretTracker) collect(module *scope, expr hcl.Expression, ctx *hcl.EvalContext, result cty.Value) {
	node, ok := expr.(hclsyntax.Node)
	if !ok || !t.isMarked.About(result, result.ContainsMarked) {
		return
	}
	values := []cty.Value{result}
	evaluate := func(part hcl.Expression) (cty.Value, bool) {
		value, diags := part.Value(ctx)
		if diags.HasErrors() { // a subexpression inside a loop cannot be evaluated outside it
			return cty.NilVal, false
		}
		values = append(values, value)
		return value, true
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ScopeTraversalExpr:
			// Scan each reference only once, except each.*: all instances of a block may index the same large map.
			if at := (scopedReference{module, n}); !t.isScanned[at] {
				t.isScanned[at] = n.Traversal.RootName() != "each"
				evaluate(n)
			}
		case *hclsyntax.LiteralValueExpr:
			values = append(values, n.Val)
		case *hclsyntax.TemplateExpr:
			if n != node {
				evaluate(n)
			}
			for _, part := range n.Parts {
				evaluate(part)
			}
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "sensitive" {
				value, ok := evaluate(n)
				if !ok {
					value = result
				}
				t.declare(value)
			} else if result.CanIterateElements() {
				for _, arg := range n.Args {
					if _, reference := arg.(*hclsyntax.ScopeTraversalExpr); !reference {
						evaluate(arg)
					}
				}
			}
		}
		return nil
	})
	t.classify(values)
}

// classify records the unmarked strings in values as public, and the remaining marked ones as secrets.
func (t *secretTracker) classify(values []cty.Value) {
	var marked []string
	for _, value := range values {
		walkScalars(value, false, func(text string, isMarked bool) {
			text = trimSecretPart(text)
			if isMarked {
				marked = append(marked, text)
			} else {
				t.isPublic[text] = true
			}
		})
	}
	for _, text := range marked {
		if t.isDeclared[text] || !t.isPublic[text] {
			t.addSecret(text)
		}
	}
}

// annotate completes g.SecretParts and sets g.SecretPieces. It adds only texts that can be decoded from g's sensitive
// arguments, because the glyph is sent to a host and stored there. So the source of a hash is never added.
func (t *secretTracker) annotate(g *Glyph) {
	if len(g.Secret) == 0 {
		return
	}
	pieces := map[string]bool{}
	for _, attr := range g.Secret {
		walkTexts(g.sensitivePart(attr), func(text string) {
			for _, found := range t.finder.In(text) {
				if t.isSecret[found] {
					g.SecretParts = append(g.SecretParts, found)
				} else if !t.isPublic[found] {
					pieces[found] = true
				}
			}
		})
	}
	for _, line := range g.SecretTexts() { // the redactor takes these from the arguments
		delete(pieces, line)
	}
	slices.Sort(g.SecretParts)
	g.SecretParts, g.SecretPieces = slices.Compact(g.SecretParts), slices.Sorted(maps.Keys(pieces))
}

// walkScalars calls do for each string and number in value. marked means that an enclosing collection is sensitive.
func walkScalars(value cty.Value, marked bool, do func(text string, marked bool)) {
	marked = marked || value.IsMarked()
	switch value, _ = value.Unmark(); {
	case !value.IsKnown() || value.IsNull():
	case value.CanIterateElements():
		for _, element := range value.AsValueSlice() {
			walkScalars(element, marked, do)
		}
	case value.Type() == cty.String:
		do(value.AsString(), marked)
	case value.Type() == cty.Number && numbersInRange(value):
		do(formatNumber(value.AsBigFloat()).String(), marked)
	}
}

// walkTexts calls do for each string and number in the value of an argument.
func walkTexts(value any, do func(text string)) {
	switch v := value.(type) {
	case string:
		do(v)
	case json.Number:
		do(v.String())
	case []any:
		for _, element := range v {
			walkTexts(element, do)
		}
	case map[string]any:
		for _, element := range v {
			walkTexts(element, do)
		}
	}
}
