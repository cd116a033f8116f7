package funcs

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	"github.com/zclconf/go-cty/cty/gocty"

	"golem/internal/pattern"
)

const (
	// maxProduct bounds the combinations that setproduct makes.
	maxProduct = 100_000
	// maxIndent bounds the spaces that indent puts before every line.
	maxIndent = 1_000
)

// setProductFunc is terraform's setproduct, limited to maxProduct combinations.
var setProductFunc = function.New(&function.Spec{
	VarParam: &function.Parameter{Name: "sets", Type: cty.DynamicPseudoType, AllowMarked: true, AllowUnknown: true},
	Type:     stdlib.SetProductFunc.ReturnTypeForValues,
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		total := 1
		for i, arg := range args {
			set, _ := arg.Unmark()
			if !set.IsKnown() {
				continue
			}
			if total *= set.LengthInt(); total > maxProduct {
				return cty.NilVal, function.NewArgErrorf(i, "it makes more than %d combinations", maxProduct)
			}
		}
		return stdlib.SetProductFunc.Call(args)
	},
})

// indentFunc is terraform's indent, limited to maxIndent spaces.
var indentFunc = WithReturnType(cty.String, params{
	{Name: "spaces", Type: cty.Number}, {Name: "text", Type: cty.String},
}, func(args []cty.Value) (cty.Value, error) {
	var spaces int
	if gocty.FromCtyValue(args[0], &spaces) != nil || spaces < 0 || spaces > maxIndent {
		return cty.NilVal, function.NewArgErrorf(0, "it is not a whole number from 0 to %d", maxIndent)
	}
	if strings.Count(args[1].AsString(), "\n")*spaces > MaxValue {
		return cty.NilVal, errTooLong
	}
	return stdlib.IndentFunc.Call(args)
})

var errTooLong = fmt.Errorf("what it makes is longer than %d MiB", MaxValue>>20)

// limitFormatWidth wraps format or formatlist to reject widths that would exhaust memory. perElement means that the
// format is applied to each element of a list.
func limitFormatWidth(fn function.Function, perElement bool) function.Function {
	return function.New(&function.Spec{
		Description: fn.Description(), Params: fn.Params(), VarParam: fn.VarParam(), Type: fn.ReturnTypeForValues,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			uses := 1
			for _, arg := range args[1:] {
				if list, _ := arg.Unmark(); perElement && list.IsKnown() && !list.IsNull() && list.CanIterateElements() {
					uses = max(uses, list.LengthInt())
				}
			}
			if format, _ := args[0].Unmark(); format.IsKnown() && totalPadding(format.AsString())*float64(uses) > MaxValue {
				return cty.NilVal, errTooLong
			}
			return fn.Call(args)
		},
	})
}

// formatVerb matches a verb in a format string, and captures its width, precision and letter.
var formatVerb = pattern.Of(`%(?:%|[0#+ -]*(\d*)(?:\.(\d*))?(?:\[\d+\])?([a-zA-Z]))`)

// totalPadding returns how many characters the widths and precisions of a format ask for.
func totalPadding(format string) (total float64) {
	if !strings.ContainsAny(format, "123456789") {
		return 0
	}
	for _, verb := range formatVerb().FindAllStringSubmatch(format, -1) {
		width, _ := strconv.ParseFloat(verb[1], 64) // 0 if there is none, and infinite if it is out of range
		precision, _ := strconv.ParseFloat(verb[2], 64)
		if total += width; verb[3] != "s" && verb[3] != "q" { // a string's precision only truncates it
			total += precision
		}
	}
	return total
}

// replacePattern is replace with a regular expression.
func replacePattern(text cty.Value, expression string, with cty.Value) (cty.Value, error) {
	if found, err := regexp.Compile(expression); err == nil {
		places := len(found.FindAllStringIndex(text.AsString(), -1))
		longest := len(with.AsString()) + strings.Count(with.AsString(), "$")*len(text.AsString())
		if longest > 0 && places > MaxValue/longest {
			return cty.NilVal, errTooLong
		}
	}
	return stdlib.RegexReplace(text, cty.StringVal(expression), with)
}

// joinFunc is terraform's join, with a limit on the result's size.
var joinFunc = function.New(&function.Spec{
	Params:   stdlib.JoinFunc.Params(),
	VarParam: stdlib.JoinFunc.VarParam(),
	Type:     function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		parts := 0
		for _, list := range args[1:] {
			if list.CanIterateElements() {
				parts += list.LengthInt()
			}
		}
		if long := len(args[0].AsString()); long > 0 && parts > MaxValue/long {
			return cty.NilVal, errTooLong
		}
		return stdlib.JoinFunc.Call(args)
	},
})

// Divide and Modulo implement the operators / and %. They reject a divisor of 0.
var (
	Divide = rejectZeroDivisor(stdlib.DivideFunc)
	Modulo = rejectZeroDivisor(stdlib.ModuloFunc)
)

func rejectZeroDivisor(by function.Function) function.Function {
	return function.New(&function.Spec{
		Params: by.Params(),
		Type:   function.StaticReturnType(cty.Number),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if args[1].AsBigFloat().Sign() == 0 {
				return cty.NilVal, errors.New("a number is divided by 0")
			}
			return by.Call(args)
		},
	})
}
