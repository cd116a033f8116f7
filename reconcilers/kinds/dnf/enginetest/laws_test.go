// Package enginetest has the tests of package dnf that run the engine. Beside the tests inside that package, they would
// make go test compile the engine again.
package enginetest

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/fakednf"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// An rpmHost is a file tree with the simulated rpm and dnf.
type rpmHost struct {
	*applytest.TempHost
	t   applytest.Tester
	dnf *fakednf.Host
}

func newHost(t applytest.Tester) *rpmHost {
	h := &rpmHost{TempHost: applytest.NewTempHost(t), t: t}
	var err error
	if h.dnf, err = fakednf.New(h.RootDir); err != nil {
		t.Fatalf("make the host: %v", err)
	}
	h.Arrange = func(on *host.Host) { laws.Programs(on, h.dnf.Run) }
	return h
}

func (h *rpmHost) byHand(argv ...string) {
	if _, found, err := h.dnf.Run(host.Command{Argv: argv}); !found || err != nil {
		h.t.Fatalf("%v: found %v, %v", argv, found, err)
	}
}

func (h *rpmHost) print() string {
	text, err := h.dnf.Print()
	if err != nil {
		h.t.Fatalf("print the host: %v", err)
	}
	return text
}

func (h *rpmHost) want(when, state string) {
	if now := h.print(); now != state {
		h.t.Fatalf("%s, the host has\n%s\nand not\n%s", when, now, state)
	}
}

func drawHost(t *rapid.T) *rpmHost {
	h := newHost(t)
	for _, choices := range [][]string{{"shop-1.0", "shop-1.0", "shop-2.0", "clash-1.0"}, {"oldtool-1.0"}, {"toy-kernel-1"}} {
		if one := rapid.SampledFrom(append(choices, "")).Draw(t, "found"); one != "" {
			h.byHand("dnf", "install", one)
		}
	}
	for _, file := range []string{"/etc/shop/shop.conf", "/etc/shop/defaults.conf"} {
		if strings.Contains(h.print(), file) && rapid.Bool().Draw(t, "edited") {
			h.WriteFile(t, file, "mine in "+file+"\n")
		}
	}
	return h
}

var forms = map[string][]string{
	"shop": {"", "1.0", "2.0", "latest", "absent", "lean"}, "shop-libs": {"", "absent"}, "shop-doc": {"", "absent"}, "addon": {"", "absent"},
	"clash": {"", "absent"}, "oldtool": {"", "absent"}, "newtool": {""}, "toy-kernel": {"", "2", "4"},
}

func drawScroll(t *rapid.T) (*scrolls.Scroll, []*scrolls.Glyph) {
	names := rapid.SliceOfNDistinct(rapid.SampledFrom(append(slices.Sorted(maps.Keys(forms)), "shop", "shop")), 1, 4, rapid.ID).Draw(t, "names")
	leaves := make([][]*scrolls.Glyph, 2)
	for _, name := range names {
		attrs := scrolls.Attrs{"name": name}
		switch form := rapid.SampledFrom(forms[name]).Draw(t, name); form {
		case "":
		case "absent":
			attrs["ensure"] = form
		case "lean":
			attrs["recommends"] = false
		default:
			attrs["version"] = form
		}
		at := rapid.IntRange(0, 1).Draw(t, "leaf")
		leaves[at] = append(leaves[at], applytest.Glyph("dnf", attrs))
	}
	return applytest.Leaves(leaves...), slices.Concat(leaves...)
}

// applies reports whether golem applied a scroll. A scroll that the plan accepts must apply, and a refused one must change nothing.
func (h *rpmHost) applies(t *rapid.T, s *scrolls.Scroll) bool {
	before := h.print()
	t.Logf("on\n%sapply %s", before, applytest.Describe(s))
	if _, _, err := h.Planned(s, "run"); err != nil {
		if !errors.As(err, new(*port.UnavailableError)) {
			t.Fatalf("the refusal stops all leaves: %v", err)
		}
		t.Logf("refused: %v", err)
		h.want("after a refusal", before)
		return false
	}
	h.want("after the plan", before)
	h.MustApply(t, s)
	return true
}

// wantDeclared holds the simulated host to the glyphs.
func (h *rpmHost) wantDeclared(t *rapid.T, glyphs []*scrolls.Glyph) {
	state := "\n" + h.print()
	for _, g := range glyphs {
		name, version := port.Str(g.Attrs, "name"), strings.Replace(port.Str(g.Attrs, "version"), "latest", "2.0", 1)
		has := slices.ContainsFunc([]string{"1", "2", "3", "4"}, func(digit string) bool {
			return strings.Contains(state, "\n"+name+"-"+digit) && (version == "" || strings.Contains(state, "\n"+name+"-"+version))
		})
		isProvided := name == "oldtool" && !port.Absent(g.Attrs) && strings.Contains(state, "\nnewtool-")
		if (has || isProvided) == port.Absent(g.Attrs) {
			t.Fatalf("%s %v does not hold on%s", g.Key, g.Attrs, state)
		}
	}
}

