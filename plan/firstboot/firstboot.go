// Package firstboot decides which glyphs, triggers and checks of a scroll wait for the boot of its host (docs/design/images.md).
//
// The decision depends only on the scroll and on the host's state, and not on the changes of one run. So a second run before the
// boot holds back the same work, also with --exclude.
package firstboot

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Item is one piece of work that waits, as plans and reports list it.
type Item struct {
	Leaf string `json:"leaf"`
	Key  string `json:"key"`
	// Action is "apply" or "remove" for a whole glyph, "start", "check", or the action of a trigger.
	Action string `json:"action"`
	// Glyph is the declaration, for the actions "apply" and "start".
	Glyph *scrolls.Glyph `json:"-"`
}

// A List holds the decisions for one scroll on one host. In the nil List, as on a booted host, nothing waits.
type List struct {
	host   *host.Host
	whole  map[*scrolls.Glyph]bool
	leaves []leafState // in source order
}

type leafState struct {
	path string
	// lacksGlyph is true if a whole glyph of the leaf waits.
	lacksGlyph bool
	// isUnready is true if a glyph or a start waits, in the leaf or in a leaf that it depends on.
	isUnready bool
}

// Of makes the decisions for a scroll, which may be nil.
func Of(h *host.Host, s *scrolls.Scroll) *List {
	if h.IsUp() {
		return nil
	}
	l := &List{host: h, whole: map[*scrolls.Glyph]bool{}}
	if s != nil {
		for _, leaf := range s.Leaves {
			l.leaves = append(l.leaves, l.decide(leaf))
		}
	}
	if !h.IsAhead() && !slices.ContainsFunc(l.leaves, func(s leafState) bool { return s.isUnready }) {
		return nil // most trees have only files
	}
	return l
}

func (l *List) decide(leaf *scrolls.Leaf) leafState {
	state := leafState{path: leaf.Path, isUnready: slices.ContainsFunc(leaf.Needs, l.isUnready)}
	restWaits := false
	for _, g := range leaf.Glyphs {
		used := l.modulesUsedBy(g)
		state.isUnready = state.isUnready || used.isUnready
		conduct := conductOf(l.host, g)
		mustFollow := used.lacksGlyph || (conduct == port.Follows && state.isUnready)
		restWaits = restWaits || mustFollow || l.needsBoot(g)
		switch {
		case restWaits || conduct == port.Waits:
			l.whole[g], state.lacksGlyph, state.isUnready = true, true, true
		case conduct == port.StartsLater:
			state.isUnready = state.isUnready || l.HoldsStart(g) || hasTriggers(g)
		}
	}
	return state
}

func conductOf(h *host.Host, g *scrolls.Glyph) port.Conduct {
	return port.TraitsOf(g.Kind).Boot.ConductOn(h)
}

// hasTriggers takes a glyph of a kind that has traits.
func hasTriggers(g *scrolls.Glyph) bool {
	kind := port.KindOf(g.Kind)
	return kind.Triggers != nil && len(kind.Triggers(g)) > 0
}

// needsBoot reports whether a glyph or a check waits whatever its kind and its leaf do: for a secret or a private key that
// --for-image postpones, or as a step of a module that acts on the running system.
func (l *List) needsBoot(g *scrolls.Glyph) bool {
	usesSecret := slices.ContainsFunc(g.Uses, func(use scrolls.OutputUse) bool { return use.Hash == scrolls.StandIn })
	generatesKey := l.host.ForImage && modulesteps.CertificateOf(g) != ""
	needsRunningHost := usesSecret || generatesKey || modulesteps.WaitsForBoot(g)
	return l.host.IsAhead() && needsRunningHost
}

// modulesUsedBy sums up the earlier leaves of the modules from whose outputs g was computed.
func (l *List) modulesUsedBy(g *scrolls.Glyph) (sum leafState) {
	for _, use := range g.Uses {
		for _, leaf := range l.leaves {
			if strings.HasPrefix(leaf.path+"/", use.Module+"/") {
				sum.lacksGlyph, sum.isUnready = sum.lacksGlyph || leaf.lacksGlyph, sum.isUnready || leaf.isUnready
			}
		}
	}
	return sum
}

func (l *List) isUnready(leaf string) bool {
	return slices.ContainsFunc(l.leaves, func(s leafState) bool { return s.path == leaf && s.isUnready })
}

// Holds reports whether a whole glyph waits. For a glyph that the scroll no longer declares, that is its removal.
func (l *List) Holds(g *scrolls.Glyph) bool {
	if l == nil || g == nil {
		return false
	}
	return l.whole[g] || conductOf(l.host, g) == port.Waits
}

// HoldsStart reports whether a glyph's files and links are written now, but the start that it asks for waits.
func (l *List) HoldsStart(g *scrolls.Glyph) bool {
	if l == nil || l.Holds(g) {
		return false
	}
	return conductOf(l.host, g) == port.StartsLater && port.TraitsOf(g.Kind).Boot.Starts(g)
}

// HoldsCheck reports whether a check waits. Only a command can run before the boot, and only if its leaf is ready.
// On a tree, the other checks of a ready leaf do not wait: golem skips them.
func (l *List) HoldsCheck(leaf string, check *scrolls.Glyph) bool {
	if l == nil {
		return false
	}
	asksRunningSystem := l.host.IsAhead() && modulesteps.CommandLine(check) == nil
	return l.isUnready(leaf) || l.needsBoot(check) || asksRunningSystem
}

// HoldsTriggers reports whether a glyph's triggers, like reloads, need the boot of the host.
func HoldsTriggers(h *host.Host, g *scrolls.Glyph) bool {
	conduct := conductOf(h, g)
	return conduct == port.StartsLater || conduct == port.Waits
}
