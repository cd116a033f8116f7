package scrolls

import (
	"cmp"
	"strings"
	"time"
)

// A Policy says how a leaf is enacted and what happens when that fails. Each setting is inherited on its own,
// and the nearest one wins.
type Policy struct {
	OnExhaust  string        `json:"OnExhaust"`  // "rollback" or "keep"
	Timeout    time.Duration `json:"Timeout"`    // for one external command
	MaxRemoves int           `json:"MaxRemoves"` // the most glyphs that an unattended run may remove; -1: the built-in guard
	Retry      Retry         `json:"Retry"`
	// StaysUp is 0 for the built-in time, as in older journals, and negative for none. Read it with UpTime.
	StaysUp time.Duration `json:"StaysUp,omitempty"`
	// OnWorse says what happens to a run that leaves the host worse: "rollback", "report", "ignore", or "" if it is not set.
	OnWorse string `json:"OnWorse,omitempty"`
	// IgnoreChecks has one pattern a line, so that policies stay comparable. Read it with IgnoredChecks.
	IgnoreChecks string `json:"IgnoreChecks,omitempty"`
}

// IgnoredChecks returns the patterns of the built-in checks that never count.
func (p Policy) IgnoredChecks() []string { return strings.Fields(p.IgnoreChecks) }

// builtinUpTime is how long a started unit must stay up where no policy says it.
const builtinUpTime = 3 * time.Second

// UpTime returns how long a unit must stay up after golem started, restarted or reloaded it.
func (p Policy) UpTime() time.Duration { return max(cmp.Or(p.StaysUp, builtinUpTime), 0) }

// Retry bounds the attempts of a glyph (MaxAttempts, delays) and of a leaf (MaxElapsed).
type Retry struct {
	MaxAttempts       int           `json:"MaxAttempts"` // per glyph, the first try included
	BaseDelay         time.Duration `json:"BaseDelay"`
	BackoffMultiplier float64       `json:"BackoffMultiplier"`
	MaxDelay          time.Duration `json:"MaxDelay"`
	JitterFraction    float64       `json:"JitterFraction"` // 0 to 1
	MaxElapsed        time.Duration `json:"MaxElapsed"`     // per leaf, from its first failure
}

// BuiltinPolicy is what holds where nothing is written.
var BuiltinPolicy = Policy{
	OnExhaust:  "rollback",
	Timeout:    10 * time.Minute,
	MaxRemoves: -1,
	Retry: Retry{
		MaxAttempts:       5,
		BaseDelay:         200 * time.Millisecond,
		BackoffMultiplier: 2,
		MaxDelay:          30 * time.Second,
		JitterFraction:    0.2,
		MaxElapsed:        2 * time.Minute,
	},
}

// PolicyAt returns the policy of the scroll at a path, or of its nearest ancestor that has one. A leaf at the root is called
// after the root, which has no path.
func PolicyAt(policies map[string]Policy, path string) Policy {
	for ; ; path = path[:max(strings.LastIndexByte(path, '/'), 0)] {
		if policy, ok := policies[path]; ok {
			return policy
		}
		if path == "" {
			return BuiltinPolicy
		}
	}
}
