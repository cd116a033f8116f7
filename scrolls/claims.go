package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// A claim reserves something, like a port, for one scroll.
type claim struct {
	path string // path of the claiming scroll
	at   hcl.Range
}

// readClaims records the entries of a claims argument for the scroll at path. attr may be nil.
func (l *loader) readClaims(attr *hclsyntax.Attribute, path string) {
	if attr == nil {
		return
	}
	value, ok := l.evalPublicArgument(attr)
	if !ok || !value.IsKnown() {
		return
	}
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil {
		l.fail("Wrong type of value", fmt.Sprintf(`claims is a list of texts, like ["tcp:8000"]; %s is given.`, describeValue(value)), attr.Expr.Range())
		return
	}
	for _, word := range list.AsValueSlice() {
		if word.IsKnown() && !word.IsNull() {
			l.addClaim(word.AsString(), claim{path, l.callSiteOr(attr.Expr.Range())})
		}
	}
}

// addClaim records a claim, and reports an error if another scroll made it first. A scroll may repeat the claim of an
// enclosing scroll.
func (l *loader) addClaim(word string, c claim) {
	for _, other := range l.claims[word] {
		if other.path == "" || strings.HasPrefix(c.path+"/", other.path+"/") {
			continue
		}
		detail := fmt.Sprintf("Both %s and %s claim %q, and only one can have it. Change one of the two.", other.path, c.path, word)
		if c.at == other.at {
			l.fail("Claimed twice", detail, c.at)
		} else {
			l.failConflict(c.at, other.at, "Claimed twice", detail)
		}
		return
	}
	l.claims[word] = append(l.claims[word], c)
	l.claimsByPath[c.path] = append(l.claimsByPath[c.path], word)
}

// claimsAround returns the names that the scroll at path and its enclosing scrolls claim, sorted.
func (l *loader) claimsAround(path string) []string {
	words := slices.Clone(l.claimsByPath[""])
	for ; path != ""; path = path[:max(0, strings.LastIndexByte(path, '/'))] {
		words = append(words, l.claimsByPath[path]...)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// callSiteOr returns the position of the scroll block that includes the current module, or at in the root module.
// Errors point at that block because the user can change the module's inputs there.
func (l *loader) callSiteOr(at hcl.Range) hcl.Range { return cmp.Or(l.module.includedAt, at) }
