package scrolls

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"golang.org/x/text/unicode/norm"

	"golem/scrolls/internal/syntax"
)

// A given is a value for a variable from outside its module.
type given struct {
	expr  hcl.Expression
	value cty.Value // of expr, where it is worked out already: a module's input
	at    hcl.Range // where the input is named
	text  string    // as spelled, where expr is nil
	from  string    // for messages: "--var", a file's name
	// unusable says why an inventory's value cannot be used; "" if it can.
	unusable string
}

// constant evaluates what a file says a variable is: values, and nothing that refers to others.
func (l *loader) constant(v *variable, expr hcl.Expression) (cty.Value, bool) {
	value, diags := expr.Value(nil)
	if diags.HasErrors() && v.secret {
		l.fail("Variable cannot be read", fmt.Sprintf("The value of the sensitive variable %q, in %s, is not a constant.", v.name, expr.Range().Filename), v.block.DefRange())
		return value, false
	}
	for _, d := range diags {
		l.diags = append(l.diags, constantOnly(d, expr))
	}
	return value, !diags.HasErrors()
}

// spelled reads a value from the command line or the environment: text as it is for a
// variable of a simple type, else an expression.
func (l *loader) spelled(v *variable, g *given) (cty.Value, bool) {
	if !utf8.ValidString(g.text) || !norm.NFC.IsNormalString(g.text) {
		l.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s, is not UTF-8 text in Unicode's normal form C, so that HCL would change its bytes.", v.name, g.from), v.block.DefRange())
		return cty.NilVal, false
	}
	if v.literal {
		return cty.StringVal(g.text), true
	}
	if err := syntax.Check([]byte(g.text), g.from); err != nil {
		l.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s: %s.", v.name, g.from, err), v.block.DefRange())
		return cty.NilVal, false
	}
	expr, diags := hclsyntax.ParseExpression([]byte(g.text), g.from, hcl.InitialPos)
	var value cty.Value
	if !diags.HasErrors() {
		value, diags = expr.Value(nil)
	}
	if !diags.HasErrors() {
		return value, true
	}
	shown := brief(g.text)
	if v.secret {
		shown = "its sensitive value"
	}
	l.fail("Variable cannot be read", fmt.Sprintf("The variable %q is %s; %s, from %s, is not a constant expression. %s", v.name, article(v.typ), shown, g.from, spelling), v.block.DefRange())
	return cty.NilVal, false
}

const spelling = `Write text in it in quotes: ["a", "b"].`

// givens collects values from outside, later sources over earlier ones.
func (l *loader) givens(known map[string]*variable, autoFiles []string) (map[string]*given, error) {
	values := map[string]*given{}
	const prefix = "GOLEM_VAR_"
	for _, entry := range l.o.Environ {
		name, text, ok := strings.Cut(entry, "=")
		if name, found := strings.CutPrefix(name, prefix); ok && found && known[name] != nil {
			values[name] = &given{text: text, from: prefix + name}
		}
	}
	for _, file := range autoFiles {
		if err := l.varFile(file, known, values, false); err != nil {
			return nil, err
		}
	}
	if err := l.memberVariables(known, values); err != nil {
		return nil, err
	}
	for _, file := range l.o.VarFiles {
		if err := l.varFile(file, known, values, false); err != nil {
			return nil, err
		}
	}
	for _, entry := range l.o.Vars {
		name, text, ok := strings.Cut(entry, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("read --var %s: it is not NAME=VALUE", name)
		}
		if known[name] == nil {
			return nil, fmt.Errorf("read --var %s: the scroll declares no such variable%s", name, declaredInstead(name, slices.Sorted(maps.Keys(known))))
		}
		values[name] = &given{text: text, from: "--var"}
	}
	return values, nil
}

// anySecret reports whether one of the variables is sensitive.
func anySecret(known map[string]*variable) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(known)), func(v *variable) bool { return v.secret })
}

// varFile reads a file of name = value lines. One that several scrolls share may name variables that this one lacks.
func (l *loader) varFile(name string, known map[string]*variable, values map[string]*given, shared bool) error {
	src, sealed, err := l.readVariables(name)
	if sealed && l.o.Offline && l.o.Identity == "" {
		l.sealed = true
		return nil
	}
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(src)) == 0 {
		l.s.BlankFiles = append(l.s.BlankFiles, name)
	}
	file, diags := parseFile(src, name)
	if !sealed && !shared && !anySecret(known) {
		l.s.Files[name] = file // a snippet would show the value beside a misspelled name
	} else {
		for _, d := range diags { // the parser quotes what it stumbles over
			if d.Summary == loneReturns {
				continue
			}
			d.Detail = `The file has sensitive values, so its text is not shown. Write name = "value" on each line; within the quotes, ` +
				`write \" for ", \\ for \, $${ for ${ and %%{ for %{.`
		}
	}
	if other := otherLanguage(src, name); diags.HasErrors() && other != "" {
		diags[0].Detail = "A variable file is written in HCL, not in " + other + `. Write name = "value" on each line.`
	}
	l.diags = append(l.diags, diags...)
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok || diags.HasErrors() {
		return nil
	}
	l.noBlocks(body, "A file of variables holds name = value, and nothing else.")
	for _, variable := range sortedAttrs(body) {
		attr := body.Attributes[variable]
		if known[variable] == nil && shared {
			continue
		}
		if known[variable] == nil {
			l.fail("Undeclared variable", fmt.Sprintf("The scroll declares no variable %q.%s", variable, didYouMean(variable, slices.Collect(maps.Keys(known)))), attr.NameRange)
			continue
		}
		known[variable].secret = known[variable].secret || sealed
		values[variable] = &given{expr: attr.Expr, from: name}
	}
	return nil
}

// declaredInstead says which variable is meant, or else which ones there are.
func declaredInstead(name string, known []string) string {
	switch like := Likeliest(name, known); {
	case len(known) == 0:
		return ", nor any other"
	case like != "":
		return fmt.Sprintf("; did you mean %q?", like)
	}
	return "; it declares " + strings.Join(known, ", ")
}
