package funcs

import (
	"github.com/hashicorp/hcl/v2/ext/customdecode"
	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// newAttemptFuncs returns try and can for Fast. HCL's own search the whole of each result for unknown values.
func newAttemptFuncs() (try, can function.Function) {
	var a attempter
	return withParamsOfType(tryfunc.TryFunc, customdecode.ExpressionClosureType, a.try),
		withParamsOfType(tryfunc.CanFunc, customdecode.ExpressionClosureType, a.can)
}

// An attempter evaluates expressions that may fail, and remembers which large results are wholly known.
type attempter struct{ recent RecentCalls[bool] }

func (a *attempter) try(expressions []cty.Value) (cty.Value, error) {
	for _, expression := range expressions {
		if value, ok := a.attempt(expression); ok {
			return value, nil
		}
	}
	return tryfunc.TryFunc.Call(expressions) // its error lists each failure
}

func (a *attempter) can(expressions []cty.Value) (cty.Value, error) {
	value, ok := a.attempt(expressions[0])
	if ok && !value.IsKnown() {
		return cty.UnknownVal(cty.Bool), nil
	}
	return cty.BoolVal(ok), nil
}

// attempt evaluates an expression. A result with an unknown part is unknown as a whole, since it may still fail.
func (a *attempter) attempt(expression cty.Value) (value cty.Value, ok bool) {
	value, diags := customdecode.ExpressionClosureFromVal(expression).Value()
	if diags.HasErrors() {
		return cty.NilVal, false
	}
	if !a.recent.About(value, value.IsWhollyKnown) {
		return cty.DynamicVal, true
	}
	return value, true
}
