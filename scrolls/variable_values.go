package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"golang.org/x/text/unicode/norm"

	"golem/scrolls/syntax"
)

// A variableInput is a value for a variable from outside its module.
type variableInput struct {
	expr   hcl.Expression
	value  cty.Value // set if already evaluated, as for a module's input
	traced cty.Value // value with funcs.TraceMarks, if it derives from a module output
	at     hcl.Range // position of the input's name
	text   string    // raw text from a flag or the environment
	source string    // the source for messages: "--var", or a file name
	// whyUnusable is the reason why an inventory's value cannot be used, or "".
	whyUnusable string
	spellings   ansibleSpellings // set if the value is from an Ansible inventory
	isShared    bool             // the value is from an HCL inventory, so other scrolls get it, too
}

// evalConstant evaluates a variable's default, or its value in a file. References and functions are not allowed.
func (r *variableReader) evalConstant(v *variable, expr hcl.Expression) (cty.Value, bool) {
	value, diags := expr.Value(nil)
	if diags.HasErrors() && v.secret {
		r.log.fail("Variable cannot be read", fmt.Sprintf("The value of the sensitive variable %q, in %s, is not a constant.", v.name, expr.Range().Filename), v.block.DefRange())
		return value, false
	}
	for _, d := range diags {
		r.log.diags = append(r.log.diags, explainNotConstant(d, expr))
	}
	return value, !diags.HasErrors()
}

// parseInputText parses a value from the command line or the environment: as a literal string for a primitive type, and
// otherwise as an expression.
func (r *variableReader) parseInputText(v *variable, g *variableInput) (cty.Value, bool) {
	if !utf8.ValidString(g.text) || !norm.NFC.IsNormalString(g.text) {
		r.log.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s, is not UTF-8 text in Unicode's normal form C, so that HCL would change its bytes.", v.name, g.source), v.block.DefRange())
		return cty.NilVal, false
	}
	if v.isLiteral {
		return cty.StringVal(g.text), true
	}
	if err := syntax.Check([]byte(g.text), g.source); err != nil {
		r.log.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s: %s.", v.name, g.source, err), v.block.DefRange())
		return cty.NilVal, false
	}
	expr, diags := hclsyntax.ParseExpression([]byte(g.text), g.source, hcl.InitialPos)
	var value cty.Value
	if !diags.HasErrors() {
		value, diags = expr.Value(nil)
	}
	if !diags.HasErrors() {
		return value, true
	}
	shown := quoteBriefly(g.text)
	if v.secret {
		shown = "its sensitive value"
	}
	r.log.fail("Variable cannot be read", fmt.Sprintf("The variable %q is %s; %s, from %s, is not a constant expression. %s", v.name, describeType(v.typ), shown, g.source, quotingHint), v.block.DefRange())
	return cty.NilVal, false
}

const quotingHint = `Write text in it in quotes: ["a", "b"].`

// collectInputs collects variable values from the environment, files, the inventory and flags. Later sources override
// earlier ones.
func (r *variableReader) collectInputs(known map[string]*variable, autoFiles []string) (map[string]*variableInput, error) {
	values := map[string]*variableInput{}
	const prefix = "GOLEM_VAR_"
	for _, entry := range r.opts.Environ {
		name, text, ok := strings.Cut(entry, "=")
		if name, found := strings.CutPrefix(name, prefix); ok && found && known[name] != nil {
			values[name] = &variableInput{text: text, source: prefix + name}
		}
	}
	for _, file := range autoFiles {
		if err := r.readVarFile(file, known, values, false); err != nil {
			return nil, err
		}
	}
	if err := r.addInventoryVariables(known, values); err != nil {
		return nil, err
	}
	for _, file := range r.opts.VarFiles {
		if err := r.readVarFile(file, known, values, false); err != nil {
			return nil, err
		}
	}
	for _, entry := range r.opts.Vars {
		name, text, ok := strings.Cut(entry, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("read --var %s: it is not NAME=VALUE", name)
		}
		if known[name] == nil && r.isForOtherScroll(name) {
			continue
		}
		if known[name] == nil {
			return nil, fmt.Errorf("read --var %s: the scroll declares no such variable%s", name, suggestVariable(name, slices.Sorted(maps.Keys(known))))
		}
		values[name] = &variableInput{text: text, source: "--var"}
	}
	return values, nil
}

// suggestVariable returns a hint for an unknown variable: the closest match, or the list of declared variables.
func suggestVariable(name string, known []string) string {
	switch like := Likeliest(name, known); {
	case len(known) == 0:
		return ", nor any other"
	case like != "":
		return fmt.Sprintf("; did you mean %q?", like)
	}
	return "; it declares " + strings.Join(known, ", ")
}

// addInventoryVariables adds the host's inventory variables to values. It ignores those that the scroll does not
// declare.
func (r *variableReader) addInventoryVariables(known map[string]*variable, values map[string]*variableInput) error {
	if r.opts.Member == nil {
		return nil
	}
	if inv := r.opts.Inventory; inv != nil && inv.file != nil && !hasSecretVariable(known) {
		r.files.byName[inv.Path] = inv.file
	}
	for _, source := range r.opts.Member.vars {
		for name, g := range source.values {
			if known[name] != nil {
				values[name] = g
			} else {
				r.warnIfUnused(name, g.expr, hcl.Range{})
			}
		}
		for _, file := range source.files {
			if err := r.readVarFile(file, known, values, true); err != nil {
				return err
			}
		}
	}
	return nil
}
