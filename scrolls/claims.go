package scrolls

import (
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
func (t *treeReader) readClaims(attr *hclsyntax.Attribute, path string) {
	if attr == nil {
		return
	}
	value, ok := t.exprs.evalPublicArgument(attr)
	if !ok || !value.IsKnown() {
		return
	}
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil {
		t.log.fail("Wrong type of value", fmt.Sprintf(`claims is a list of texts, like ["tcp:8000"]; %s is given.`, describeValue(value)), attr.Expr.Range())
		return
	}
	for _, word := range list.AsValueSlice() {
		if word.IsKnown() && !word.IsNull() {
			t.claims.addClaim(word.AsString(), claim{path, t.exprs.callSiteOr(attr.Expr.Range())})
		}
	}
}

// A claimTable holds the claims of all scrolls.
type claimTable struct {
	log *problemLog

	byName map[string][]claim  // the scrolls that claim each name
	byPath map[string][]string // the names that each scroll claims
}

func newClaimTable(log *problemLog) *claimTable {
	return &claimTable{log: log, byName: map[string][]claim{}, byPath: map[string][]string{}}
}

// addClaim records a claim, and reports an error if another scroll made it first. A scroll may repeat the claim of an
// enclosing scroll.
func (t *claimTable) addClaim(word string, c claim) {
	for _, other := range t.byName[word] {
		if other.path == "" || strings.HasPrefix(c.path+"/", other.path+"/") {
			continue
		}
		detail := fmt.Sprintf("Both %s and %s claim %q, and only one can have it. Change one of the two.", other.path, c.path, word)
		if c.at == other.at {
			t.log.fail("Two scrolls have the same claim", detail, c.at)
		} else {
			t.log.failConflict(c.at, other.at, "Two scrolls have the same claim", detail)
		}
		return
	}
	t.byName[word] = append(t.byName[word], c)
	t.byPath[c.path] = append(t.byPath[c.path], word)
}

// claimsAround returns the names that the scroll at path and its enclosing scrolls claim, sorted.
func (t *claimTable) claimsAround(path string) []string {
	words := slices.Clone(t.byPath[""])
	for ; path != ""; path = path[:max(0, strings.LastIndexByte(path, '/'))] {
		words = append(words, t.byPath[path]...)
	}
	slices.Sort(words)
	return slices.Compact(words)
}
