package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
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
func (e *evaluator) callArgument(block *hclsyntax.Block, path, name string) *hclsyntax.Attribute {
	attr := block.Body.Attributes[name]
	if module := e.module.modules[path]; attr != nil && module != nil && isInput(name, module.body) {
		return nil
	}
	return attr
}

// evalPublicArgument evaluates a scroll block's argument that must not be sensitive. ok is false for null, and after an
// error.
func (e *evaluator) evalPublicArgument(attr *hclsyntax.Attribute) (value cty.Value, ok bool) {
	value, ok = e.evalPublic(attr.Expr, e.ctx)
	if !ok || value.IsNull() {
		return value, false
	}
	if value.ContainsMarked() {
		e.log.fail("Argument is sensitive", fmt.Sprintf("%q says what golem does, which is shown; it cannot come from a sensitive value.", attr.Name), attr.Expr.Range())
		return value, false
	}
	return value, true
}

// A moduleLoader builds the tree of modules. For each module it evaluates the variables, locals, data blocks and
// outputs, but no glyphs.
type moduleLoader struct {
	log       *problemLog
	unknown   *unknownValues
	budget    *budget
	files     *sourceFiles
	exprs     *evaluator
	variables *variableReader
	data      *dataReader

	bodies map[string]*hclsyntax.Body // the parsed modules, by directory
}

func newModuleLoader(e *evaluator, variables *variableReader, data *dataReader) *moduleLoader {
	return &moduleLoader{
		log: e.log, unknown: e.unknown, budget: e.budget, files: e.files, exprs: e, variables: variables, data: data,
		bodies: map[string]*hclsyntax.Body{},
	}
}

// loadRoot evaluates the variables, locals, modules and outputs of the root module.
func (m *moduleLoader) loadRoot(root *hclsyntax.Body, varFiles []string) error {
	dir, err := filepath.EvalSymlinks(m.files.dir)
	if err != nil {
		dir = m.files.dir
	}
	m.exprs.enterRoot(dir, root)
	if err := m.variables.resolveVariables(root, varFiles); err != nil {
		return err
	}
	m.evalDefinitions(root)
	return nil
}

// evalDefinitions evaluates the locals, data blocks, child modules and outputs of the current module, once its variables
// have their values.
func (m *moduleLoader) evalDefinitions(body *hclsyntax.Body) {
	for _, step := range []func(){func() { m.resolveNames(body) }, m.variables.runLateValidations, func() { m.readOutputs(body) }} {
		m.log.goOnAfterErrors()
		if !m.budget.isOverLimit {
			step()
		}
	}
	m.log.goOnAfterErrors()
}

// loadModule loads the module of the scroll block at path, and evaluates its variables, locals and outputs. It returns
// nil if the module cannot be read or refuses its inputs, because errors in its glyphs would only follow from that.
func (m *moduleLoader) loadModule(block *hclsyntax.Block, path string) *scope {
	before := len(m.log.diags)
	attr := block.Body.Attributes["source"]
	dir, shown, ok := m.moduleDir(attr)
	if !ok || !m.budget.countDeclared(1, attr.Expr.Range()) {
		return nil
	}
	body, err := m.moduleBody(dir, shown)
	if err != nil {
		m.log.fail("Module cannot be read", Sentence(err), attr.Expr.Range())
	}
	if m.log.diags[before:].HasErrors() {
		return nil
	}
	s := m.exprs.newScope(m.exprs.module, dir, shown, path, body)
	s.includedAt = block.DefRange()
	inputs := m.evalInputs(block, body)
	m.exprs.recordInputPaths(block, s)
	for name, input := range inputs {
		if input.value.Type() == cty.String && m.exprs.mayBeMasked(input.value) {
			s.definitions["var."+name] = &definition{expr: block.Body.Attributes[name].Expr, scope: m.exprs.module, ctx: m.exprs.ctx}
		}
	}
	leave := m.exprs.enterScope(s, s.ctx)
	defer leave()
	m.checkModuleArguments(body)
	m.assignInputs(block, inputs)
	if m.log.diags[before:].HasErrors() {
		return nil
	}
	m.evalDefinitions(body)
	if slices.ContainsFunc(m.log.diags[before:], func(d *hcl.Diagnostic) bool { return d.Summary == invalidVariable }) {
		return nil
	}
	return s
}

