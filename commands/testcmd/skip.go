package testcmd

import (
	"cmp"
	"fmt"
	"slices"

	"golem/commands/testcmd/sandbox"
	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A skipped is a part of the scroll that the test leaves out.
type skipped struct {
	Name   string `json:"name"` // a glyph's key, or else words for people
	Reason string `json:"reason"`
}

const (
	needsKernel    = "a container has no kernel or disks of its own"
	needsEngine    = "a container cannot run containers"
	needsMachine   = "the unit cannot run in a container"
	needsContainer = "a skipped container may be needed"
	bindsJournal   = "the journal belongs to the container's machine id"
	needsTrigger   = "a skipped glyph triggers the command"
	isMonitor      = "a monitor check watches a real host"
)

// kernelFiles configure the kernel, the disks or the boot. In a container they never take effect, or they stall the boot.
var kernelFiles = pattern.Of(`^/etc/(fstab|crypttab|modules|sysctl\.conf|(sysctl|modules-load|modprobe)\.d/.*|default/grub(\.d/.*)?)$`)

// A skipper removes glyphs and checks from a scroll, leaf by leaf.
type skipper struct {
	skipped     []skipped
	glyphs      []*scrolls.Glyph // the skipped ones
	incomplete  map[string]bool  // the leaves that lack a container, or need such a leaf
	lacksServer bool             // a container was skipped, so any later check of a port may be meant for it
}

// removeUnsupported removes the glyphs that a container cannot hold, the programs and checks that may depend on a skipped
// container, and the monitor checks.
func removeUnsupported(scroll *scrolls.Scroll) []skipped {
	s := &skipper{incomplete: map[string]bool{}}
	for _, leaf := range scroll.Leaves {
		s.incomplete[leaf.Path] = slices.ContainsFunc(leaf.Needs, func(path string) bool { return s.incomplete[path] })
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool {
			isSkipped := s.record(g.Key.Typed(), s.whySkipGlyph(leaf, g))
			if isSkipped {
				s.glyphs = append(s.glyphs, g)
				scroll.Skipped = append(scroll.Skipped, scrolls.Skipped{Kind: g.Kind, Name: g.Key.Parts()[0]}) // a trigger may name the glyph
			}
			return isSkipped
		})
		leaf.Checks = slices.DeleteFunc(leaf.Checks, func(g *scrolls.Glyph) bool {
			return s.record(fmt.Sprintf("check %q", cmp.Or(checks.Description(g), checks.Text(g))), s.whySkipCheck(leaf, g))
		})
	}
	return s.skipped
}

// record notes a skipped part. It reports false if there is no reason to skip.
func (s *skipper) record(name, reason string) bool {
	if reason != "" {
		s.skipped = append(s.skipped, skipped{name, reason})
	}
	return reason != ""
}

func (s *skipper) whySkipGlyph(leaf *scrolls.Leaf, g *scrolls.Glyph) string {
	treatment := port.TraitsOf(g.Kind).InTest
	if treatment == port.RunsContainers {
		s.incomplete[leaf.Path], s.lacksServer = true, true
	}
	switch {
	case treatment == port.RunsContainers || treatment == port.NeedsEngine:
		return needsEngine
	case treatment == port.NeedsKernel || kernelFiles().MatchString(text(g, "path")):
		return needsKernel
	case text(g, "path") == "/etc/machine-id":
		return bindsJournal
	case g.Kind == "service" && isUnavailable(g.Key.Parts()[0]):
		return needsMachine
	case slices.ContainsFunc(s.glyphs, triggers.OfCommand(g).CoversGlyph):
		return needsTrigger
	case s.incomplete[leaf.Path] && treatment == port.MayUseContainers:
		return needsContainer
	}
	return ""
}

func (s *skipper) whySkipCheck(leaf *scrolls.Leaf, g *scrolls.Glyph) string {
	asksPort := g.Kind == "http" || g.Kind == "tcp" || g.Kind == "tls"
	switch {
	case checks.IsMonitor(g):
		return isMonitor
	case isUnavailable(text(g, "unit")):
		return needsMachine
	case s.incomplete[leaf.Path] || (s.lacksServer && asksPort):
		return needsContainer
	}
	return ""
}

func isUnavailable(unit string) bool {
	return slices.ContainsFunc(sandbox.UnavailableUnits, func(name string) bool { return unit == name || unit+".service" == name })
}

// text returns a glyph's attribute if it is a string, and otherwise "".
func text(g *scrolls.Glyph, attr string) string {
	value, _ := g.Attrs[attr].(string)
	return value
}
