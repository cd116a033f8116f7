package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

const maxModuleDepth = 32

// callArguments are a scroll block's own arguments. Any others are inputs of its module (see isInput).
var callArguments = []string{"source", "for_each", "when", "needs", "needed_by", "moved_from", "claims"}

// isInput reports whether an argument of a scroll block is an input of its module. needs, needed_by, moved_from and
// claims are inputs only if the module declares a variable of that name.
func isInput(name string, module *hclsyntax.Body) bool {
	switch name {
	case "needs", "needed_by", "moved_from", "claims":
		return slices.ContainsFunc(module.Blocks, func(b *hclsyntax.Block) bool {
			return b.Type == "variable" && slices.Equal(b.Labels, []string{name})
		})
	}
	return !slices.Contains(callArguments, name)
}

// callArgument returns an argument of the scroll block at path; nil if it is not written, or is an input of the block's
// module.
func (l *loader) callArgument(block *hclsyntax.Block, path, name string) *hclsyntax.Attribute {
	attr := block.Body.Attributes[name]
	if module := l.module.modules[path]; attr != nil && module != nil && isInput(name, module.body) {
		return nil
	}
	return attr
}

// evalPublicArgument evaluates a scroll block's argument that must not be sensitive. ok is false for null, and after an
// error.
func (l *loader) evalPublicArgument(attr *hclsyntax.Attribute) (value cty.Value, ok bool) {
	value, ok = l.evalPublic(attr.Expr, l.ctx)
	if !ok || value.IsNull() {
		return value, false
	}
	if value.ContainsMarked() {
		l.fail("Argument is sensitive", fmt.Sprintf("%q says what golem does, which is shown; it cannot come from a sensitive value.", attr.Name), attr.Expr.Range())
		return value, false
	}
	return value, true
}

// loadModule loads the module of the scroll block at path, and evaluates its variables, locals and outputs. It returns
// nil after recording an error.
func (l *loader) loadModule(block *hclsyntax.Block, path string) *scope {
	before := len(l.diags)
	attr := block.Body.Attributes["source"]
	dir, shown, ok := l.moduleDir(attr)
	if !ok || !l.countDeclared(1, attr.Expr.Range()) {
		return nil
	}
	body, err := l.moduleBody(dir, shown)
	if err != nil {
		l.fail("Module cannot be read", Sentence(err), attr.Expr.Range())
	}
	if l.diags[before:].HasErrors() {
		return nil
	}
	s := l.newScope(l.module, dir, shown, path, body)
	s.includedAt = block.DefRange()
	inputs := l.evalInputs(block, body)
	l.recordInputPaths(block, s)
	for name, input := range inputs {
		if input.value.Type() == cty.String && l.mayBeMasked(input.value) {
			s.definitions["var."+name] = &definition{expr: block.Body.Attributes[name].Expr, scope: l.module, ctx: l.ctx}
		}
	}
	leave := l.enterScope(s, s.ctx)
	defer leave()
	l.checkModuleArguments(body)
	l.assignInputs(block, inputs)
	if !l.diags[before:].HasErrors() {
		l.resolveNames(body)
	}
	if !l.diags[before:].HasErrors() {
		l.runLateValidations()
	}
	if l.diags[before:].HasErrors() {
		return nil
	}
	l.readOutputs(body)
	return s
}

// moduleDir resolves a source argument to a directory. The argument must be a constant, so that the module tree is
// evident from the files alone.
func (l *loader) moduleDir(attr *hclsyntax.Attribute) (dir, shown string, ok bool) {
	wrong := func(summary, format string, args ...any) (string, string, bool) {
		l.fail(summary, fmt.Sprintf(format, args...), attr.Expr.Range())
		return "", "", false
	}
	value, diags := attr.Expr.Value(nil)
	if diags.HasErrors() || value.IsNull() || value.Type() != cty.String {
		return wrong("Source is not plain text", `Write the source of a module as plain text in quotes: source = "./modules/db".`)
	}
	name := value.AsString()
	switch {
	case strings.HasPrefix(name, "./"), strings.HasPrefix(name, "../"), name == ".", name == "..", filepath.IsAbs(name):
	case strings.Contains(name, "://"), strings.Contains(name, "::"), strings.Contains(name, "@"):
		return wrong("Source is not a directory", "%q is not on this host, and golem fetches no modules: put the directory beside the scroll, and name it as \"./modules/NAME\".", name)
	case strings.Contains(name, "/") && !isDir(l.absPath(name)):
		return wrong("Source is not a directory", "There is no directory %q here, and golem fetches no modules: put the directory beside the scroll, and name it as \"./modules/NAME\".", name)
	default:
		return wrong("Source is not a directory", "A module is a directory, relative to this one's: %q begins with neither \"./\" nor \"../\". Did you mean %q?", name, "./"+name)
	}
	dir = l.absPath(name)
	l.trackPath(dir)
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return wrong("Module cannot be read", "%q: %s.", name, unwrapPathError(err))
	}
	depth := 0
	circle := []string{l.moduleTitle(real)}
	for s := l.module; s != nil; s = s.parent {
		depth++
		circle = append(circle, l.moduleTitle(s.dir))
		if s.dir == real {
			slices.Reverse(circle)
			return wrong("Modules include each other in a circle", "%s.", strings.Join(circle, " → "))
		}
	}
	if depth > maxModuleDepth {
		return wrong("Modules are nested too deep", "There are more than %d in each other.", maxModuleDepth)
	}
	return real, resolvePath(l.module.displayDir, name), true
}