// moduleDir resolves a source argument to a directory. The argument must be a constant, so that the module tree is
// evident from the files alone.
func (m *moduleLoader) moduleDir(attr *hclsyntax.Attribute) (dir, shown string, ok bool) {
	wrong := func(summary, format string, args ...any) (string, string, bool) {
		m.log.fail(summary, fmt.Sprintf(format, args...), attr.Expr.Range())
		return "", "", false
	}
	value, diags := attr.Expr.Value(nil)
	if diags.HasErrors() || value.IsNull() || value.Type() != cty.String {
		return wrong("Module source is not a literal string", `Write the source of a module as plain text in quotes: source = "./modules/db".`)
	}
	name := value.AsString()
	switch {
	case strings.HasPrefix(name, "./"), strings.HasPrefix(name, "../"), name == ".", name == "..", filepath.IsAbs(name):
	case strings.Contains(name, "://"), strings.Contains(name, "::"), strings.Contains(name, "@"):
		return wrong("Source is not a directory", "%q is not on this host, and golem fetches no modules: put the directory beside the scroll, and name it as \"./modules/NAME\".", name)
	case strings.Contains(name, `\`):
		return wrong("Source is not a directory", `Write the path with forward slashes, like "./modules/db".`)
	case strings.Contains(name, "/") && !isDir(m.exprs.absPath(name)):
		return wrong("Source is not a directory", "There is no directory %q here, and golem fetches no modules: put the directory beside the scroll, and name it as \"./modules/NAME\".", name)
	default:
		return wrong("Source is not a directory", "A module is a directory, relative to this one's: %q begins with neither \"./\" nor \"../\". Did you mean %q?", name, "./"+name)
	}
	dir = m.exprs.absPath(name)
	m.files.trackPath(dir)
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return wrong("Module cannot be read", "%q: %s.", name, unwrapPathError(err))
	}
	depth := 0
	circle := []string{m.moduleTitle(real)}
	for s := m.exprs.module; s != nil; s = s.parent {
		depth++
		circle = append(circle, m.moduleTitle(s.dir))
		if s.dir == real {
			slices.Reverse(circle)
			return wrong("Modules include each other in a cycle", "%s. Remove one of these scroll blocks.", strings.Join(circle, " → "))
		}
	}
	if depth > maxModuleDepth {
		return wrong("Modules are nested too deep", "More than %d modules include one another. Include the inner ones from an outer module.", maxModuleDepth)
	}
	return real, resolvePath(m.exprs.module.displayDir, name), true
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

func (m *moduleLoader) moduleTitle(dir string) string {
	rel, err := filepath.Rel(m.exprs.module.root().dir, dir)
	if err != nil || rel == "." {
		return filepath.Base(dir)
	}
	return rel
}

// moduleBody parses the files of a module, and caches the result.
func (m *moduleLoader) moduleBody(dir, shown string) (*hclsyntax.Body, error) {
	if body := m.bodies[dir]; body != nil {
		return body, nil
	}
	m.files.trackPath(dir)
	st, err := os.Stat(dir)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: %w", shown, unwrapPathError(err))
	case !st.IsDir():
		return nil, fmt.Errorf("%q is not a directory", shown)
	}
	m.files.inputs.add(dir, scrollFilePattern)
	displayDir := resolvePath(m.files.displayDir, shown)
	files, _, err := listSourceFiles(dir, displayDir, true)
	if err == nil {
		files, err = m.files.dropValueFiles(files, displayDir)
	}
	if err != nil {
		return nil, err
	}
	bodies, err := m.files.parseFiles(files, shown)
	if err != nil {
		return nil, err
	}
	if len(bodies) == 0 {
		return nil, errors.New("there is nothing in it that can be read")
	}
	m.bodies[dir] = mergeBodies(bodies)
	return m.bodies[dir], nil
}

// checkModuleArguments rejects unknown top-level arguments in a module. name is allowed, since a module may also be
// applied on its own.
func (m *moduleLoader) checkModuleArguments(body *hclsyntax.Body) {
	for _, key := range sortedAttrs(body) {
		at := body.Attributes[key].NameRange
		switch bare, _, twice := strings.Cut(key, "\x00"); {
		case !slices.Contains(topArguments, bare):
			m.log.fail("Unsupported argument", "At the top of a module only name and claims are arguments."+didYouMean(bare, topArguments), at)
		case twice && bare == "claims":
			m.log.failConflict(at, body.Attributes[bare].NameRange, "Argument written twice", `"claims" is written in another file of this module too. Keep one.`)
		}
	}
}

// evalInputs evaluates the inputs that a scroll block passes to its module.
func (m *moduleLoader) evalInputs(block *hclsyntax.Block, module *hclsyntax.Body) map[string]*variableInput {
	inputs := map[string]*variableInput{}
	for _, name := range sortedAttrs(block.Body) {
		if !isInput(name, module) {
			continue
		}
		attr := block.Body.Attributes[name]
		value, ok := m.exprs.eval(attr.Expr, m.exprs.ctx)
		if !ok {
			value = cty.DynamicVal // the error is already reported
		}
		inputs[name] = &variableInput{value: value, traced: m.exprs.trace(attr.Expr, m.exprs.ctx), expr: attr.Expr, at: attr.NameRange, source: "the scroll block"}
	}
	return inputs
}

// assignInputs assigns the inputs to the module's variables, and rejects undeclared inputs.
func (m *moduleLoader) assignInputs(block *hclsyntax.Block, inputs map[string]*variableInput) {
	order := m.variables.declareVariables(m.exprs.module.body)
	known := map[string]bool{}
	for _, v := range order {
		known[v.name] = true
		v.call = block
	}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		if !known[name] {
			m.log.fail("Undeclared variable", fmt.Sprintf("The module %q declares no variable %q.%s%s", m.exprs.module.displayDir, name,
				hintFor(argumentHints, name), didYouMean(name, slices.Collect(maps.Keys(known)))), inputs[name].at)
		}
	}
	m.variables.assignVariables(order, inputs)
}
