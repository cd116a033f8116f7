package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// A variable is one variable block.
type variable struct {
	name        string
	block       *hclsyntax.Block
	typ         cty.Type
	isLiteral   bool // a value from the command line or the environment is plain text
	hasInput    bool // its value is not the default
	hasErrors   bool // the block, or a file that may set it, has an error
	defaults    *typeexpr.Defaults
	secret      bool
	isSensitive bool // the block says so; secret is also set by a value from an encrypted file
	nonNull     bool
	isStrict    bool // an attribute that the type lacks is an error
	validations []*hclsyntax.Block
	call        *hclsyntax.Block // the scroll block that includes the module; nil in the root module
}

func (v *variable) hasType() bool { return v.block.Body.Attributes["type"] != nil }

// A variableReader declares the variables of the current module, gives them their values, and validates them.
type variableReader struct {
	opts    *Options
	log     *problemLog
	unknown *unknownValues
	files   *sourceFiles
	exprs   *evaluator

	blankFiles       []string // Scroll.BlankFiles
	placeholders     []string // Scroll.Placeholders
	skippedEncrypted bool     // a variable file was not decrypted

	conversions map[*hclsyntax.Block]*funcs.RecentCalls[conversion] // by the variable's block
}

func newVariableReader(e *evaluator) *variableReader {
	return &variableReader{
		opts: e.opts, log: e.log, unknown: e.unknown, files: e.files, exprs: e, conversions: map[*hclsyntax.Block]*funcs.RecentCalls[conversion]{},
	}
}

// resolveVariables declares the root module's variables, and gives each its value from collectInputs, or its default.
func (r *variableReader) resolveVariables(root *hclsyntax.Body, autoFiles []string) error {
	order := r.declareVariables(root)
	known := map[string]*variable{}
	for _, v := range order {
		known[v.name] = v
	}
	before := len(r.log.diags)
	values, err := r.collectInputs(known, autoFiles)
	if err != nil {
		return err
	}
	for _, d := range r.log.diags[before:] {
		if d.Severity == hcl.DiagError && d.Summary != "Undeclared variable" {
			for _, v := range order { // a variable file has errors; do not also report its variables as missing
				v.hasErrors = true
			}
			break
		}
	}
	r.assignVariables(order, values)
	return nil
}

func (r *variableReader) declareVariables(root *hclsyntax.Body) []*variable {
	known := map[string]*variable{}
	r.exprs.module.declared["var"] = map[string]bool{}
	var order []*variable
	for _, block := range root.Blocks {
		if block.Type != "variable" {
			continue
		}
		v := r.declareVariable(block)
		if v == nil {
			continue
		}
		if other := known[v.name]; other != nil {
			r.log.failConflict(block.DefRange(), other.block.DefRange(), "Duplicate variable", fmt.Sprintf("The variable %q is declared already.", v.name))
			continue
		}
		known[v.name] = v
		r.exprs.module.declared["var"][v.name] = true
		order = append(order, v)
	}
	return order
}

// assignVariables sets the variables' values, and validates them.
func (r *variableReader) assignVariables(order []*variable, values map[string]*variableInput) {
	object := map[string]cty.Value{}
	for _, v := range order {
		value := r.variableValue(v, values[v.name])
		if r.opts.Preview != nil && v.call == nil && values[v.name] == nil {
			value = r.previewVariable(v, value)
		}
		if v.secret {
			r.refuseEmpty(v, values[v.name])
			value = r.exprs.secrets.declare(value.Mark(sensitive))
			delete(r.exprs.module.definitions, "var."+v.name) // the whole value is sensitive, so it must not be masked in parts
			if r.opts.NoteSensitive != nil {
				r.opts.NoteSensitive(v.name)
			}
		} else if v.call == nil { // an inventory may have marked the value
			r.exprs.secrets.declare(value)
		}
		object[v.name] = value
		if input := values[v.name]; input != nil && input.traced != cty.NilVal {
			r.exprs.setTraced(r.exprs.ctx, "var", v.name, markLike(value, input.traced))
		}
	}
	r.exprs.ctx.Variables["var"] = cty.ObjectVal(object)
	r.exprs.module.variables = order
	r.runValidations(false)
}

// refuseEmpty refuses an empty text from the environment or --var for a sensitive variable, unless that is its default. A CI
// system passes a missing secret like this, and no plan would show it. An undo needs only the scroll's name, with AllowUnset.
func (r *variableReader) refuseEmpty(v *variable, input *variableInput) {
	isEmptyText := input != nil && input.expr == nil && input.value == cty.NilVal && input.text == ""
	if !isEmptyText || !v.isLiteral || r.opts.AllowUnset {
		return
	}
	if attr := v.block.Body.Attributes["default"]; attr != nil {
		if value, _ := attr.Expr.Value(nil); value.RawEquals(cty.StringVal("")) { // a default that is no constant is not empty
			return
		}
	}
	r.log.fail("Sensitive variable is empty", fmt.Sprintf(
		"The sensitive variable %q, from %s, is empty, so golem would set an empty secret. Give it a value, unless it may be empty.\n\n"+
			"Write this in its block, to allow that:\n  default = \"\"", v.name, input.source), v.block.DefRange())
}

