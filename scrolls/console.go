package scrolls

import (
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/syntax"
)

// A Console evaluates expressions with the variables, locals and modules of a scroll.
type Console struct{ exprs *evaluator }

// OpenConsole evaluates a scroll's variables, locals, modules and outputs, but not its glyphs. With an empty path, the
// console has only the host's facts and the functions.
func OpenConsole(path string, o Options) (*Console, error) {
	l := newLoader(o)
	if path == "" {
		empty := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}
		l.files.dir = "."
		l.exprs.enterRoot(".", empty)
		if err := l.variables.resolveVariables(empty, nil); err != nil {
			return nil, err
		}
		l.modules.resolveNames(empty)
		return &Console{l.exprs}, nil
	}
	_, err := l.run(func() error {
		root, varFiles, err := l.files.parseScroll(path)
		if root == nil {
			return err
		}
		return l.modules.loadRoot(root, varFiles)
	})
	if err != nil {
		return nil, err
	}
	return &Console{l.exprs}, nil
}

// Eval evaluates an expression and formats its value as HCL, with sensitive values hidden. Errors in the expression are
// returned as *Diagnostics.
func (c *Console) Eval(text string) (string, error) {
	const name = "the expression"
	if err := syntax.Check([]byte(text), name); err != nil {
		return "", fmt.Errorf("read the expression: %w", err)
	}
	e := c.exprs
	e.log.diags = nil
	expr, diags := hclsyntax.ParseExpression([]byte(text), name, hcl.InitialPos)
	e.log.diags = append(e.log.diags, diags...)
	var value cty.Value
	if !diags.HasErrors() {
		expr = replaceOperators(expr)
		value, _ = e.eval(expr, e.ctx)
	}
	if e.log.diags.HasErrors() {
		e.files.byName[name] = &hcl.File{Bytes: []byte(text)}
		return "", e.log.report(e.files.byName)
	}
	return formatValue(value), nil
}

// Whole reports whether text closes all its brackets and heredocs. If not, the expression continues on the next line.
func Whole(text string) bool {
	tokens, _ := hclsyntax.LexExpression([]byte(text), "", hcl.InitialPos)
	open := 0
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp,
			hclsyntax.TokenTemplateControl, hclsyntax.TokenOHeredoc:
			open++
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd, hclsyntax.TokenCHeredoc:
			open--
		}
	}
	return open <= 0
}

const hidden = Hidden

// unknownPlaceholder is printed in place of a value that depends on unread host data.
const unknownPlaceholder = "(read when the scroll is planned)"

// formatValue formats a value as HCL, with its sensitive parts hidden.
func formatValue(v cty.Value) string {
	if v.IsMarked() {
		return hidden
	}
	shown, err := cty.Transform(v, func(_ cty.Path, v cty.Value) (cty.Value, error) {
		switch {
		case v.IsMarked():
			return cty.StringVal(hidden), nil
		case !v.IsKnown():
			return cty.StringVal(unknownPlaceholder), nil
		}
		return v, nil
	})
	if err != nil { // hiding elements gave a list or map mixed element types
		shown = replaceMarked(v, unknownPlaceholder, func(cty.Value) string { return hidden })
	}
	text := string(hclwrite.Format(hclwrite.TokensForValue(shown).Bytes()))
	switch t := v.Type(); {
	case t.IsSetType():
		return "toset(" + text + ")"
	case t.IsListType():
		return "tolist(" + text + ")"
	case t.IsMapType():
		return "tomap(" + text + ")"
	}
	return text
}

// replaceMarked replaces each marked value in v with text(value), and each unknown one with the text unknown.
// Collections become objects and tuples.
func replaceMarked(v cty.Value, unknown string, text func(marked cty.Value) string) cty.Value {
	switch t := v.Type(); {
	case v.IsMarked():
		return cty.StringVal(text(v))
	case !v.IsKnown():
		return cty.StringVal(unknown)
	case v.IsNull():
		return v
	case t.IsMapType() || t.IsObjectType():
		object := map[string]cty.Value{}
		for name, element := range v.AsValueMap() {
			object[name] = replaceMarked(element, unknown, text)
		}
		return cty.ObjectVal(object)
	case t.IsListType() || t.IsTupleType() || t.IsSetType():
		var list []cty.Value
		for _, element := range v.AsValueSlice() {
			list = append(list, replaceMarked(element, unknown, text))
		}
		return cty.TupleVal(list)
	}
	return v
}

// ErrNoScroll is returned for a directory that contains no scroll files.
var ErrNoScroll = errors.New("there is no .hcl file in it")

// Statement reports whether a console line is neither blank nor a comment.
func Statement(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "//")
}
