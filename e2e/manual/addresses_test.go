package manual

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

var addAddresses = flag.Bool("add-addresses", false, "add the manual's present headings to the released ones")

// releasedAddresses has a line for each heading of a released manual, like "docs/fleet.md#secrets".
const releasedAddresses = "../testdata/released-addresses.txt"

// A released message, a copy of a module or a bookmark may have any of these addresses.
func TestEachReleasedAddressLeadsToItsSectionOrToALink(t *testing.T) {
	addresses := strings.Fields(harness.ReadPage(t, releasedAddresses))
	if *addAddresses {
		addresses = slices.Compact(slices.Sorted(slices.Values(append(addresses, presentAddresses(t)...))))
		harness.NoError(t, os.WriteFile(releasedAddresses, []byte(strings.Join(addresses, "\n")+"\n"), 0o644))
	}
	present := presentAddresses(t)
	for _, address := range addresses {
		if slices.Contains(present, address) {
			continue
		}
		file, id, _ := strings.Cut(address, "#")
		anchor := `<a id="` + id + `"></a>`
		beforeLink := regexp.MustCompile(regexp.QuoteMeta(anchor) + `(<a id="[\w-]+"></a>)*\[[^]]+\]\(`)
		if !beforeLink.MatchString(harness.ReadPage(t, "../../"+file)) {
			t.Errorf("%s leads nowhere; write %s before a link to its new place", address, anchor)
		}
	}
}

// presentAddresses returns the address of each heading in docs, except those of the decisions.
func presentAddresses(t *testing.T) []string {
	t.Helper()
	var addresses []string
	for _, page := range pages(t) {
		file := strings.TrimPrefix(page, "../../")
		if !strings.HasPrefix(file, "docs/") || strings.HasPrefix(file, "docs/adr/") {
			continue
		}
		for _, anchor := range anchors(fencedBlock.ReplaceAllString(harness.ReadPage(t, page), "")) {
			addresses = append(addresses, file+anchor)
		}
	}
	return addresses
}