var variableArguments = []string{"type", "default", "description", "sensitive", "nullable", "strict"}

func (r *variableReader) declareVariable(block *hclsyntax.Block) *variable {
	name, ok := r.log.requireLabel(block)
	if !ok {
		return nil
	}
	if !hclsyntax.ValidIdentifier(name) {
		r.log.fail("Name is not valid", fmt.Sprintf("A variable's name is an identifier; %q is not.", name), block.LabelRanges[0])
		return nil
	}
	v := &variable{name: name, block: block, typ: cty.DynamicPseudoType, isLiteral: true}
	before := len(r.log.diags)
	for _, arg := range sortedAttrs(block.Body) {
		r.readVariableArgument(v, block.Body.Attributes[arg])
	}
	for _, inner := range block.Body.Blocks {
		if inner.Type != "validation" {
			r.log.fail("Unsupported block type", fmt.Sprintf("A variable has no block %q.%s", inner.Type, didYouMean(inner.Type, []string{"validation"})), inner.DefRange())
			continue
		}
		r.log.checkValidation(inner)
		v.validations = append(v.validations, inner)
	}
	v.hasErrors = r.log.diags[before:].HasErrors()
	return v
}

// readVariableArgument reads one argument of a variable block. It leaves default to inputOrDefault.
func (r *variableReader) readVariableArgument(v *variable, attr *hclsyntax.Attribute) {
	switch arg := attr.Name; arg {
	case "type":
		r.readVariableType(v, attr)
	case "sensitive":
		v.isSensitive = r.log.literalBool(attr, false)
		v.secret = v.isSensitive
	case "nullable":
		v.nonNull = !r.log.literalBool(attr, true)
	case "strict":
		v.isStrict = r.log.literalBool(attr, false)
	case "default":
	case "description":
		r.log.checkDescription(attr)
	default:
		r.log.fail("Unsupported argument", fmt.Sprintf("A variable has no argument %q.%s", arg, suggestArgument(arg, variableArguments)), attr.NameRange)
	}
}

func (r *variableReader) readVariableType(v *variable, attr *hclsyntax.Attribute) {
	typ, defaults, diags := typeexpr.TypeConstraintWithDefaults(attr.Expr)
	for _, d := range diags {
		if strings.HasSuffix(d.Detail, "is not a valid type specification.") {
			d.Detail += " The types are string, number, bool, any, list(…), set(…), map(…), tuple([…]) and object({ … }), with optional(…) in it."
		}
	}
	r.log.diags = append(r.log.diags, diags...)
	if !diags.HasErrors() {
		v.typ, v.defaults, v.isLiteral = typ, defaults, typ.IsPrimitiveType()
	}
}

// variableValue returns a variable's value, converted to its type. After an error the result is unknown, which prevents
// follow-up errors.
func (r *variableReader) variableValue(v *variable, g *variableInput) cty.Value {
	if v.hasErrors {
		return cty.UnknownVal(v.typ)
	}
	v.hasInput = g != nil
	value, place, ok := r.inputOrDefault(v, g)
	if !ok {
		return cty.UnknownVal(v.typ)
	}
	if v.secret {
		place = v.block.DefRange() // a snippet of the value's line would reveal it
	}
	overridesDefault := g != nil && v.block.Body.Attributes["default"] != nil
	if value.IsNull() && v.nonNull && overridesDefault {
		return r.variableValue(v, nil) // null selects the default
	}
	c := r.convert(v, value)
	if !r.checkAttributes(v, g, c.dropped, place) {
		return cty.UnknownVal(v.typ)
	}
	typed := c.typed
	if c.err != nil {
		r.log.fail("Wrong type of value", fmt.Sprintf("The variable %q is %s%s.", v.name, describeType(v.typ), v.describeMismatch(c.filled, g, c.err)), place)
		return cty.UnknownVal(v.typ)
	}
	if typed.IsNull() && v.nonNull {
		r.log.fail("Variable is null", fmt.Sprintf("The variable %q is not nullable.", v.name), place)
		return cty.UnknownVal(v.typ)
	}
	if v.call == nil {
		r.files.digest.add("variable", v.name, fmt.Appendf(nil, "%#v", typed))
	}
	return typed
}

