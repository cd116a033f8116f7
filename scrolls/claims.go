package scrolls

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// A claim says that a scroll has something that no other scroll can have, like a port.
type claim struct {
	path string // of the scroll
	at   hcl.Range
}

// readClaims reads the argument claims of the scroll at path. attr may be nil.
func (l *loader) readClaims(attr *hclsyntax.Attribute, path string) {
	if attr == nil {
		return
	}
	value, ok := l.shownValue(attr)
	if !ok || !value.IsKnown() {
		return
	}
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil {
		l.fail("Wrong type of value", fmt.Sprintf(`claims is a list of texts, like ["tcp:8000"]; %s is given.`, whatIs(value)), attr.Expr.Range())
		return
	}
	for _, word := range list.AsValueSlice() {
		if word.IsKnown() && !word.IsNull() {
			l.addClaim(word.AsString(), claim{path, l.placeForUser(attr.Expr.Range())})
		}
	}
}

// addClaim refuses a word that another scroll claims. A scroll may repeat the claim of a scroll around it.
func (l *loader) addClaim(word string, c claim) {
	for _, other := range l.claims[word] {
		if other.path == "" || strings.HasPrefix(c.path+"/", other.path+"/") {
			continue
		}
		detail := fmt.Sprintf("Both %s and %s claim %q, and only one can have it. Change one of the two.", other.path, c.path, word)
		if c.at == other.at {
			l.fail("Claimed twice", detail, c.at)
		} else {
			l.clash(c.at, other.at, "Claimed twice", detail)
		}
		return
	}
	l.claims[word] = append(l.claims[word], c)
}

// placeForUser returns the scroll block that includes the current module, since the inputs there are what a user can change.
// Outside of modules it returns at.
func (l *loader) placeForUser(at hcl.Range) hcl.Range { return cmp.Or(l.in.includedAt, at) }
