package port

import "golem/state"

// The ranks of the last wave, first to last. A turn without a rank goes first, because its resource may hold files.
const (
	RankPath      = 1 + iota // paths
	RankUser                 // users, after what belongs to them
	RankGroup                // groups, after their users
	RankAboveHome            // the directories above a home that goes with its user
)

// A ByProduct says what becomes of a thing that golem made beside a glyph.
type ByProduct struct {
	Title string   `json:"Title"` // stands in a plan above all by-products of the sort
	Name  string   `json:"Name"`  // in JSON, where the sort is not told
	Op    state.Op `json:"Op"`    // Install, Remove, Replace, or Noop for one that stays
	Why   string   `json:"Why"`
	// Obstacle is the part of Why that names the thing which keeps a by-product there; "" if Why says no more than that.
	Obstacle string `json:"-"`
	// IsMinor marks a by-product that shares the fate of its package's configuration. A plan lists it only with --verbose.
	IsMinor bool `json:"IsMinor,omitempty"`
}
