package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// resolveNames evaluates a module's locals, data blocks and child modules, which may refer to each other in any order.
func (m *moduleLoader) resolveNames(body *hclsyntax.Body) {
	w := &definitionEvaluator{
		log: m.log, exprs: m.exprs, modules: m, locals: m.localAttrs(body), data: m.data.dataBlocks(body),
		calls: map[string]*moduleCall{}, values: map[string]cty.Value{},
		done: map[string]bool{}, failed: map[string]bool{}, visiting: map[string]bool{},
	}
	w.findCalls(body, nil, nil)
	m.exprs.module.declared["local"], m.exprs.module.declared["scroll"] = map[string]bool{}, map[string]bool{}
	for name := range w.locals {
		m.exprs.module.declared["local"][name] = true
	}
	for _, s := range w.calls {
		m.exprs.module.declared["scroll"][s.labels[0]] = true
	}
	for _, name := range slices.Sorted(maps.Keys(w.locals)) {
		w.visit("local."+name, nil)
	}
	for _, s := range w.order {
		w.visit(s.name(), nil)
	}
	for _, name := range slices.Sorted(maps.Keys(w.data)) {
		w.visit(name, nil)
	}
	w.exposeValues(slices.Collect(maps.Keys(w.values)))
}

func (m *moduleLoader) localAttrs(body *hclsyntax.Body) map[string]*hclsyntax.Attribute {
	attrs := map[string]*hclsyntax.Attribute{}
	for _, block := range body.Blocks {
		if block.Type != "locals" {
			continue
		}
		m.log.rejectLabels(block, "A locals block has no label.")
		m.log.rejectBlocks(block.Body, "A locals block holds name = value, and nothing else.")
		for _, name := range sortedAttrs(block.Body) {
			if other := attrs[name]; other != nil {
				m.log.failConflict(block.Body.Attributes[name].NameRange, other.NameRange, "Duplicate local", fmt.Sprintf("%q is written already.", name))
				continue
			}
			attrs[name] = block.Body.Attributes[name]
		}
	}
	return attrs
}

// A moduleCall is a scroll block that has outputs: it has a source, or it has a for_each and contains a block with a
// source.
type moduleCall struct {
	labels     []string // labels of the enclosing blocks, and of the block itself
	block      *hclsyntax.Block
	conditions []*hclsyntax.Attribute // when arguments of the enclosing blocks
}

func (s *moduleCall) name() string { return "scroll." + strings.Join(s.labels, "\x00") }

// A definitionEvaluator evaluates locals, data blocks and modules in dependency order.
type definitionEvaluator struct {
	log     *problemLog
	exprs   *evaluator
	modules *moduleLoader

	locals map[string]*hclsyntax.Attribute
	data   map[string]*hclsyntax.Block
	calls  map[string]*moduleCall // keyed by moduleCall.name
	order  []*moduleCall          // in source order
	values map[string]cty.Value
	done   map[string]bool
	failed map[string]bool // names with an error in their own value or in a dependency
	// visiting has the names on the current path of the search, to detect cycles.
	visiting map[string]bool
}

func (w *definitionEvaluator) findCalls(body *hclsyntax.Body, steps []string, whens []*hclsyntax.Attribute) {
	for _, block := range body.Blocks {
		if block.Type != "scroll" || len(block.Labels) != 1 {
			continue
		}
		below := append(slices.Clone(steps), block.Labels[0])
		if block.Body.Attributes["source"] == nil && block.Body.Attributes["for_each"] == nil {
			inner := whens
			if when := block.Body.Attributes["when"]; when != nil {
				inner = append(slices.Clone(whens), when)
			}
			w.findCalls(block.Body, below, inner)
			continue
		}
		s := &moduleCall{labels: below, block: block, conditions: whens}
		if w.calls[s.name()] != nil || !hasSource(block) {
			continue // readChildren reports duplicates
		}
		w.calls[s.name()] = s
		w.order = append(w.order, s)
	}
}

// hasSource reports whether a scroll block, or one nested in it, includes a module.
func hasSource(block *hclsyntax.Block) bool {
	if block.Body.Attributes["source"] != nil {
		return true
	}
	return slices.ContainsFunc(block.Body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == "scroll" && hasSource(b) })
}

func (w *definitionEvaluator) visit(name string, path []string) {
	if w.done[name] {
		return
	}
	if w.visiting[name] {
		circle := append(slices.Clone(path[slices.Index(path, name):]), name)
		w.failCycle(circle)
		return
	}
	w.visiting[name] = true
	defer delete(w.visiting, name)
	deps, ok := w.deps(name)
	for _, dep := range deps {
		w.visit(dep, append(path, name))
	}
	w.values[name] = cty.DynamicVal
	before := len(w.log.diags)
	if ok && !slices.ContainsFunc(deps, func(dep string) bool { return w.failed[dep] || !w.done[dep] }) {
		w.evaluate(name, deps)
	} else {
		w.failed[name] = true // a dependency has an error, which is already reported
	}
	w.failed[name] = w.failed[name] || w.log.diags[before:].HasErrors()
	w.done[name] = true
}

