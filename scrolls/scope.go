package scrolls

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// A scope is one instance of a module during a load, with its own variables, locals and child modules. The root scope
// is the scroll that the user named.
type scope struct {
	parent *scope // the including module; nil for the root
	// dir is the absolute directory against which file names are resolved. displayDir is its name in messages and the
	// digest: relative to the root module, and "" for the root.
	dir, displayDir string
	path            string    // path of the scroll block that includes the module
	includedAt      hcl.Range // the header of that block
	body            *hclsyntax.Body
	variables       []*variable
	// declared holds the declared names under "var", "local" and "scroll".
	declared map[string]map[string]bool
	// derivedIDs holds the cache id (derivedValue.id) of each local that depends only on `hosts`.
	derivedIDs map[string]int64
	// definitions has the expressions of the sensitive locals and inputs, by names like "local.x" and "var.x".
	definitions map[string]*definition
	// modules are the child modules, by the paths of their scroll blocks.
	modules map[string]*scope
	// instances caches, by path, the instances of the scroll blocks that were evaluated for their outputs.
	instances     map[string][]instance
	tracedOutputs map[string]cty.Value      // the outputs, each with its funcs.TraceMark
	standIns      map[string]cty.ValueMarks // the postponed secrets that each data block derives from, by dataName
	outputs       cty.Value
	ctx           *hcl.EvalContext
	// taggedLocals and taggedInstances hold the results of evalTagged for locals, and for `each` by block and key.
	taggedLocals    map[string]cty.Value
	taggedInstances map[*hclsyntax.Block]map[string]cty.Value
	receivedPaths   []*passedPath
}

func (e *evaluator) newScope(parent *scope, dir, shown, path string, body *hclsyntax.Body) *scope {
	s := &scope{
		parent: parent, dir: dir, displayDir: shown, path: path, body: body, derivedIDs: map[string]int64{}, definitions: map[string]*definition{},
		declared: map[string]map[string]bool{}, modules: map[string]*scope{}, instances: map[string][]instance{}, outputs: cty.EmptyObjectVal, tracedOutputs: map[string]cty.Value{},
		taggedLocals: map[string]cty.Value{}, taggedInstances: map[*hclsyntax.Block]map[string]cty.Value{}, standIns: map[string]cty.ValueMarks{},
	}
	var functions map[string]function.Function
	if parent == nil {
		functions = e.fastFunctions()
	} else {
		functions = parent.root().ctx.Functions
	}
	s.ctx = &hcl.EvalContext{Functions: functions, Variables: map[string]cty.Value{
		"host": e.facts, "hosts": e.opts.Inventory.hostsValue(), "path": cty.ObjectVal(map[string]cty.Value{
			"module": cty.StringVal("."), "root": cty.StringVal(s.pathToRoot()),
		}),
	}}
	return s
}

func (s *scope) root() *scope {
	for s.parent != nil {
		s = s.parent
	}
	return s
}

// pathToRoot returns the root module's directory, relative to this module's.
func (s *scope) pathToRoot() string {
	rel, err := filepath.Rel(s.dir, s.root().dir)
	if err != nil {
		return s.root().dir
	}
	return filepath.ToSlash(rel)
}

// enterRoot makes the root module the current one. File names are then relative to dir.
func (e *evaluator) enterRoot(dir string, body *hclsyntax.Body) {
	e.module = e.newScope(nil, dir, "", "", body)
	e.ctx = e.module.ctx
}

// enterScope sets the current module and evaluation context. The returned function restores the previous ones.
func (e *evaluator) enterScope(s *scope, ctx *hcl.EvalContext) (leave func()) {
	was, wasCtx := e.module, e.ctx
	e.module, e.ctx = s, ctx
	return func() { e.module, e.ctx = was, wasCtx }
}

func (e *evaluator) absPath(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(e.module.dir, name)
}

// digestName returns a file's name for the digest. It includes the module's directory, since two modules may use the
// same relative name.
func (e *evaluator) digestName(name string) string {
	if e.module == nil || e.module.displayDir == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(e.module.displayDir, name)
}

// title returns the module's name for the start of an error message.
func (s *scope) title() string {
	if s.displayDir == "" {
		return "The scroll"
	}
	return fmt.Sprintf("The module %q", s.displayDir)
}

// callSiteOr returns the position of the scroll block that includes the current module, or at in the root module.
// Errors point at that block because the user can change the module's inputs there.
func (e *evaluator) callSiteOr(at hcl.Range) hcl.Range { return cmp.Or(e.module.includedAt, at) }
