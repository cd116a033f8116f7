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

// maxModules bounds how deep modules include each other.
const maxModules = 32

// callArguments are those of a scroll block that are no inputs of its module.
var callArguments = []string{"source", "for_each", "when", "needs", "moved_from", "claims"}

// isInput says whether an argument of a scroll block goes to its module. needs, moved_from and claims do where the module
// has such a variable.
func isInput(name string, module *hclsyntax.Body) bool {
	switch name {
	case "needs", "moved_from", "claims":
		return slices.ContainsFunc(module.Blocks, func(b *hclsyntax.Block) bool {
			return b.Type == "variable" && slices.Equal(b.Labels, []string{name})
		})
	}
	return !slices.Contains(callArguments, name)
}

// callArgument returns an argument of the scroll block at path; nil if it is not written, or is an input of the block's module.
func (l *loader) callArgument(block *hclsyntax.Block, path, name string) *hclsyntax.Attribute {
	attr := block.Body.Attributes[name]
	if module := l.in.modules[path]; attr != nil && module != nil && isInput(name, module.body) {
		return nil
	}
	return attr
}

// shownValue evaluates an argument of a scroll that messages show. ok is false for null, and with a mistake noted.
func (l *loader) shownValue(attr *hclsyntax.Attribute) (value cty.Value, ok bool) {
	value, ok = l.publicValue(attr.Expr, l.ctx)
	if !ok || value.IsNull() {
		return value, false
	}
	if value.ContainsMarked() {
		l.fail("Argument is sensitive", fmt.Sprintf("%q says what golem does, which is shown; it cannot come from a sensitive value.", attr.Name), attr.Expr.Range())
		return value, false
	}
	return value, true
}

// include loads the module that a scroll block names, with the inputs that the block gives, as its variables,
// locals and outputs; nil with a mistake noted. path is the block's below the root.
func (l *loader) include(block *hclsyntax.Block, path string) *scope {
	before := len(l.diags)
	attr := block.Body.Attributes["source"]
	dir, shown, ok := l.moduleDir(attr)
	if !ok || !l.more(1, attr.Expr.Range()) {
		return nil
	}
	body, err := l.moduleBody(dir, shown)
	if err != nil {
		l.fail("Module cannot be read", Sentence(err), attr.Expr.Range())
	}
	if l.diags[before:].HasErrors() {
		return nil
	}
	s := l.newScope(l.in, dir, shown, path, body)
	s.includedAt = block.DefRange()
	inputs := l.inputs(block, body)
	for name, input := range inputs {
		if input.value.IsMarked() && input.value.Type() == cty.String {
			s.definitions["var."+name] = &definition{expr: block.Body.Attributes[name].Expr, in: l.in, ctx: l.ctx}
		}
	}
	leave := l.enter(s, s.ctx)
	defer leave()
	l.moduleName(body)
	l.moduleVariables(block, inputs)
	if !l.diags[before:].HasErrors() {
		l.names(body)
	}
	if !l.diags[before:].HasErrors() {
		l.validateLate()
	}
	if l.diags[before:].HasErrors() {
		return nil
	}
	l.readOutputs(body)
	return s
}

// moduleDir is the directory that a source names. It is written out, so that the tree of
// a scroll can be read off its files.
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
	case strings.Contains(name, "/") && !isDir(l.abs(name)):
		return wrong("Source is not a directory", "There is no directory %q here, and golem fetches no modules: put the directory beside the scroll, and name it as \"./modules/NAME\".", name)
	default:
		return wrong("Source is not a directory", "A module is a directory, relative to this one's: %q begins with neither \"./\" nor \"../\". Did you mean %q?", name, "./"+name)
	}
	dir = l.abs(name)
	l.note(dir)
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return wrong("Module cannot be read", "%q: %s.", name, bare(err))
	}
	depth := 0
	circle := []string{l.moduleTitle(real)}
	for s := l.in; s != nil; s = s.above {
		depth++
		circle = append(circle, l.moduleTitle(s.dir))
		if s.dir == real {
			slices.Reverse(circle)
			return wrong("Modules include each other in a circle", "%s.", strings.Join(circle, " → "))
		}
	}
	if depth > maxModules {
		return wrong("Modules are nested too deep", "There are more than %d in each other.", maxModules)
	}
	return real, beneath(l.in.shown, name), true
}

