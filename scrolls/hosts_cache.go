package scrolls

import (
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/funcs"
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
func (l *loader) evalLocal(name string, expr hclsyntax.Expression) (cty.Value, bool) {
	d, ok := l.evalCached(expr, l.ctx)
	l.setTraced(l.module.ctx, "local", name, l.trace(expr, l.ctx))
	if tagged := l.evalTagged(expr, cty.NilVal); tagged != cty.NilVal {
		l.module.taggedLocals[name] = tagged
	}
	if d.id != 0 {
		l.module.derivedIDs[name] = d.id
	}
	if ok && d.id == 0 && l.mayBeMasked(d.value) {
		l.module.definitions["local."+name] = &definition{expr: expr, scope: l.module, ctx: l.ctx}
	}
	return d.value, ok
}

// evalCached evaluates an expression. One that depends only on `hosts` is evaluated once for all hosts.
func (l *loader) evalCached(expr hclsyntax.Expression, ctx *hcl.EvalContext) (derivedValue, bool) {
	inv, key := l.opts.Inventory, l.cacheKey(expr)
	if key != "" {
		if d, known := inv.derivedCache.Load(key); known {
			return d.(derivedValue), true
		}
	}
	value, ok := l.eval(expr, ctx)
	d := derivedValue{value: value}
	if key != "" && ok && value.IsWhollyKnown() && !value.ContainsMarked() { // do not cache secrets: each load must collect its own
		d.id = inv.lastDerivedID.Add(1)
		inv.derivedCache.Store(key, d)
	}
	return d, ok
}

// cacheKey returns the inventory's cache key for expr: its position, its text and the ids of its locals. It returns ""
// if expr uses anything but `hosts`, cached locals and pure functions.
func (l *loader) cacheKey(expr hclsyntax.Expression) string {
	if l.opts.Inventory == nil {
		return ""
	}
	names, file := expr.Variables(), l.result.Files[expr.Range().Filename]
	if len(names) == 0 || file == nil {
		return ""
	}
	var key strings.Builder
	for _, traversal := range names {
		switch root, name := splitReference(traversal); {
		case root == "local" && l.module.derivedIDs[name] != 0:
			key.WriteString(strconv.FormatInt(l.module.derivedIDs[name], 10) + " ")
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
