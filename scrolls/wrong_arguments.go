package scrolls

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/othertools"
)

// This file reports a block's wrong arguments with the lines to write, and finds the errors that they would hide.

// readUnknownAttribute reports an argument that the kind lacks. If the argument is another name for one of the kind's, or a
// typo, it reads the value as that one, so that the block is neither said to lack it, nor keeps an error in the value.
func (r *glyphReader) readUnknownAttribute(g *Glyph, kind *kindInfo, block *hclsyntax.Block, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) {
	known := slices.Clone(metaArguments)
	switch {
	case kind.isCheck:
		known = []string{"for_each", "when"}
	case kind.isData:
		known = nil
	}
	known = slices.AppendSeq(known, maps.Keys(kind.attrs))
	hint := suggestArgument(attr.Name, known)
	own, line := othertools.OwnArgument(attr.Name, known), ""
	if own != "" {
		value := r.files.shownSource(attr.Expr)
		line = othertools.Line(kind.Name, own, value)
		if isOtherArgument := line != "" && !strings.HasPrefix(line, own+" "); isOtherArgument {
			hint = ""
		}
		hint += " Write:\n  " + cmp.Or(line, own+" = "+value)
	}
	if attr.Name == "count" && !kind.isData {
		hint += r.files.inPlaceOfCount(attr.Expr)
	}
	r.log.fail("Unsupported argument", fmt.Sprintf("%s has no argument %q.%s", kind.withArticle("A"), attr.Name, hint), attr.NameRange)
	if own == "" && argumentHints[attr.Name] == "" {
		own = Likeliest(attr.Name, known)
	}
	if attr.Name == "count" || slices.Contains(metaArguments, own) { // the value moves to when, for_each or the like
		r.exprs.eval(attr.Expr, ctx)
	}
	if _, isRead := g.Where(own); kind.attrs[own] == nil || isRead || block.Body.Attributes[own] != nil {
		return
	}
	if line != "" || kind.attrs[own].Secret { // the value is not the one to write, or must not be quoted
		g.setAttrRange(own, attr.Expr.Range())
		return
	}
	renamed := *attr
	renamed.Name = own
	r.evalAttribute(g, kind, &renamed, ctx)
}

// inPlaceOfCount returns a sentence with the line that replaces terraform's count, or "" if the count has no common form.
func (s *sourceFiles) inPlaceOfCount(count hcl.Expression) string {
	switch e := count.(type) {
	case *hclsyntax.ParenthesesExpr:
		return s.inPlaceOfCount(e.Expression)
	case *hclsyntax.FunctionCallExpr:
		if e.Name == "length" && len(e.Args) == 1 {
			return " Write:\n  for_each = toset(" + s.shownSource(e.Args[0]) + ")"
		}
	case *conditional:
		switch s.shownSource(e.TrueResult) + ":" + s.shownSource(e.FalseResult) {
		case "1:0":
			return " Write:\n  when = " + s.shownSource(e.Condition)
		case "0:1":
			return " Write:\n  when = !(" + s.shownSource(e.Condition) + ")"
		}
	}
	return ""
}

// shownSource returns the text of an expression for a hint, or "…" if it is long or may be sensitive.
func (s *sourceFiles) shownSource(expr hcl.Expression) string {
	const most = 76
	at := expr.Range()
	file := s.byName[at.Filename]
	if file == nil || !at.CanSliceBytes(file.Bytes) {
		return "…"
	}
	text := at.SliceBytes(file.Bytes)
	isHidden := len(hiddenRanges(file, &hcl.Diagnostic{}, at.Start.Byte, at.End.Byte)) > 0
	if isHidden || len(text) > most || bytes.ContainsRune(text, '\n') {
		return "…"
	}
	return string(text)
}

// exampleValue returns the form of an argument's value, for a line to write.
func exampleValue(spec *Attr) string {
	switch {
	case spec.FromLabel:
		return `"/…"`
	case spec.Type == cty.String:
		return `"…"`
	case isList(spec.Type):
		return `["…"]`
	}
	return "…"
}

// validateKnownArguments runs Kind.Check on a glyph that lacks the values of some arguments, because of errors. It reports
// only the problems that cannot come from that: those of an argument with a value, which name no argument without one.
func (r *glyphReader) validateKnownArguments(g *Glyph, kind *kindInfo, block *hclsyntax.Block, ctx *hcl.EvalContext) {
	var lacking []string
	for i := range kind.Attrs {
		spec := &kind.Attrs[i]
		_, hasValue := g.Attrs[spec.Name]
		if !hasValue && (spec.isNeeded() || spec.Name == kind.LabelAttr) {
			return // Check may rely on these
		}
		if _, isWritten := g.Where(spec.Name); isWritten && !hasValue {
			lacking = append(lacking, spec.Name)
		}
	}
	problems := slices.DeleteFunc(kind.problemsOf(g), func(p Problem) bool {
		_, hasValue := g.Attrs[p.Attr]
		text := strings.ToLower(p.Summary + " " + p.Detail)
		return !hasValue || slices.ContainsFunc(lacking, func(name string) bool { return strings.Contains(text, name) })
	})
	r.reportProblems(g, problems, block, ctx)
}
