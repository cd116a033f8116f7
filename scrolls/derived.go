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

// A derivedValue is that of an expression which derives from `hosts` alone. It is the same for each host, so the inventory
// remembers it.
type derivedValue struct {
	value cty.Value
	id    int64 // tells it from the inventory's others
}

// localValue evaluates a local, and notes whether it is derived.
func (l *loader) localValue(name string, expr hclsyntax.Expression) (cty.Value, bool) {
	d, ok := l.derive(expr, l.ctx)
	if d.id != 0 {
		l.in.derived[name] = d.id
	}
	if ok && d.id == 0 && d.value.ContainsMarked() {
		l.in.definitions["local."+name] = &definition{expr: expr, in: l.in, ctx: l.ctx}
	}
	return d.value, ok
}

// derive evaluates an expression; a derived one only once for all hosts. The id of any other is 0.
func (l *loader) derive(expr hclsyntax.Expression, ctx *hcl.EvalContext) (derivedValue, bool) {
	inv, key := l.o.Inventory, l.derivation(expr)
	if key != "" {
		if d, known := inv.derived.Load(key); known {
			return d.(derivedValue), true
		}
	}
	value, ok := l.value(expr, ctx)
	d := derivedValue{value: value}
	if key != "" && ok && value.IsWhollyKnown() && !value.ContainsMarked() { // each load has to learn of a secret
		d.id = inv.lastDerived.Add(1)
		inv.derived.Store(key, d)
	}
	return d, ok
}

// derivation returns the place and text of an expression with the ids of its locals. It is empty unless the expression reads only `hosts`
// and derived locals: no other name, no file and no secret.
func (l *loader) derivation(expr hclsyntax.Expression) string {
	if l.o.Inventory == nil {
		return ""
	}
	names, file := expr.Variables(), l.s.Files[expr.Range().Filename]
	if len(names) == 0 || file == nil {
		return ""
	}
	var key strings.Builder
	for _, traversal := range names {
		switch root, name := reference(traversal); {
		case root == "local" && l.in.derived[name] != 0:
			key.WriteString(strconv.FormatInt(l.in.derived[name], 10) + " ")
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