// failCycle reports a dependency cycle at the declaration of its first name.
func (w *definitionEvaluator) failCycle(names []string) {
	summary, shown := "Values refer to each other in a cycle", strings.ReplaceAll(strings.Join(names, " → "), "\x00", ".")
	if !slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, "local.") }) {
		summary, shown = "Locals refer to each other in a cycle", strings.ReplaceAll(shown, "local.", "")
	}
	at := hcl.Range{}
	if local, ok := strings.CutPrefix(names[0], "local."); ok {
		at = w.locals[local].NameRange
	} else if s := w.calls[names[0]]; s != nil {
		at = s.block.DefRange()
	} else if block := w.data[names[0]]; block != nil {
		at = block.DefRange()
	}
	w.log.fail(summary, shown+". Remove one of these references.", at)
}

// deps returns the names that name depends on directly, sorted.
func (w *definitionEvaluator) deps(name string) (deps []string, ok bool) {
	ok = true
	for _, expr := range w.exprsOf(name) {
		for _, traversal := range expr.Variables() {
			names, whole := w.referencedNames(traversal, name)
			if whole {
				w.log.fail("Local refers to all locals", "A local refers to other locals one by one, as local.NAME: all of them together would include itself.", traversal.SourceRange())
				ok = false
			}
			deps = append(deps, names...)
		}
	}
	slices.Sort(deps)
	return slices.Compact(deps), ok
}

// exprsOf returns the expressions that the named local, data block or module call depends on.
func (w *definitionEvaluator) exprsOf(name string) []hcl.Expression {
	if local, ok := strings.CutPrefix(name, "local."); ok {
		return []hcl.Expression{w.locals[local].Expr}
	}
	if block := w.data[name]; block != nil {
		return callExprs(block)
	}
	s := w.calls[name]
	exprs := callExprs(s.block)
	for _, when := range s.conditions {
		exprs = append(exprs, when.Expr)
	}
	return exprs
}

// callExprs returns the expressions of all arguments except source, in block and in its nested scroll blocks.
func callExprs(block *hclsyntax.Block) []hcl.Expression {
	var exprs []hcl.Expression
	for name, attr := range block.Body.Attributes {
		if name != "source" {
			exprs = append(exprs, attr.Expr)
		}
	}
	for _, inner := range block.Body.Blocks {
		if inner.Type == "scroll" {
			exprs = append(exprs, callExprs(inner)...)
		}
	}
	return exprs
}

// referencedNames returns the locals, data blocks or module calls that a reference matches. whole is true if from is a
// local and refers to the entire `local` object.
func (w *definitionEvaluator) referencedNames(traversal hcl.Traversal, from string) (names []string, whole bool) {
	root, first := splitReference(traversal)
	switch {
	case root == "local" && first == "":
		if strings.HasPrefix(from, "local.") {
			return nil, true
		}
		for name := range w.locals {
			names = append(names, "local."+name)
		}
	case root == "local" && w.locals[first] != nil:
		names = []string{"local." + first}
	case root == "data":
		steps := referenceSteps(traversal)
		for name, block := range w.data {
			if n := min(len(steps), 2); slices.Equal(steps[:n], block.Labels[:n]) {
				names = append(names, name)
			}
		}
	case root == "scroll":
		steps := referenceSteps(traversal)
		for name, s := range w.calls {
			n := min(len(steps), len(s.labels))
			if slices.Equal(steps[:n], s.labels[:n]) {
				names = append(names, name)
			}
		}
	}
	return names, false
}

// referenceSteps returns the names and string keys after a reference's root: a and b for data.a["b"].
func referenceSteps(traversal hcl.Traversal) []string {
	var steps []string
	for _, t := range traversal[1:] {
		switch step := t.(type) {
		case hcl.TraverseAttr:
			steps = append(steps, step.Name)
		case hcl.TraverseIndex:
			if step.Key.Type() != cty.String {
				return steps
			}
			steps = append(steps, step.Key.AsString())
		default:
			return steps
		}
	}
	return steps
}

// evaluate computes the named local, data block or module call. To avoid quadratic time, the context gets only deps.
func (w *definitionEvaluator) evaluate(name string, deps []string) {
	w.exposeValues(deps)
	if local, ok := strings.CutPrefix(name, "local."); ok {
		if value, ok := w.exprs.evalLocal(local, w.locals[local].Expr); ok {
			w.values[name] = value
		}
		return
	}
	if block := w.data[name]; block != nil {
		w.values[name] = w.modules.data.readDataBlock(block)
		return
	}
	s := w.calls[name]
	for _, when := range s.conditions {
		if !w.exprs.evalWhen(when, w.exprs.ctx) {
			w.values[name] = cty.NullVal(cty.DynamicPseudoType)
			return
		}
	}
	w.values[name] = w.modules.blockOutputs(s.block, joinPath(w.exprs.module.path, s.labels...))
}

// joinPath appends steps to a scroll's path. The root's path is "".
func joinPath(path string, steps ...string) string {
	for _, step := range steps {
		if path != "" {
			path += "/"
		}
		path += step
	}
	return path
}

// labelWithKey returns label with the instance's for_each key, like site["a"].
func (i instance) labelWithKey(label string) string {
	if !i.hasKey {
		return label
	}
	return fmt.Sprintf("%s[%q]", label, i.key)
}
