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
	return slices.Sorted(maps.Keys(newLoader(Options{}).functions()))
}

// ExplainFunction returns a function's signature and description, or "" if there is no such function.
func ExplainFunction(name string) string {
	f, ok := newLoader(Options{}).functions()[name]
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
	text := fmt.Sprintf("%s(%s)\n\n", name, strings.Join(takes, ", "))
	if does := f.Description(); does != "" {
		text += does + "\n\n"
	}
	return text + "It works as terraform's function of this name. To try it, run golem console.\n"
}

// Functions returns all functions that a scroll may call, by name.
func Functions() map[string]function.Function { return newLoader(Options{}).functions() }

// PolicyArguments returns the sorted argument names of a policy block, and of its retry block.
func PolicyArguments() (policy, retry []string) {
	return slices.Sorted(maps.Keys(policySettings)), slices.Sorted(maps.Keys(retrySettings))
}
