package scrolls

import (
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// exposeValues sets `local`, `scroll` and `data` in the module's evaluation context to hold only the named values.
func (w *definitionEvaluator) exposeValues(names []string) {
	locals := map[string]cty.Value{}
	tree, data := objectTree{}, objectTree{}
	for _, name := range names {
		value, ok := w.values[name]
		if !ok {
			value = cty.DynamicVal // part of a cycle, which visit reports
		}
		if local, ok := strings.CutPrefix(name, "local."); ok {
			locals[local] = value
			continue
		}
		if block := w.data[name]; block != nil {
			data.put(block.Labels, value)
			continue
		}
		tree.put(w.calls[name].labels, value)
	}
	w.exprs.module.ctx.Variables["local"] = cty.ObjectVal(locals)
	w.exprs.module.ctx.Variables["scroll"] = tree.value()
	for label, value := range w.exprs.module.ctx.Variables["scroll"].AsValueMap() {
		w.exprs.setTraced(w.exprs.module.ctx, "scroll", label, w.exprs.traceScroll(joinPath(w.exprs.module.path, label), value))
	}
	if len(w.data) > 0 {
		w.exprs.module.ctx.Variables["data"] = data.value()
		w.exprs.traceData(w.exprs.module.ctx.Variables["data"])
	}
}

// An objectTree builds a nested cty object. Each entry is a cty.Value or another objectTree.
type objectTree map[string]any

func (b objectTree) put(steps []string, value cty.Value) {
	if len(steps) == 1 {
		b[steps[0]] = value
		return
	}
	next, ok := b[steps[0]].(objectTree)
	if !ok {
		next = objectTree{}
		b[steps[0]] = next
	}
	next.put(steps[1:], value)
}

func (b objectTree) value() cty.Value {
	object := map[string]cty.Value{}
	for name, is := range b {
		switch is := is.(type) {
		case cty.Value:
			object[name] = is
		case objectTree:
			object[name] = is.value()
		}
	}
	return cty.ObjectVal(object)
}