// resolvePath joins a directory and a name, unless the name is absolute.
func resolvePath(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

func isDir(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

func (l *loader) moduleTitle(dir string) string {
	rel, err := filepath.Rel(l.module.root().dir, dir)
	if err != nil || rel == "." {
		return filepath.Base(dir)
	}
	return rel
}

// moduleBody parses the files of a module, and caches the result.
func (l *loader) moduleBody(dir, shown string) (*hclsyntax.Body, error) {
	if body := l.bodies[dir]; body != nil {
		return body, nil
	}
	l.trackPath(dir)
	st, err := os.Stat(dir)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: %w", shown, unwrapPathError(err))
	case !st.IsDir():
		return nil, fmt.Errorf("%q is not a directory", shown)
	}
	l.inputs.add(dir, scrollFilePattern)
	files, _, err := listSourceFiles(dir, resolvePath(l.displayDir, shown), true)
	if err != nil {
		return nil, err
	}
	bodies, err := l.parseFiles(files, shown)
	if err != nil {
		return nil, err
	}
	if len(bodies) == 0 {
		return nil, errors.New("there is nothing in it that can be read")
	}
	l.bodies[dir] = mergeBodies(bodies)
	return l.bodies[dir], nil
}

// checkModuleArguments rejects unknown top-level arguments in a module. name is allowed, since a module may also be
// applied on its own.
func (l *loader) checkModuleArguments(body *hclsyntax.Body) {
	for _, key := range sortedAttrs(body) {
		at := body.Attributes[key].NameRange
		switch bare, _, twice := strings.Cut(key, "\x00"); {
		case !slices.Contains(topArguments, bare):
			l.fail("Unsupported argument", "At the top of a module only name and claims are arguments."+didYouMean(bare, topArguments), at)
		case twice && bare == "claims":
			l.failConflict(at, body.Attributes[bare].NameRange, "Argument written twice", `"claims" is written in another file of this module too. Keep one.`)
		}
	}
}

// evalInputs evaluates the inputs that a scroll block passes to its module.
func (l *loader) evalInputs(block *hclsyntax.Block, module *hclsyntax.Body) map[string]*variableInput {
	inputs := map[string]*variableInput{}
	for _, name := range sortedAttrs(block.Body) {
		if !isInput(name, module) {
			continue
		}
		attr := block.Body.Attributes[name]
		value, ok := l.eval(attr.Expr, l.ctx)
		if !ok {
			value = cty.DynamicVal // the error is already reported
		}
		inputs[name] = &variableInput{value: value, traced: l.trace(attr.Expr, l.ctx), expr: attr.Expr, at: attr.NameRange, source: "the scroll block"}
	}
	return inputs
}

// assignInputs assigns the inputs to the module's variables, and rejects undeclared inputs.
func (l *loader) assignInputs(block *hclsyntax.Block, inputs map[string]*variableInput) {
	order := l.declareVariables(l.module.body)
	known := map[string]bool{}
	for _, v := range order {
		known[v.name] = true
		v.call = block
	}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		if !known[name] {
			l.fail("Undeclared variable", fmt.Sprintf("The module %q declares no variable %q.%s%s", l.module.displayDir, name,
				hintFor(argumentHints, name), didYouMean(name, slices.Collect(maps.Keys(known)))), inputs[name].at)
		}
	}
	l.assignVariables(order, inputs)
}

var outputArguments = []string{"value", "description", "sensitive"}

func (l *loader) readOutputs(body *hclsyntax.Body) {
	outputs := map[string]cty.Value{}
	first := map[string]*hclsyntax.Block{}
	for _, block := range body.Blocks {
		if block.Type != "output" {
			continue
		}
		name, ok := l.requireLabel(block)
		switch {
		case !ok:
			continue
		case !hclsyntax.ValidIdentifier(name):
			l.fail("Name is not valid", fmt.Sprintf("An output's name is an identifier; %q is not.", name), block.LabelRanges[0])
			continue
		case first[name] != nil:
			l.failConflict(block.DefRange(), first[name].DefRange(), "Duplicate output", fmt.Sprintf("The output %q is declared already.", name))
			continue
		}
		first[name] = block
		outputs[name] = l.evalOutput(block)
	}
	l.module.outputs = cty.ObjectVal(outputs)
}

// evalOutput evaluates one output block. The result is unknown after an error.
func (l *loader) evalOutput(block *hclsyntax.Block) cty.Value {
	l.rejectBlocks(block.Body, "An output has no blocks in it.")
	secret := false
	for _, arg := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[arg]
		switch arg {
		case "sensitive":
			secret = l.literalBool(attr, false)
		case "value":
		case "description":
			l.checkDescription(attr)
		default:
			l.fail("Unsupported argument", fmt.Sprintf("An output has no argument %q.%s", arg, suggestArgument(arg, outputArguments)), attr.NameRange)
		}
	}
	attr := block.Body.Attributes["value"]
	if attr == nil {
		l.fail("Missing argument", "An output needs the argument \"value\".", block.DefRange())
		return cty.DynamicVal
	}
	value, ok := l.eval(attr.Expr, l.ctx)
	if !ok {
		return cty.DynamicVal
	}
	if secret {
		value = l.secrets.declare(value.Mark(sensitive))
	}
	if caller := l.module.parent; caller != nil {
		l.recordPassedPaths(attr.Expr, cty.NilVal, caller, secret)
	}
	l.traceOutput(block.Labels[0], attr.Expr, value)
	return value
}
