package edit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// hostNames returns the names in a line of hosts(5), in lower case.
func hostNames(fields []string) (names []string) {
	if len(fields) == 0 || !addressOf(fields[0]).IsValid() {
		return nil
	}
	for _, name := range fields[1:] {
		names = append(names, strings.ToLower(name))
	}
	return names
}

// whyAddressIsHidden implements firstWins.whyHidden for /etc/hosts. A name may have one address of each family.
func whyAddressIsHidden(g *scrolls.Glyph, own, above []string, number int) *port.Harm {
	address, first, names := addressOf(own[0]), addressOf(above[0]), hostNames(own)
	if address == first || address.Is4() != first.Is4() {
		return nil
	}
	isOwn := func(name string) bool { return slices.Contains(names, strings.ToLower(name)) }
	name := above[1+slices.IndexFunc(above[1:], isOwn)]
	h := &port.Harm{
		What:       fmt.Sprintf("line %d gives %s the address %s first, so programs use that one", number, name, first),
		Cures:      []string{beforeLine(above[:1])},
		IsDoubtful: above[0] == ownAddress,
	}
	hasOtherNames := slices.ContainsFunc(above[1:], func(name string) bool { return !isOwn(name) })
	if g.Kind == LineKind.Name && g.Attrs["match"] == nil && !hasOtherNames {
		h.Cures = []string{"match = " + hcltext.Quote(`^[^#]*\s`+regexp.QuoteMeta(name)+`(\s|$)`) + " # replaces that line"}
	}
	return h
}

// ownAddress is the address that Debian gives the host's own name. A list of all hosts names this one again, and means the same host.
const ownAddress = "127.0.1.1"
