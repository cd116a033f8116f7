package enginetest

import (
	"errors"
	"testing"

	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnAddressThatAnotherScrollHidesIsRefused(t *testing.T) {
	hosts := func(lines ...string) *scrolls.Scroll {
		var glyphs []*scrolls.Glyph
		for _, line := range lines {
			glyphs = append(glyphs, applytest.LineGlyph("/etc/hosts", line))
		}
		return applytest.ScrollOf(applytest.LeafOf("names", glyphs...))
	}
	h := applytest.HostWith(t, map[string]string{"/etc/hosts": "127.0.0.1 localhost\n"})
	if _, err := h.Apply(hosts("10.0.0.5 db"), "base"); err != nil {
		t.Fatal(err)
	}
	_, _, err := h.Planned(hosts("10.0.0.6 db"), "shop")
	if refusal, ok := errors.AsType[*plan.Refusal](err); !ok || len(refusal.Cures) > 0 {
		t.Fatalf("the plan of another scroll's second address ends with %v", err)
	}
	applytest.Says(t, err.Error(), "gives db the address 10.0.0.5 first")
	if _, _, err := h.Planned(hosts("10.0.0.5 db", "10.0.0.6 db"), "base"); err != nil {
		t.Errorf("one scroll may mean two addresses: %v", err)
	}
}
