package scrolls

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"golem/internal/pattern"
)

// inlineTemplate is the name of templatestring's template in messages.
const inlineTemplate = "the template"

// A templateFailure is the first error in a template file.
type templateFailure struct {
	name, source string
	diagnostic   hcl.Diagnostic
}

// templateError returns the error of a template function for d. HCL passes on only the error's text, so the loader keeps
// d under that text for pointAtTemplate.
func (e *evaluator) templateError(name, source string, d *hcl.Diagnostic) error {
	line := 0
	if d.Subject != nil {
		line = d.Subject.Start.Line
	}
	err := function.NewArgErrorf(0, "%s:%d: %s; %s", name, line, d.Summary, strings.TrimSuffix(d.Detail, "."))
	if name != inlineTemplate && d.Subject != nil {
		e.templateFailures[err.Error()] = &templateFailure{name, source, *d}
	}
	return err
}

// pointAtTemplate replaces the error of a templatefile call with the error in the template, whose Extra is the
// hcl.Range of the call. It keeps d if the template's name or text may be sensitive.
func (e *evaluator) pointAtTemplate(d *hcl.Diagnostic) *hcl.Diagnostic {
	call, ok := hcl.DiagnosticExtra[hclsyntax.FunctionCallDiagExtra](d)
	if !ok || call.FunctionCallError() == nil || d.Detail == redactedMessage {
		return d
	}
	failure, caller := e.templateFailures[call.FunctionCallError().Error()], *d.Subject
	if failure == nil {
		return d
	}
	file := e.files.byName[caller.Filename]
	isCallHidden := file != nil && len(hiddenRanges(file, d, caller.Start.Byte, caller.End.Byte)) > 0
	isOfHost := filepath.IsAbs(failure.name)
	if isCallHidden || isOfHost || strings.Contains(failure.source, "sensitive(") {
		return d
	}
	at := *failure.diagnostic.Subject
	at.Filename = e.displayPath(failure.name)
	if e.files.byName[at.Filename] == nil {
		e.files.byName[at.Filename] = &hcl.File{Bytes: []byte(failure.source)}
	}
	return &hcl.Diagnostic{
		Severity: hcl.DiagError, Summary: failure.diagnostic.Summary, Subject: &at, Extra: caller,
		Detail: fmt.Sprintf("%s\nThe template is used on %s.", failure.diagnostic.Detail, describePlace(caller, file)),
	}
}

// describePlace returns a text like `main.hcl line 2, in file "/etc/motd"`. file may be nil.
func describePlace(at hcl.Range, file *hcl.File) string {
	text := fmt.Sprintf("%s line %d", at.Filename, at.Start.Line)
	if file == nil {
		return text
	}
	if block := (excerptNavigator{original: file.Nav}).ContextString(at.Start.Byte); block != "" {
		text += ", in " + block
	}
	return text
}

// displayPath returns the name in messages of a file that the current module names.
func (e *evaluator) displayPath(name string) string {
	return resolvePath(resolvePath(e.files.displayDir, e.module.displayDir), name)
}

// addTemplateHint is like addHint for an error in a template. isSecret says that all its variables are sensitive.
func (e *evaluator) addTemplateHint(d *hcl.Diagnostic, template hcl.Expression, ctx *hcl.EvalContext, isSecret bool) *hcl.Diagnostic {
	better := *d
	if unknown, ok := hcl.DiagnosticExtra[hclsyntax.FunctionCallUnknownDiagExtra](d); ok && rendersTemplate(unknown.CalledFunctionName()) {
		better.Detail = "A template cannot render another: render it outside, and pass the text in as a variable."
		return &better
	}
	traversal, _ := failingReference(d, template)
	if d.Summary != "Unknown variable" || traversal == nil {
		if isSecret && traversal != nil { // the hint would list the keys of a value
			return d
		}
		return tidyCallError(e.addHint(d, template, ctx))
	}
	root, name := traversal.RootName(), stepName(traversal[len(traversal)-1])
	const seesOnly = " A template sees only the variables of its call"
	isOfScroll := root == "data" || slices.Contains(referenceRoots, root)
	if isOfScroll && hclsyntax.ValidIdentifier(name) {
		better.Detail = fmt.Sprintf("There is no variable named %q.%s: pass it in as { %s = %s }, and write ${%[3]s}.", root, seesOnly, name, formatReference(traversal))
		return &better
	}
	better.Detail += fmt.Sprintf("%s: pass it in as { %s = … }.", seesOnly, root)
	if isInterpolated(traversal, template) {
		better.Detail += escapeHint(formatReference(traversal))
	}
	return &better
}

func rendersTemplate(function string) bool {
	return function == "templatefile" || function == "templatestring"
}

func escapeHint(name string) string {
	return fmt.Sprintf(" Where the text is to hold ${%s} as it is, write $${%[1]s}.", name)
}

// isInterpolated reports whether a reference stands alone between "${" and "}" in expr.
func isInterpolated(traversal hcl.Traversal, expr hcl.Expression) (found bool) {
	node, ok := expr.(hclsyntax.Node)
	if !ok {
		return false
	}
	isReference := func(part hclsyntax.Expression) bool { return part.Range() == traversal.SourceRange() }
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.TemplateExpr:
			found = found || slices.ContainsFunc(n.Parts, isReference)
		case *hclsyntax.TemplateWrapExpr:
			found = found || isReference(n.Wrapped)
		}
		return nil
	})
	return found
}

