package scrolls

import (
	"cmp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/mask"
)

// A hiddenRange is a part of a file that no snippet shows: a sensitive value that is written
// out in the scroll. from and to are offsets.
type hiddenRange struct{ from, to int }

// hiddenRanges returns the hidden parts between two offsets of a file, the last one first. A
// diagnostic is about to show the text between them.
func hiddenRanges(file *hcl.File, d *hcl.Diagnostic, start, end int) []hiddenRange {
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok {
		return nil
	}
	var all []hiddenRange
	if _, ok := d.Extra.(badSyntax); ok {
		all = unreadable(file.Bytes, start, end)
	}
	add := func(at hcl.Range) {
		if at.Start.Byte < end && at.End.Byte > start {
			all = append(all, hiddenRange{max(at.Start.Byte, start), min(at.End.Byte, end)})
		}
	}
	var walk func(body *hclsyntax.Body)
	walk = func(body *hclsyntax.Body) {
		for _, attr := range body.Attributes {
			if at := attr.Range(); at.Start.Byte < end && at.End.Byte > start {
				addSensitiveCalls(attr.Expr, add)
			}
		}
		for _, block := range body.Blocks {
			if at := block.Range(); at.Start.Byte >= end || at.End.Byte <= start {
				continue
			}
			names := secretNames
			if marked(block) {
				names = slices.Concat(names, spelledOut)
			}
			for _, name := range names {
				if attr := block.Body.Attributes[name]; attr != nil && spellsOut(attr.Expr) {
					add(attr.Expr.Range())
				}
			}
			walk(block.Body)
		}
	}
	walk(body)
	return joined(all)
}

// joined merges ranges that overlap, and puts the last one first.
func joined(all []hiddenRange) []hiddenRange {
	slices.SortFunc(all, func(a, b hiddenRange) int { return cmp.Compare(a.from, b.from) })
	var out []hiddenRange
	for _, v := range all {
		if n := len(out); n > 0 && v.from < out[n-1].to {
			out[n-1].to = max(out[n-1].to, v.to)
		} else {
			out = append(out, v)
		}
	}
	slices.Reverse(out)
	return out
}

// secretNames are the arguments that are always sensitive, like a user's password.
var secretNames = []string{"password"}

// spelledOut are the arguments that "sensitive = true" hides: those of a file, a variable and an output.
var spelledOut = []string{"content", "content_base64", "default", "value"}

// marked says whether a block has "sensitive = true" in it.
func marked(block *hclsyntax.Block) bool {
	attr := block.Body.Attributes["sensitive"]
	if attr == nil {
		return false
	}
	value, diags := attr.Expr.Value(nil)
	return diags.HasErrors() || value.RawEquals(cty.True)
}

// addSensitiveCalls adds each call of sensitive() that has its value written out.
func addSensitiveCalls(expr hclsyntax.Expression, add func(hcl.Range)) {
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && call.Name == "sensitive" && spellsOut(call) {
			add(call.Range())
		}
		return nil
	})
}

// spellsOut says whether an expression holds a text or a number, or a word that refers to
// nothing: that is a text whose quotes were forgotten.
func spellsOut(expr hclsyntax.Expression) bool {
	found := false
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		literal, ok := n.(*hclsyntax.LiteralValueExpr)
		found = found || ok && !literal.Val.IsNull() && literal.Val.Type() != cty.Bool
		word, ok := n.(*hclsyntax.ScopeTraversalExpr)
		found = found || ok && !slices.Contains(references, word.Traversal.RootName())
		return nil
	})
	return found
}

// references are the words with which a reference begins.
var references = []string{"var", "local", "each", "scroll", "host", "hosts", "path"}

// bareSecret says whether an unknown name is really a sensitive value whose quotes were
// forgotten. The message must not repeat it then.
func (d *Diagnostics) bareSecret(one *hcl.Diagnostic) bool {
	if one.Summary != "Unknown variable" || one.Subject == nil || d.Files[one.Subject.Filename] == nil {
		return false
	}
	at := *one.Subject
	return len(hiddenRanges(d.Files[at.Filename], one, at.Start.Byte, at.End.Byte)) > 0
}

// detail returns the second part of a diagnostic's message, without secrets.
func (d *Diagnostics) detail(one *hcl.Diagnostic) string {
	if d.bareSecret(one) {
		return "There is no variable of the name that stands here. If it is meant as text, write it in quotes."
	}
	return mask.URLs(one.Detail)
}

// hide replaces the range in an excerpt of the file, and moves the diagnostic's own ranges
// accordingly. An offset in the excerpt is that in the file plus by.
func (v hiddenRange) hide(text []byte, by int, d *hcl.Diagnostic) []byte {
	from, to := v.from+by, v.to+by
	if text[to-1] == '\n' { // a heredoc's
		to--
	}
	for _, at := range []*hcl.Range{d.Subject, d.Context} {
		if at != nil {
			at.Start.Byte, at.End.Byte = shift(at.Start.Byte, from, to, 0), shift(at.End.Byte, from, to, len(hidden))
		}
	}
	return slices.Concat(text[:from], []byte(hidden), text[to:])
}

// shift returns the new offset of a byte after the range from..to was replaced. A byte within
// the range moves to inside bytes behind its beginning.
func shift(at, from, to, inside int) int {
	switch {
	case at <= from:
		return at
	case at < to:
		return from + inside
	}
	return at - (to - from) + len(hidden)
}