// A conversion is the result of giving a value the type of a variable.
type conversion struct {
	dropped       map[string]droppedAttribute // the attributes that the type lacks
	filled, typed cty.Value                   // the value with the type's defaults, before and after the conversion
	err           error
}

// convert gives a value the type of a variable. The instances of a module share the conversion of a large input.
func (r *variableReader) convert(v *variable, value cty.Value) conversion {
	if r.conversions[v.block] == nil {
		r.conversions[v.block] = new(funcs.RecentCalls[conversion])
	}
	return r.conversions[v.block].About(value, func() conversion {
		c := conversion{dropped: map[string]droppedAttribute{}, filled: value}
		collectDropped(value, v.typ, nil, c.dropped)
		if v.defaults != nil && !value.IsNull() {
			c.filled = v.defaults.Apply(value)
		}
		c.typed, c.err = funcs.Convert(c.filled, v.typ)
		return c
	})
}

func (v *variable) describeMismatch(value cty.Value, g *variableInput, err error) string {
	complex := func(t cty.Type) bool { return !t.IsPrimitiveType() }
	switch {
	case v.secret || value.ContainsMarked():
		return ": its sensitive value is not of that type"
	case g != nil && g.spellings != nil:
		return g.describeAnsibleMismatch(v, value, err)
	case g != nil && g.expr == nil && g.value == cty.NilVal && v.isLiteral:
		return fmt.Sprintf("; %s, from %s, is given", quoteBriefly(g.text), g.source)
	case !complex(v.typ) || !complex(value.Type()):
		return fmt.Sprintf("; %s is given", describeValue(value))
	case v.typ.IsTupleType() && value.Type().IsTupleType() && v.typ.Length() != value.Type().Length():
		return fmt.Sprintf(" of %d; one of %d is given", v.typ.Length(), value.Type().Length())
	}
	return ": " + describeConversionError(err)
}

// inputOrDefault returns the value given for a variable, or else its default, with its source position.
func (r *variableReader) inputOrDefault(v *variable, g *variableInput) (value cty.Value, place hcl.Range, ok bool) {
	place = v.block.DefRange()
	attr := v.block.Body.Attributes["default"]
	switch {
	case g != nil && g.whyUnusable != "":
		r.log.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s: %s", v.name, g.source, g.whyUnusable), place)
		return value, place, false
	case g != nil && g.spellings != nil:
		value, ok = r.ansibleInput(v, g)
		return value, place, ok
	case g != nil && g.value != cty.NilVal && g.expr == nil:
		return g.value, place, true
	case g != nil && g.value != cty.NilVal:
		return g.value, g.expr.Range(), g.value != cty.DynamicVal
	case g != nil && g.expr != nil:
		value, ok = r.evalConstant(v, g.expr)
		return value, g.expr.Range(), ok
	case g != nil:
		value, ok = r.parseInputText(v, g)
		return value, place, ok
	case attr != nil:
		value, ok = r.evalConstant(v, attr.Expr)
		return value, attr.Expr.Range(), ok
	}
	if v.call != nil {
		r.failMissingInput(v)
		return value, place, false
	}
	mayBeSecret, takesText := v.secret || r.skippedEncrypted, v.typ == cty.String || v.typ == cty.DynamicPseudoType
	if r.opts.Placeholder != nil && mayBeSecret && takesText {
		return cty.StringVal(r.opts.Placeholder(v.name)), place, true
	}
	needsPlaceholder := r.opts.Validating && v.secret && !r.skippedEncrypted
	if needsPlaceholder && !slices.Contains(r.placeholders, "var."+v.name) {
		r.placeholders = append(r.placeholders, "var."+v.name)
	}
	if r.opts.Offline && mayBeSecret {
		return value, place, false // offline, a missing secret is an unknown value, not an error
	}
	if r.opts.AllowUnset || needsPlaceholder { // treat the variable as unknown, like a data block that was not read
		r.unknown.readErrors["var."+v.name] = "it has no value yet"
		return value, place, false
	}
	detail := fmt.Sprintf("The variable %q has no default. Give it with --var %s=…, in a --var-file, or as GOLEM_VAR_%s.", v.name, v.name, v.name)
	if slices.ContainsFunc(r.opts.Environ, func(entry string) bool { return strings.HasPrefix(entry, "TF_VAR_"+v.name+"=") }) {
		detail += fmt.Sprintf(" TF_VAR_%s, which is set, is terraform's.", v.name)
	}
	r.log.fail("Variable is missing", detail, place)
	return value, place, false
}

// failMissingInput reports, at the scroll block, a required module variable that has no value.
func (r *variableReader) failMissingInput(v *variable) {
	at := v.call.DefRange()
	r.log.fail("Variable is missing", fmt.Sprintf("The module %q needs its variable %q, which has no default: write %s = … in the scroll block.", r.exprs.module.displayDir, v.name, v.name), at)
}
