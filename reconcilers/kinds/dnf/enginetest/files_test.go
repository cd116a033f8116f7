package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// defaults is shop's %config file without noreplace.
const defaults = "/etc/shop/defaults.conf"

// dnfGlyph returns a glyph for a package. An empty version is none.
func dnfGlyph(name, version string) *scrolls.Glyph {
	attrs := scrolls.Attrs{"name": name}
	if version != "" {
		attrs["version"] = version
	}
	return applytest.Glyph("dnf", attrs)
}

// hostWith returns a host on which an administrator has installed some packages, like "shop-1.0".
func hostWith(t *testing.T, packages ...string) *rpmHost {
	h := newHost(t)
	t.Cleanup(h.Remove)
	for _, p := range packages {
		h.byHand("dnf", "install", p)
	}
	return h
}

func TestAnUndoKeepsALaterEditAndSavesTheEarlierOne(t *testing.T) {
	h := hostWith(t, "shop-1.0")
	h.WriteFile(t, defaults, "earlier\n")
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "2.0")))
	later := strings.Repeat("later\n", host.InlineSize)
	h.WriteFile(t, defaults, later)
	h.MustApply(t, nil)
	h.Content(t, defaults, later)
	if saved := h.Backups(t); !slices.Contains(saved, "earlier\n") {
		t.Errorf("the backups are %q, and the host has\n%.500s", saved, h.print())
	}
}

func TestAVersionThatCannotComeBackStandsUnderItsOwnGlyph(t *testing.T) {
	h := hostWith(t)
	h.MustApply(t, applytest.Once(dnfGlyph("oldtool", ""), dnfGlyph("clash", "")))
	h.byHand("publish", "unsigned-1.0")
	applytest.Says(t, h.planText(applytest.Once()), "dnf:oldtool no repository has oldtool", "dnf:clash no repository has clash")
}
