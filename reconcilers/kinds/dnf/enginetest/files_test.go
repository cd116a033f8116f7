package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/dnf"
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

func TestAnEditOfGolemsOwnPackageIsNoFileOfTheHost(t *testing.T) {
	h := hostWith(t)
	found := h.print()
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "1.0")))
	h.WriteFile(t, "/usr/share/shop/lib", "patched\n")
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "2.0")))
	h.MustApply(t, nil)
	h.want("after destroy", found)
	if saved := h.Backups(t); !slices.Contains(saved, "patched\n") {
		t.Errorf("the backups are %q", saved)
	}
}

func TestThePlanWarnsOfAnEditThatComesBackBeforeTheUpgrade(t *testing.T) {
	h := hostWith(t, "shop-1.0")
	h.WriteFile(t, defaults, "mine\n")
	h.MustApply(t, applytest.Once(applytest.FileGlyph(defaults, "golem's\n")))
	applytest.Says(t, h.planText(applytest.Once(dnfGlyph("shop", "2.0"))), defaults+" is edited")
}

func TestTheUndoRemovesTheSuccessorOfGolemsPackage(t *testing.T) {
	h := hostWith(t)
	found := h.print()
	h.MustApply(t, applytest.Once(dnfGlyph("oldtool", ""), dnfGlyph("clash", "")))
	h.byHand("dnf", "upgrade", "newtool-2.0")
	applytest.Says(t, h.planText(applytest.Once()),
		"dnf:oldtool remove newtool provides it: it has replaced oldtool, which golem installed", "dnf:clash remove golem installed it")
	h.MustApply(t, nil)
	h.want("after destroy", found)
}

func TestAnOriginalHasNoCopyOfAFileThatItsPackageBringsBack(t *testing.T) {
	h := hostWith(t, "shop-1.0")
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "2.0")))
	if original := string(h.Snapshot(t).Ledger[host.RecordKey(dnf.Sort, "shop-libs")].Body); strings.Contains(original, "/usr/share/shop/lib") {
		t.Errorf("the original is %s", original)
	}
}
