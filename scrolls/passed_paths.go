package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// path.module and path.root are relative to their own module, so a path that is made from them means another file in
// another module. To find such paths, the loader evaluates an expression again, with pathTag before both values.

// pathTag does not change the file that a relative path names.
const pathTag = ".//.//./"

// A passedPath is a path that is made from path.module or path.root, and leaves its module as an input or an output.
type passedPath struct {
	text     string
	from, to *scope
	at       hcl.Range
	isSecret bool
	// isMisread is set once the receiving module reads the path as it is. isResolved is set once it reads the intended
	// file, by putting its own path.root before the path.
	isMisread, isResolved bool
}

// evalTagged evaluates expr with pathTag in all paths. each is the tagged `each` object, or cty.NilVal. The result is
// cty.NilVal if the value cannot contain such a path.
func (e *evaluator) evalTagged(expr hclsyntax.Expression, each cty.Value) cty.Value {
	tagged := map[string]cty.Value{}
	for _, traversal := range expr.Variables() {
		root, name := splitReference(traversal)
		isTaggedLocal := root == "local" && e.module.taggedLocals[name] != cty.NilVal
		isTaggedEach := root == "each" && each != cty.NilVal
		switch mayHavePath := root == "path" || isTaggedLocal || isTaggedEach; {
		case !mayHavePath || isInFileCall(expr, traversal.SourceRange()):
		case root == "path":
			tagged[root] = cty.ObjectVal(map[string]cty.Value{"module": cty.StringVal(pathTag + "."), "root": cty.StringVal(pathTag + e.module.pathToRoot())})
		case isTaggedEach:
			tagged[root] = each
		case isTaggedLocal:
			locals := maps.Collect(maps.All(cmp.Or(tagged[root], e.module.ctx.Variables[root]).AsValueMap()))
			locals[name] = e.module.taggedLocals[name]
			tagged[root] = cty.ObjectVal(locals)
		}
	}
	if len(tagged) == 0 {
		return cty.NilVal
	}
	ctx := e.ctx.NewChild()
	ctx.Variables = tagged
	parts := e.files.digest.parts
	value, _ := expr.Value(ctx)  // the real evaluation has reported any errors
	e.files.digest.parts = parts // the names of tagged files must not change the scroll's digest
	return value
}

// isInFileCall reports whether a place in expr is in the file name of a call like file(…), whose result has no path.
func isInFileCall(expr hclsyntax.Expression, at hcl.Range) (found bool) {
	_ = hclsyntax.VisitAll(expr, func(node hclsyntax.Node) hcl.Diagnostics {
		if call, ok := node.(*hclsyntax.FunctionCallExpr); ok && readsFile(call.Name) && len(call.Args) > 0 {
			found = found || call.Args[0].Range().Overlaps(at)
		}
		return nil
	})
	return found
}

// taggedEach returns the `each` object of the current instance of a scroll block with tagged paths, or cty.NilVal.
func (e *evaluator) taggedEach(block *hclsyntax.Block) cty.Value {
	forEach, each := block.Body.Attributes["for_each"], e.ctx.Variables["each"]
	if forEach == nil || each == cty.NilVal {
		return cty.NilVal
	}
	byKey := e.module.taggedInstances[block]
	if byKey == nil {
		byKey = map[string]cty.Value{}
		e.module.taggedInstances[block] = byKey
		if all := e.evalTagged(forEach.Expr, cty.NilVal); all != cty.NilVal && !all.IsMarked() && hasElements(all) {
			for key, value := range all.Elements() {
				if key.Type() != cty.String { // a list is keyed by its elements
					key = value
				}
				byKey[strings.TrimPrefix(knownText(key), pathTag)] = cty.ObjectVal(map[string]cty.Value{"key": key, "value": value})
			}
		}
	}
	key, _ := hcl.GetAttr(each, "key", nil) // an unknown key finds no instance
	return byKey[knownText(key)]
}

// knownText returns the text of a known string, even of a sensitive one, and "" for any other value.
func knownText(value cty.Value) string {
	value, _ = value.Unmark()
	return stepName(hcl.TraverseIndex{Key: value})
}

// recordInputPaths records the paths that a scroll block passes to its module.
func (e *evaluator) recordInputPaths(block *hclsyntax.Block, module *scope) {
	each := e.taggedEach(block)
	for _, variable := range module.body.Blocks {
		if variable.Type != "variable" || len(variable.Labels) != 1 {
			continue
		}
		if attr := block.Body.Attributes[variable.Labels[0]]; attr != nil {
			e.recordPassedPaths(attr.Expr, each, module, isSensitiveBlock(variable))
		}
	}
}

// recordPassedPaths records the paths in the value of expr that name another file, or none, in the module to.
func (e *evaluator) recordPassedPaths(expr hclsyntax.Expression, each cty.Value, to *scope, isSecret bool) {
	value := e.evalTagged(expr, each)
	if value == cty.NilVal {
		return
	}
	value, marks := value.UnmarkDeep()
	for _, part := range cty.DeepValues(value) {
		text, isPath := strings.CutPrefix(knownText(part), pathTag)
		if isPath && !e.module.namesSameFile(to, text) {
			p := &passedPath{text: text, from: e.module, to: to, at: expr.Range(), isSecret: isSecret || len(marks) > 0}
			e.passedPaths, to.receivedPaths = append(e.passedPaths, p), append(to.receivedPaths, p)
		}
	}
}

func (s *scope) namesSameFile(other *scope, name string) bool {
	a, b := filepath.Join(s.dir, name), filepath.Join(other.dir, name)
	return a == b || IsSameFile(a, b)
}

// recordRead updates the paths that the module or its callers received, when the module reads the file name.
func (s *scope) recordRead(name string) {
	isAtOrBelow := func(path string) bool { return strings.HasPrefix(name+"/", strings.TrimSuffix(path, "/")+"/") }
	for owner := s; owner != nil; owner = owner.parent {
		for _, p := range owner.receivedPaths {
			switch {
			case s == p.from:
			case isAtOrBelow(s.pathToRoot()+"/"+p.text) && p.from.namesSameFile(s.root(), p.text):
				p.isResolved = true
			case isAtOrBelow(p.text):
				p.isMisread = true
			}
		}
	}
}

// warnOfPassedPaths warns once for each expression that passes paths. The mistake is certain once the wrong file is read.
// A path that was never read gets no warning if it is an output, or if errors ended the load early.
func (e *evaluator) warnOfPassedPaths() {
	warned, hasErrors := map[hcl.Range]bool{}, e.log.diags.HasErrors()
	for _, p := range e.passedPaths {
		isWrong := p.isMisread || (p.to.parent == p.from && !hasErrors)
		wasMisread, isWarned := warned[p.at]
		isRepeated := isWarned && (wasMisread || !p.isMisread)
		if !isWrong || p.isResolved || isRepeated {
			continue
		}
		warned[p.at] = p.isMisread
		detail := fmt.Sprintf("%s looks for this path in its own directory", p.to.title())
		if !p.isSecret {
			detail = fmt.Sprintf("%s takes this path for %q, not %q", p.to.title(), filepath.Join(p.to.displayDir, p.text), filepath.Join(p.from.displayDir, p.text))
		}
		e.log.warnOf(Mistake{
			At: p.at, Summary: "Relative path names another file in the other module", What: detail + ": path.module and path.root are relative",
			Cure: "file(…)", Where: "around the path, and let the other module take the file's content",
		}, p.isMisread, origin{module: p.from, at: p.at})
	}
}