// openSequence matches text that ends within a "${" or "%{" of its last line. A shell's "${#" stays open over later
// lines, because HCL reads the rest of its line as a comment.
var openSequence = pattern.Of(`(?:^|[^$%])(?:([$%]\{)[^}\n]*|(\$\{)\w*#(?s:.*))\z`)

// explainSequence adds the hint to escape "${" or "%{" if the first syntax error is within such a sequence. It then drops
// the other errors, because the parser read another language's text as HCL.
func explainSequence(diags hcl.Diagnostics, src []byte) hcl.Diagnostics {
	if len(diags) == 0 || slices.ContainsFunc(diags, func(d *hcl.Diagnostic) bool { return d.Subject == nil }) {
		return diags
	}
	d := slices.MinFunc(diags, func(a, b *hcl.Diagnostic) int { return a.Subject.Start.Byte - b.Subject.Start.Byte })
	const lookBack = 400
	end := min(d.Subject.Start.Byte, len(src))
	start := max(0, end-lookBack)
	found := openSequence().FindSubmatchIndex(src[start:end])
	if found == nil {
		return diags
	}
	opener := start + max(found[2], found[4])
	if bytes.Contains(src[opener:end], []byte("\n")) {
		d.Subject, d.Context = new(rangeIn(d.Subject.Filename, src, opener, opener+2)), nil
	}
	if !strings.Contains(d.Detail, "$${") {
		d.Detail += fmt.Sprintf(" Where the text is to hold %c{ as it is, write %[1]c%[1]c{.", src[opener])
	}
	return hcl.Diagnostics{d}
}

var (
	jinjaTag = pattern.Of(`\{\{.*?\}\}|\{%.*?%\}`)
	// jinjaWord matches a name, or else a string, a field, a filter or a variable of a Go template, which equal no name.
	jinjaWord = pattern.Of(`"[^"]*"|'[^']*'|(?:[.$]|\|\s*)?\w+`)
)

// A jinjaUse is a variable that a template has only in Jinja's syntax.
type jinjaUse struct {
	name string
	at   hcl.Range
	// isOnlyJinja is true if the template reads no variable in golem's syntax.
	isOnlyJinja bool
}

// findJinjaUses returns the first place of each of vars that the template has only within {{ }} or {% %}.
func findJinjaUses(source, shown string, template hcl.Expression, vars map[string]cty.Value) (all []jinjaUse) {
	if !strings.Contains(source, "{{") && !strings.Contains(source, "{%") {
		return nil
	}
	seen := map[string]bool{}
	for _, traversal := range template.Variables() {
		seen[traversal.RootName()] = true
	}
	isOnlyJinja := len(seen) == 0
	for _, tag := range jinjaTag().FindAllStringIndex(source, -1) {
		for _, name := range jinjaWord().FindAllString(source[tag[0]:tag[1]], -1) {
			if _, isPassed := vars[name]; isPassed && !seen[name] {
				seen[name] = true
				all = append(all, jinjaUse{name, rangeIn(shown, []byte(source), tag[0], tag[1]), isOnlyJinja})
			}
		}
	}
	return all
}

// warnOfJinja warns of the jinjaUses in the templates that expr has just rendered. A template may be meant to write
// Jinja's syntax, so the mistake is certain only if the call passes the variable in vain.
func (e *evaluator) warnOfJinja(expr hcl.Expression, ctx *hcl.EvalContext) {
	if len(e.jinjaUses) == 0 {
		return
	}
	isSecret := hasSecretTemplate(expr, ctx)
	for _, use := range e.jinjaUses {
		isCertain := use.isOnlyJinja || passesByName(expr, use.name)
		if isSecret {
			use.name = "NAME"
		}
		if isSecret || use.at.Filename == inlineTemplate {
			use.at = expr.Range()
		} else {
			use.at.Filename = e.displayPath(use.at.Filename)
		}
		e.log.warnOf(Mistake{
			At: use.at, Summary: "Template variable is not used", Cure: "${" + use.name + "}",
			What: fmt.Sprintf("the template has %q only in Jinja's syntax, like {{ %[1]s }}, which golem leaves as it is", use.name),
		}, isCertain, origin{module: e.module, at: expr.Range()})
	}
}

// passesByName reports whether expr renders a template with an object literal that has the given name.
func passesByName(expr hcl.Expression, name string) (found bool) {
	node, ok := expr.(hclsyntax.Node)
	if !ok {
		return false
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && rendersTemplate(call.Name) && len(call.Args) > 1 {
			found = found || len(literalKeys(call.Args[1], []string{name})) > 0
		}
		return nil
	})
	return found
}

// hasSecretTemplate reports whether the name or text of a template in expr may be sensitive.
func hasSecretTemplate(expr hcl.Expression, ctx *hcl.EvalContext) (found bool) {
	node, ok := expr.(hclsyntax.Node)
	if !ok || !usesSecret(expr, ctx) {
		return false
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && rendersTemplate(call.Name) && len(call.Args) > 0 {
			usesLoopVariable := slices.ContainsFunc(call.Args[0].Variables(), func(t hcl.Traversal) bool { return !slices.Contains(referenceRoots, t.RootName()) })
			found = found || usesLoopVariable || usesSecret(call.Args[0], ctx)
		}
		return nil
	})
	return found
}
