package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty/function"
)

// FunctionNames lists the functions of the language.
func FunctionNames() []string {
	return slices.Sorted(maps.Keys(newEvaluator(&Options{}, nil).functions()))
}

// ExplainFunction returns a function's signature and description, or "" if there is no such function.
func ExplainFunction(name string) string {
	f, ok := Functions()[name]
	if !ok {
		return ""
	}
	var takes []string
	for _, param := range f.Params() {
		takes = append(takes, param.Name)
	}
	if more := f.VarParam(); more != nil {
		takes = append(takes, more.Name+"…")
	}
	return fmt.Sprintf("%s(%s)\n\n%s\n\nTo try it, run golem console.\n", name, strings.Join(takes, ", "), f.Description())
}

// Functions returns all functions that a scroll may call, by name. Each has a description.
func Functions() map[string]function.Function {
	all := newEvaluator(&Options{}, nil).functions()
	for name, doc := range functionDocs() {
		f := all[name]
		all[name] = f.WithNewDescriptions(doc, make([]string, len(f.Params())))
	}
	return all
}

// PolicyArguments returns the sorted argument names of a policy block, and of its retry block.
func PolicyArguments() (policy, retry []string) {
	return slices.Sorted(maps.Keys(policySettings)), slices.Sorted(maps.Keys(retrySettings))
}