func TestAnyScrollsHoldAndTheirUndoNeedsNoRepository(t *testing.T) {
	type situations struct{ Upgraded, Removed, Refused bool }
	applytest.TryLawIn(t, 40, func(t *rapid.T, met *situations) {
		h := drawHost(t)
		defer h.Remove()
		found := h.print()
		for range rapid.IntRange(1, 3).Draw(t, "scrolls") {
			s, glyphs := drawScroll(t)
			if !h.applies(t, s) {
				met.Refused = true
				continue
			}
			h.wantDeclared(t, glyphs)
			h.Settled(t, s, "run")
			hadFirst := strings.Contains(found, "shop-1.0")
			met.Upgraded = met.Upgraded || (hadFirst && strings.Contains(h.print(), "shop-2.0"))
			met.Removed = met.Removed || (hadFirst && !strings.Contains(h.print(), "/etc/shop/shop.conf:"))
		}
		h.byHand("publish", "unsigned-1.0")
		if h.Revision(t, "run") > 0 {
			h.MustApply(t, nil)
		}
		h.want("after destroy", found)
		if left := h.Snapshot(t).Ledger; len(left) > 0 {
			t.Fatalf("the journal keeps %v", slices.Sorted(maps.Keys(left)))
		}
	})
}

func TestAKillAnywhereIsUndone(t *testing.T) {
	type situations struct{ DiedAfterAChange bool }
	applytest.TryLawIn(t, 40, func(t *rapid.T, met *situations) {
		h := drawHost(t)
		defer h.Remove()
		found := h.print()
		first, _ := drawScroll(t)
		h.applies(t, first)
		second, _ := drawScroll(t)
		if _, _, err := h.Planned(second, "run"); err != nil {
			return
		}
		before := h.print()
		died := h.DiesAt(t, second, rapid.IntRange(1, 12).Draw(t, "changes"))
		met.DiedAfterAChange = met.DiedAfterAChange || (died && h.print() != before)
		h.MustApply(t, applytest.Leaves())
		h.want("after the recovery and an empty scroll", found)
	})
}

func TestAnInstallationResolvesOnceAndNothingToDoStartsNoDnf(t *testing.T) {
	h := newHost(t)
	defer h.Remove()
	dnf := func(attrs scrolls.Attrs) []*scrolls.Glyph { return []*scrolls.Glyph{applytest.Glyph("dnf", attrs)} }
	s := applytest.Leaves(dnf(scrolls.Attrs{"name": "shop", "version": "1.0"}), dnf(scrolls.Attrs{"name": "addon"}))
	for range 2 {
		h.MustApply(t, s)
		if want := map[string]int{libdnf.Resolve: 2, libdnf.Run: 2}; !maps.Equal(h.dnf.Requests, want) {
			t.Fatalf("two leaves asked dnf for %v, want %v", h.dnf.Requests, want)
		}
	}
}

func TestAnApplyReadsThePackagesThatItsPlanCouldNotDownload(t *testing.T) {
	h := newHost(t)
	defer h.Remove()
	const own = "/usr/share/toys/oldtool-1.0"
	h.WriteFile(t, own, "mine\n")
	found := h.print()
	h.Arrange = func(on *host.Host) {
		laws.Programs(on, func(c host.Command) (fake.Answer, bool, error) {
			r, isDriver := libdnf.RequestOf(c)
			if !isDriver || len(h.dnf.Requests) > 0 {
				return h.dnf.Run(c)
			}
			reply, err := h.dnf.Serve(r)
			reply.Contents, reply.Unfetched = nil, "no mirror answers"
			return fake.Answer{Out: string(host.Encode(reply))}, true, err
		})
	}
	h.MustApply(t, applytest.Leaves([]*scrolls.Glyph{applytest.Glyph("dnf", scrolls.Attrs{"name": "oldtool"})}))
	h.MustApply(t, nil)
	if now := h.print(); now != found {
		t.Fatalf("after destroy, the host has\n%s\nand not\n%s", now, found)
	}
}

func TestARunWaitsForDnfsLockOnlyOnce(t *testing.T) {
	h := newHost(t)
	defer h.Remove()
	var waits []bool
	h.Arrange = func(on *host.Host) {
		laws.Programs(on, func(c host.Command) (fake.Answer, bool, error) {
			r, isDriver := libdnf.RequestOf(c)
			if !isDriver {
				return h.dnf.Run(c)
			}
			waits = append(waits, r.Patience > 0)
			return fake.Answer{Out: string(host.Encode(libdnf.Reply{Failure: &libdnf.Failure{Kind: libdnf.Locked, Message: "7"}}))}, true, nil
		})
	}
	dnf := func(name string) []*scrolls.Glyph {
		return []*scrolls.Glyph{applytest.Glyph("dnf", scrolls.Attrs{"name": name})}
	}
	_, _, err := h.Planned(applytest.Leaves(dnf("shop"), dnf("oldtool")), "run")
	if err == nil || !slices.Equal(waits, []bool{true, false}) {
		t.Fatalf("the questions wait: %v, and the plan's error is %v", waits, err)
	}
}
