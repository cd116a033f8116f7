package funcs

import (
	"reflect"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/customdecode"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// Fast returns the functions of Pure, for one load. They give the same results, but a loop does not pay for a large
// argument in each round (docs/design/growth.md). They declare no types, so editor support uses those of Pure.
func Fast() map[string]function.Function {
	all, shortcuts := Pure(), newShortcuts()
	for name, fn := range all {
		body := Remembering(converting(fn, withUnifiedArgs(name, fn.Call)))
		if shortcut := shortcuts[name]; shortcut != nil {
			body = withShortcut(fn, shortcut, body)
		}
		all[name] = withBoxedArgs(fn, body)
	}
	all["try"], all["can"] = newAttemptFuncs()
	return all
}

// FastWithReturnType is WithReturnType for a function that need not look at all of a large argument. Each parameter
// must be primitive, or allow marks.
func FastWithReturnType(t cty.Type, takes params, body Body) function.Function {
	fn := WithReturnType(t, takes, body)
	return withBoxedArgs(fn, withShortcut(fn, always(body), converting(fn, fn.Call)))
}

// withBoxedArgs returns a function with the parameters of fn, whose arguments reach body unchecked. cty walks the whole
// of each argument in search of marks, but does not look into a box.
func withBoxedArgs(fn function.Function, body Body) function.Function {
	return withParamsOfType(fn, boxType, func(boxes []cty.Value) (cty.Value, error) {
		args := make([]cty.Value, len(boxes))
		for i, box := range boxes {
			args[i] = *box.EncapsulatedValue().(*cty.Value)
		}
		return body(args)
	})
}

// withParamsOfType returns a function whose parameters have the names of those of fn, and one type.
func withParamsOfType(fn function.Function, t cty.Type, body Body) function.Function {
	spec := &function.Spec{
		Type: function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) { return body(args) },
	}
	for _, p := range fn.Params() {
		spec.Params = append(spec.Params, function.Parameter{Name: p.Name, Type: t, AllowMarked: true})
	}
	if rest := fn.VarParam(); rest != nil {
		spec.VarParam = &function.Parameter{Name: rest.Name, Type: t, AllowMarked: true}
	}
	return function.New(spec)
}

// boxType is a capsule for any value. HCL puts each argument for a parameter of this type into one.
var boxType = newBoxType()

func newBoxType() (box cty.Type) {
	decode := customdecode.CustomExpressionDecoderFunc(func(expr hcl.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
		value, diags := expr.Value(ctx)
		return cty.CapsuleVal(box, &value), diags
	})
	return cty.CapsuleWithOps("value", reflect.TypeFor[cty.Value](), &cty.CapsuleOps{
		ExtensionData: func(key any) any {
			if key == customdecode.CustomExpressionDecoder {
				return decode
			}
			return nil
		},
	})
}

// parameterOf returns a function that gives the parameter of fn for an argument's position.
func parameterOf(fn function.Function) func(position int) *function.Parameter {
	fixed, rest := fn.Params(), fn.VarParam()
	return func(position int) *function.Parameter {
		if position < len(fixed) {
			return &fixed[position]
		}
		return rest
	}
}

// converting returns a Body that converts its arguments to the parameter types of fn, and then calls body.
func converting(fn function.Function, body Body) Body {
	parameter := parameterOf(fn)
	return func(args []cty.Value) (_ cty.Value, err error) {
		converted := make([]cty.Value, len(args))
		for i, arg := range args {
			if to := parameter(i).Type; to == cty.DynamicPseudoType {
				converted[i] = arg
			} else if converted[i], err = Convert(arg, to); err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
		}
		return body(converted)
	}
}

// withShortcut returns a Body that tries a shortcut before it calls full. It leaves all cases to full that cty
// handles before a function's body: null and unknown arguments, and marks that the parameter does not take.
func withShortcut(fn function.Function, try shortcut, full Body) Body {
	parameter := parameterOf(fn)
	return converting(fn, func(args []cty.Value) (cty.Value, error) {
		for i, arg := range args {
			p := parameter(i)
			isPresent := arg.IsKnown() && (p.AllowNull || !arg.IsNull())
			hasUnwantedMark := arg.IsMarked() && !p.AllowMarked && p.Type.IsPrimitiveType()
			if !isPresent || hasUnwantedMark {
				return full(args)
			}
		}
		if result, ok, err := try(args); ok {
			return result, err
		}
		return full(args)
	})
}
