package scrolls

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// This file traces module outputs to the glyphs that use them (docs/design/language.md). The rest of the loader treats any cty mark
// as sensitive. So a value that derives from an output has a separate, traced copy with a funcs.TraceMark, and an
// expression that refers to such a value is evaluated a second time, on the copies.

// An OutputUse records that a glyph was computed from an output of a module.
type OutputUse struct {
	Attr   string `json:"attr,omitempty"` // "" for a for_each or when, which decides whether the glyph exists
	Module string `json:"module"`         // path of the module's scroll block
	Hash   string `json:"hash,omitempty"` // hash of the output's name and value; "" if the value is sensitive
}

// A contextRoot identifies the object "scroll", "local", "var" or "each" of one evaluation context.
type contextRoot struct {
	ctx  *hcl.EvalContext
	name string
}

// setTraced stores value, which has funcs.TraceMarks, as the traced copy of root.name in ctx. It ignores cty.NilVal.
func (e *evaluator) setTraced(ctx *hcl.EvalContext, root, name string, value cty.Value) {
	if value == cty.NilVal {
		return
	}
	key := contextRoot{ctx, root}
	if e.traced[key] == nil {
		e.traced[key] = map[string]cty.Value{}
	}
	e.traced[key][name] = value
}

// trace re-evaluates expr so that the result has a funcs.TraceMark for each module output that it derives from. It
// returns cty.NilVal if expr refers to no such value.
func (e *evaluator) trace(expr hclsyntax.Expression, ctx *hcl.EvalContext) cty.Value {
	if len(e.traced) == 0 {
		return cty.NilVal
	}
	child := ctx.NewChild()
	child.Variables = map[string]cty.Value{}
	for _, traversal := range expr.Variables() {
		root, name := splitReference(traversal)
		owner := ctx
		for owner != nil && owner.Variables[root] == cty.NilVal {
			owner = owner.Parent()
		}
		copies := e.traced[contextRoot{owner, root}]
		if copies[name] != cty.NilVal || (name == "" && len(copies) > 0) {
			members := maps.Collect(maps.All(owner.Variables[root].AsValueMap()))
			maps.Copy(members, copies)
			child.Variables[root] = cty.ObjectVal(members)
		}
	}
	if len(child.Variables) == 0 {
		return cty.NilVal
	}
	value, diags := expr.Value(child)
	if diags.HasErrors() { // evaluator.eval reports real errors; assume that the result uses every traced value
		_, marks := cty.ObjectVal(child.Variables).UnmarkDeep()
		return cty.DynamicVal.WithMarks(marks)
	}
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		if index, ok := n.(*hclsyntax.IndexExpr); ok { // in object[key], HCL drops the key's marks; restore them
			key, _ := index.Key.Value(child) // ignore errors: loop variables are not defined in child
			value = value.WithSameMarks(key)
		}
		return nil
	})
	return value
}

// traceOutput stores a copy of an output's value in tracedOutputs, with a funcs.TraceMark that identifies the output.
func (e *evaluator) traceOutput(name string, expr hclsyntax.Expression, value cty.Value) {
	mark := funcs.TraceMark{Module: e.module.path}
	if !value.ContainsMarked() && numbersInRange(cty.UnknownAsNull(value)) {
		mark.Hash = fmt.Sprintf("%.8x", sha256.Sum256([]byte(name+"="+value.GoString())))
	}
	e.module.tracedOutputs[name] = cmp.Or(e.trace(expr, e.ctx), value).Mark(mark)
}

// markLike copies the marks of a module's input to the variable's final value. If the two differ by more than a type
// conversion, as when defaults were filled in, it marks the value as a whole.
func markLike(value, tracedInput cty.Value) cty.Value {
	if typed, err := funcs.Convert(tracedInput, value.Type()); err == nil {
		if bare, _ := typed.UnmarkDeep(); bare.RawEquals(value) {
			return typed
		}
	}
	_, marks := tracedInput.UnmarkDeep()
	return value.WithMarks(marks)
}

// traceScroll returns value, the outputs of the scroll block at path, with a funcs.TraceMark on each output.
func (e *evaluator) traceScroll(path string, value cty.Value) cty.Value {
	if module := e.module.modules[path]; module != nil {
		return cty.ObjectVal(module.tracedOutputs)
	}
	if value.IsNull() || !value.IsKnown() {
		return value
	}
	members, instances := value.AsValueMap(), e.module.instances[path]
	for name, member := range members {
		childPath := joinPath(path, name)
		if len(instances) > 0 && instances[0].hasKey {
			childPath = instance{key: name, hasKey: true}.labelWithKey(path)
		}
		members[name] = e.traceScroll(childPath, member)
	}
	return cty.ObjectVal(members)
}

// traceInstances records the outputs that a block's for_each and when use, and traces each.value.
func (e *evaluator) traceInstances(block *hclsyntax.Block, all []instance) {
	var collection cty.Value
	if attr := block.Body.Attributes["for_each"]; attr != nil {
		collection = e.trace(attr.Expr, e.ctx)
	}
	for n, i := range all {
		if collection != cty.NilVal {
			all[n].uses = appendUses(nil, "", cty.True.WithSameMarks(collection))
			// Indexing fails for a set. That is fine: each.value then equals each.key, and cannot change.
			if element, diags := hcl.Index(collection, cty.StringVal(i.key), nil); !diags.HasErrors() {
				e.setTraced(i.ctx, "each", "value", element)
			}
		}
		if attr := block.Body.Attributes["when"]; attr != nil {
			all[n].uses = appendUses(all[n].uses, "", e.trace(attr.Expr, i.ctx))
		}
	}
}

// glyphUses returns the module outputs that one instance of a glyph block uses, sorted.
func (r *glyphReader) glyphUses(block *hclsyntax.Block, kind *kindInfo, i instance) []OutputUse {
	uses := slices.Concat(r.enclosingUses, i.uses)
	for name, attr := range block.Body.Attributes {
		if kind.attrs[name] != nil {
			uses = appendUses(uses, name, r.exprs.trace(attr.Expr, i.ctx))
		}
	}
	slices.SortFunc(uses, func(a, b OutputUse) int {
		return cmp.Or(cmp.Compare(a.Attr, b.Attr), cmp.Compare(a.Module, b.Module), cmp.Compare(a.Hash, b.Hash))
	})
	return slices.Compact(uses)
}

// appendUses appends an OutputUse of attr for each funcs.TraceMark in traced, which may be cty.NilVal.
func appendUses(uses []OutputUse, attr string, traced cty.Value) []OutputUse {
	if traced == cty.NilVal {
		return uses
	}
	_, marks := traced.UnmarkDeep()
	for mark := range marks {
		if output, ok := mark.(funcs.TraceMark); ok {
			uses = append(uses, OutputUse{attr, output.Module, output.Hash})
		}
	}
	return uses
}
