package scrolls

import (
	"cmp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/mask"
)

// A hiddenRange is the byte range of a sensitive literal in a source file. Snippets must not show it.
type hiddenRange struct{ from, to int }

// hiddenRanges returns the ranges to hide in the snippet file.Bytes[start:end], in reverse order.
func hiddenRanges(file *hcl.File, d *hcl.Diagnostic, start, end int) []hiddenRange {
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok {
		return nil
	}
	var all []hiddenRange
	if _, ok := d.Extra.(badSyntax); ok {
		all = guessHiddenRanges(file.Bytes, start, end)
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
			names := alwaysSecretArguments
			if isSensitiveBlock(block) {
				names = slices.Concat(names, hideableArguments)
			}
			for _, name := range names {
				if attr := block.Body.Attributes[name]; attr != nil && containsLiteral(attr.Expr) {
					add(attr.Expr.Range())
				}
			}
			walk(block.Body)
		}
	}
	walk(body)
	return mergeRanges(all)
}

// mergeRanges merges overlapping ranges, and returns them in descending order.
func mergeRanges(all []hiddenRange) []hiddenRange {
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

// alwaysSecretArguments are the arguments that are always sensitive: a user's password, and the passwords and keys of
// golem's modules. A mistake in such an input is found before the module's variables are read.
var alwaysSecretArguments = []string{"password", "initial_password", "given_password", "basic_auth", "deploy_key", "ssh_key"}

// hideableArguments are the arguments that "sensitive = true" hides: those of a file, a variable and an output.
var hideableArguments = []string{"content", "content_base64", "default", "value"}

// isSensitiveBlock reports whether a block has "sensitive = true", or a sensitive argument that is not constant.
func isSensitiveBlock(block *hclsyntax.Block) bool {
	attr := block.Body.Attributes["sensitive"]
	if attr == nil {
		return false
	}
	value, diags := attr.Expr.Value(nil)
	return diags.HasErrors() || value.RawEquals(cty.True)
}

// addSensitiveCalls calls add with the range of each sensitive() call that contains a literal.
func addSensitiveCalls(expr hclsyntax.Expression, add func(hcl.Range)) {
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && call.Name == "sensitive" && containsLiteral(call) {
			add(call.Range())
		}
		return nil
	})
}

// containsLiteral reports whether expr contains a string or number literal, or an unknown name, which may be a string
// with forgotten quotes.
func containsLiteral(expr hclsyntax.Expression) bool {
	found := false
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		literal, ok := n.(*hclsyntax.LiteralValueExpr)
		found = found || (ok && !literal.Val.IsNull() && literal.Val.Type() != cty.Bool)
		word, ok := n.(*hclsyntax.ScopeTraversalExpr)
		found = found || (ok && !slices.Contains(referenceRoots, word.Traversal.RootName()))
		return nil
	})
	return found
}

// referenceRoots are the root names that containsLiteral accepts as references, like var in var.x.
var referenceRoots = []string{"var", "local", "each", "scroll", "host", "hosts", "path"}

// isUnquotedSecret reports whether an "Unknown variable" error is about a sensitive value with forgotten quotes. The
// message must not repeat that value.
func (d *Diagnostics) isUnquotedSecret(one *hcl.Diagnostic) bool {
	if one.Summary != "Unknown variable" || one.Subject == nil || d.Files[one.Subject.Filename] == nil {
		return false
	}
	at := *one.Subject
	return len(hiddenRanges(d.Files[at.Filename], one, at.Start.Byte, at.End.Byte)) > 0
}

func (d *Diagnostics) redactedDetail(one *hcl.Diagnostic) string {
	if d.isUnquotedSecret(one) {
		return "There is no variable of the name that stands here. If it is meant as text, write it in quotes."
	}
	return mask.URLs(one.Detail)
}

// hide replaces v with Hidden in text, an excerpt of the file, and adjusts d's ranges to match. Adding by to a file
// offset gives the offset in text.
func (v hiddenRange) hide(text []byte, by int, d *hcl.Diagnostic) []byte {
	from, to := v.from+by, v.to+by
	if text[to-1] == '\n' { // keep the newline that ends a heredoc
		to--
	}
	for _, at := range []*hcl.Range{d.Subject, d.Context} {
		if at != nil {
			at.Start.Byte, at.End.Byte = shiftOffset(at.Start.Byte, from, to, 0), shiftOffset(at.End.Byte, from, to, len(hidden))
		}
	}
	return slices.Concat(text[:from], []byte(hidden), text[to:])
}

// shiftOffset returns the new position of offset at, after from..to was replaced by the placeholder. An offset within
// that range becomes from+inside.
func shiftOffset(at, from, to, inside int) int {
	switch {
	case at <= from:
		return at
	case at < to:
		return from + inside
	}
	return at - (to - from) + len(hidden)
}
