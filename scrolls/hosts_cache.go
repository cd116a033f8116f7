package scrolls

import (
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

var pureFunctions = sync.OnceValue(funcs.Pure)

// A derivedValue is the value of an expression that depends only on `hosts`. It is the same for every host, so the
// inventory caches it.
type derivedValue struct {
	value cty.Value
	id    int64 // unique within the inventory; 0 if the value is not cached
}

// evalLocal evaluates a local. For expressions that later refer to it, it records the local's cache id (see cacheKey)
// or, if it is sensitive, its defining expression (see masker).
func (e *evaluator) evalLocal(name string, expr hclsyntax.Expression) (cty.Value, bool) {
	d, ok := e.evalCached(expr, e.ctx)
	e.setTraced(e.module.ctx, "local", name, e.trace(expr, e.ctx))
	if tagged := e.evalTagged(expr, cty.NilVal); tagged != cty.NilVal {
		e.module.taggedLocals[name] = tagged
	}
	if d.id != 0 {
		e.module.derivedIDs[name] = d.id
	}
	if ok && d.id == 0 && e.mayBeMasked(d.value) {
		e.module.definitions["local."+name] = &definition{expr: expr, scope: e.module, ctx: e.ctx}
	}
	return d.value, ok
}

// evalCached evaluates an expression. One that depends only on `hosts` is evaluated once for all hosts.
func (e *evaluator) evalCached(expr hclsyntax.Expression, ctx *hcl.EvalContext) (derivedValue, bool) {
	inv, key := e.opts.Inventory, e.cacheKey(expr)
	if key != "" {
		if d, known := inv.derivedCache.Load(key); known {
			return d.(derivedValue), true
		}
	}
	value, ok := e.eval(expr, ctx)
	d := derivedValue{value: value}
	if key != "" && ok && value.IsWhollyKnown() && !value.ContainsMarked() { // do not cache secrets: each load must collect its own
		d.id = inv.lastDerivedID.Add(1)
		inv.derivedCache.Store(key, d)
	}
	return d, ok
}

// cacheKey returns the inventory's cache key for expr: its position, its text and the ids of its locals. It returns ""
// if expr uses anything but `hosts`, cached locals and pure functions.
func (e *evaluator) cacheKey(expr hclsyntax.Expression) string {
	if e.opts.Inventory == nil {
		return ""
	}
	names, file := expr.Variables(), e.files.byName[expr.Range().Filename]
	if len(names) == 0 || file == nil {
		return ""
	}
	var key strings.Builder
	for _, traversal := range names {
		switch root, name := splitReference(traversal); {
		case root == "local" && e.module.derivedIDs[name] != 0:
			key.WriteString(strconv.FormatInt(e.module.derivedIDs[name], 10) + " ")
		case root != "hosts":
			return ""
		}
	}
	if !callsOnlyPure(expr) {
		return ""
	}
	return key.String() + expr.Range().String() + "=" + string(expr.Range().SliceBytes(file.Bytes))
}

func callsOnlyPure(expr hclsyntax.Expression) bool {
	pure := true
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok {
			_, known := pureFunctions()[call.Name]
			pure = pure && known && call.Name != "sensitive"
		}
		return nil
	})
	return pure
}
