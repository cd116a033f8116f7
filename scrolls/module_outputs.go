package scrolls

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

var outputArguments = []string{"value", "description", "sensitive"}

func (m *moduleLoader) readOutputs(body *hclsyntax.Body) {
	outputs := map[string]cty.Value{}
	first := map[string]*hclsyntax.Block{}
	for _, block := range body.Blocks {
		if block.Type != "output" {
			continue
		}
		name, ok := m.log.requireLabel(block)
		switch {
		case !ok:
			continue
		case !hclsyntax.ValidIdentifier(name):
			m.log.fail("Name is not valid", fmt.Sprintf("An output's name is an identifier; %q is not.", name), block.LabelRanges[0])
			continue
		case first[name] != nil:
			m.log.failConflict(block.DefRange(), first[name].DefRange(), "Duplicate output", fmt.Sprintf("The output %q is declared already.", name))
			continue
		}
		first[name] = block
		outputs[name] = m.evalOutput(block)
	}
	m.exprs.module.outputs = cty.ObjectVal(outputs)
}

// evalOutput evaluates one output block. The result is unknown after an error.
func (m *moduleLoader) evalOutput(block *hclsyntax.Block) cty.Value {
	m.log.rejectBlocks(block.Body, "An output has no blocks in it.")
	secret := false
	for _, arg := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[arg]
		switch arg {
		case "sensitive":
			secret = m.log.literalBool(attr, false)
		case "value":
		case "description":
			m.log.checkDescription(attr)
		default:
			m.log.fail("Unsupported argument", fmt.Sprintf("An output has no argument %q.%s", arg, suggestArgument(arg, outputArguments)), attr.NameRange)
		}
	}
	attr := block.Body.Attributes["value"]
	if attr == nil {
		m.log.fail("Missing argument", "An output needs the argument \"value\".", block.DefRange())
		return cty.DynamicVal
	}
	value, ok := m.exprs.eval(attr.Expr, m.exprs.ctx)
	if !ok {
		return cty.DynamicVal
	}
	if secret {
		value = m.exprs.secrets.declare(value.Mark(sensitive))
	}
	if caller := m.exprs.module.parent; caller != nil {
		m.exprs.recordPassedPaths(attr.Expr, cty.NilVal, caller, secret)
	}
	m.exprs.traceOutput(block.Labels[0], attr.Expr, value)
	return value
}

// blockOutputs loads the modules in a scroll block, and returns the block's value in expressions: the module's outputs,
// or an object of the nested blocks' values. With for_each, it returns an object of those by key. An instance whose
// when is false is null.
func (m *moduleLoader) blockOutputs(block *hclsyntax.Block, path string) cty.Value {
	before := len(m.log.diags)
	byKey := map[string]cty.Value{}
	since := len(m.unknown.reasons)
	all := m.exprs.instances(block)
	m.exprs.module.instances[path] = all
	if m.unknown.scrolls[path] = len(m.unknown.reasons) > since; m.unknown.scrolls[path] {
		return cty.DynamicVal
	}
	dir, label := splitPath(path)
	for _, i := range all {
		value := cty.NullVal(cty.DynamicPseudoType)
		if !i.isDisabled {
			value = m.instanceOutputs(block, joinPath(dir, i.labelWithKey(label)), i.ctx)
		}
		if !i.hasKey {
			return value
		}
		byKey[i.key] = value
	}
	if m.log.diags[before:].HasErrors() {
		return cty.DynamicVal
	}
	return cty.ObjectVal(byKey)
}

// instanceOutputs is blockOutputs for one instance.
func (m *moduleLoader) instanceOutputs(block *hclsyntax.Block, path string, ctx *hcl.EvalContext) cty.Value {
	defer m.exprs.enterScope(m.exprs.module, ctx)()
	if block.Body.Attributes["source"] != nil {
		s := m.loadModule(block, path)
		if s == nil {
			return cty.DynamicVal
		}
		m.exprs.module.modules[path] = s
		return s.outputs
	}
	below := map[string]cty.Value{}
	for _, inner := range block.Body.Blocks {
		if inner.Type == "scroll" && len(inner.Labels) == 1 && hasSource(inner) {
			below[inner.Labels[0]] = m.blockOutputs(inner, joinPath(path, inner.Labels[0]))
		}
	}
	return cty.ObjectVal(below)
}

func splitPath(path string) (dir, last string) {
	at := strings.LastIndexByte(path, '/')
	if at < 0 {
		return "", path
	}
	return path[:at], path[at+1:]
}