// beneath joins a directory and a name, unless the name is absolute.
func beneath(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

func isDir(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

// moduleTitle is a module's directory as a person calls it.
func (l *loader) moduleTitle(dir string) string {
	rel, err := filepath.Rel(l.in.root().dir, dir)
	if err != nil || rel == "." {
		return filepath.Base(dir)
	}
	return rel
}

// moduleBody reads the files of a module, once for all that include it.
func (l *loader) moduleBody(dir, shown string) (*hclsyntax.Body, error) {
	if body := l.bodies[dir]; body != nil {
		return body, nil
	}
	l.note(dir)
	st, err := os.Stat(dir)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: %w", shown, bare(err))
	case !st.IsDir():
		return nil, fmt.Errorf("%q is not a directory", shown)
	}
	files, _, err := sources(dir, beneath(l.shownDir, shown), true)
	if err != nil {
		return nil, err
	}
	bodies, err := l.parse(files, shown)
	if err != nil {
		return nil, err
	}
	if len(bodies) == 0 {
		return nil, errors.New("there is nothing in it that can be read")
	}
	l.bodies[dir] = merge(bodies)
	return l.bodies[dir], nil
}

// moduleName takes a module's own name for what it is when it is a scroll by itself, and refuses unknown arguments.
func (l *loader) moduleName(body *hclsyntax.Body) {
	for _, key := range sortedAttrs(body) {
		at := body.Attributes[key].NameRange
		switch bare, _, twice := strings.Cut(key, "\x00"); {
		case !slices.Contains(topArguments, bare):
			l.fail("Unsupported argument", "At the top of a module only name and claims are arguments."+didYouMean(bare, topArguments), at)
		case twice && bare == "claims":
			l.clash(at, body.Attributes[bare].NameRange, "Argument written twice", `"claims" is written in another file of this module too. Keep one.`)
		}
	}
}

// inputs evaluates what a scroll block gives its module, in the context of the block.
func (l *loader) inputs(block *hclsyntax.Block, module *hclsyntax.Body) map[string]*given {
	inputs := map[string]*given{}
	for _, name := range sortedAttrs(block.Body) {
		if !isInput(name, module) {
			continue
		}
		attr := block.Body.Attributes[name]
		value, ok := l.value(attr.Expr, l.ctx)
		if !ok {
			value = cty.DynamicVal // the mistake is noted
		}
		inputs[name] = &given{value: value, expr: attr.Expr, at: attr.NameRange, from: "the scroll block"}
	}
	return inputs
}

// moduleVariables gives a module's variables the inputs, and refuses inputs that it does not declare.
func (l *loader) moduleVariables(block *hclsyntax.Block, inputs map[string]*given) {
	order := l.declareAll(l.in.body)
	known := map[string]bool{}
	for _, v := range order {
		known[v.name] = true
		v.call = block
	}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		if !known[name] {
			l.fail("Undeclared variable", fmt.Sprintf("The module %q declares no variable %q.%s%s", l.in.shown, name,
				other(otherArguments, name), didYouMean(name, slices.Collect(maps.Keys(known)))), inputs[name].at)
		}
	}
	l.giveValues(order, inputs)
}

// outputArguments are what an output block holds.
var outputArguments = []string{"value", "description", "sensitive"}

// readOutputs evaluates a module's output blocks.
func (l *loader) readOutputs(body *hclsyntax.Body) {
	outputs := map[string]cty.Value{}
	first := map[string]*hclsyntax.Block{}
	for _, block := range body.Blocks {
		if block.Type != "output" {
			continue
		}
		name, ok := l.label(block)
		switch {
		case !ok:
			continue
		case !hclsyntax.ValidIdentifier(name):
			l.fail("Name is not valid", fmt.Sprintf("An output's name is an identifier; %q is not.", name), block.LabelRanges[0])
			continue
		case first[name] != nil:
			l.clash(block.DefRange(), first[name].DefRange(), "Duplicate output", fmt.Sprintf("The output %q is declared already.", name))
			continue
		}
		first[name] = block
		outputs[name] = l.output(block)
	}
	l.in.outputs = cty.ObjectVal(outputs)
}

// output is the value of one output block; an unknown one after a mistake.
func (l *loader) output(block *hclsyntax.Block) cty.Value {
	l.noBlocks(block.Body, "An output has no blocks in it.")
	secret := false
	for _, arg := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[arg]
		switch arg {
		case "sensitive":
			secret = l.literalBool(attr, false)
		case "value":
		case "description":
			l.description(attr)
		default:
			l.fail("Unsupported argument", fmt.Sprintf("An output has no argument %q.%s", arg, insteadOf(arg, outputArguments)), attr.NameRange)
		}
	}
	attr := block.Body.Attributes["value"]
	if attr == nil {
		l.fail("Missing argument", "An output needs the argument \"value\".", block.DefRange())
		return cty.DynamicVal
	}
	value, ok := l.value(attr.Expr, l.ctx)
	if !ok {
		return cty.DynamicVal
	}
	if secret {
		value = l.declareSecret(value.Mark(sensitive))
	}
	return value
}
