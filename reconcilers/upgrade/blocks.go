package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// A Block keeps unattended upgrades from installing versions that were rolled back. The journal stores it.
type Block struct {
	Revision int       `json:"revision"`
	Versions []Package `json:"versions"`
	// IsWholeSet is set if the failure could not be attributed to a package, so that all upgraded versions are blocked.
	IsWholeSet bool `json:"whole_set,omitempty"`
	// Timeout is the time limit that apt exceeded, or 0. The versions are blocked only if their upgrade times out twice.
	Timeout        time.Duration `json:"timeout,omitempty"`
	IsFirstTimeout bool          `json:"first_timeout,omitempty"`
}

func (b Block) has(p Package) bool {
	return slices.ContainsFunc(b.Versions, func(blocked Package) bool { return blocked.pinned() == p.pinned() })
}

// Names lists the blocked packages.
func (b Block) Names() []string { return namesOf(b.Versions) }

// IsActive reports whether the block applies. A block caused by a timeout ends when the policy's timeout changes.
func (b Block) IsActive(timeout time.Duration) bool {
	timeoutChanged := b.Timeout != 0 && b.Timeout != timeout
	return len(b.Versions) > 0 && !b.IsFirstTimeout && !timeoutChanged
}

// Lift unblocks the versions that a later upgrade has installed or superseded, except for the packages in rolledBack.
func (b *Block) Lift(later *Record, rolledBack []string) {
	b.Versions = slices.DeleteFunc(slices.Clone(b.Versions), func(blocked Package) bool {
		return !slices.Contains(rolledBack, blocked.Name) && slices.ContainsFunc(later.Packages, func(p Package) bool {
			return p.Name == blocked.Name && dpkg.CompareVersions(p.To, blocked.To) >= 0
		})
	})
}

// refusal returns the error that explains why the named packages are blocked.
func (b Block) refusal(names []string) error {
	hint := "wait for newer versions, or run golem upgrade --again"
	if b.Timeout != 0 {
		hint = timeoutHint + ", or run golem upgrade --again"
	} else if b.IsWholeSet {
		hint = "wait for newer versions, leave the bad package out with --exclude or apt-mark hold, or run golem upgrade --again"
	}
	return phrases.WithHint(fmt.Sprintf("%s@%d had these versions of %s and was rolled back, so an unattended run does not repeat it",
		port.UpgradeLineage, b.Revision, port.SomeNames(names)), hint)
}

// WithBlocks adds the versions that were rolled back earlier to an upgrade's scroll. If enforce is true, the upgrade
// skips those versions; otherwise the plan only lists them.
func WithBlocks(s *scrolls.Scroll, blocks []Block, enforce bool) (*scrolls.Scroll, error) {
	wish, err := wishOf(s.Glyphs()[0])
	wish.Blocks, wish.OverridesBlocks = blocks, !enforce
	return Scroll(wish, s.Policies[leaf]), err
}

// isNarrowed reports whether b blocks a whole failed upgrade, and the user has since held or excluded one of its packages.
// That identifies the faulty package, so the others may be upgraded.
func (c *chooser) isNarrowed(b Block) bool {
	return b.IsWholeSet && slices.ContainsFunc(b.Versions, func(p Package) bool {
		isPassed := dpkg.CompareVersions(c.db.State(p.Name).InstalledVersion(), p.To) >= 0
		isOutAnyway := c.limits[p.pinned()] == notSecurity || c.limits[p.pinned()] == deadSource
		return !isPassed && !isOutAnyway && !slices.Contains(namesOf(c.packages), p.Name)
	})
}

// leaveOutBlocked asks apt again without the blocked versions, so that apt also keeps back the packages that need them.
func (c *chooser) leaveOutBlocked() error {
	c.unblocked = c.packages
	for _, b := range slices.Backward(c.Blocks) {
		blocked := slices.DeleteFunc(slices.Clone(c.packages), func(p Package) bool { return !b.has(p) || c.limits[p.pinned()] != "" })
		if len(blocked) == 0 || c.isNarrowed(b) {
			continue
		}
		c.refusals = append(c.refusals, b.refusal(namesOf(blocked)))
		if c.OverridesBlocks {
			continue
		}
		for _, p := range blocked {
			for _, version := range append(c.newer(p.Name), p.To) { // apt must not fall back to a version in between
				c.block(p.Name, version, fmt.Sprintf("it is blocked, since %s@%d was rolled back", port.UpgradeLineage, b.Revision))
			}
		}
	}
	if len(c.refusals) == 0 || c.OverridesBlocks {
		return nil
	}
	return c.simulateRest()
}

// simulateRest asks apt again, after further versions were blocked.
func (c *chooser) simulateRest() error {
	c.packages = nil
	err := errors.Join(c.limitToNames(), c.simulate())
	removesMore := slices.ContainsFunc(c.packages, func(p Package) bool { return p.To == "" && !slices.Contains(c.unblocked, p) })
	if removesMore || errors.As(err, new(*aptget.Error)) || len(c.findSuccessors()) > 0 {
		c.packages, err = nil, nil // the rest cannot be upgraded without the blocked versions
	}
	return err
}
