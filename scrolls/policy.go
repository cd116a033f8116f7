package scrolls

import (
	"cmp"
	"strings"
	"time"
)

// A Policy controls how a leaf is applied, and how its failures are handled. Each setting is inherited separately from
// the nearest enclosing scroll that sets it.
type Policy struct {
	OnExhaust  string        `json:"OnExhaust"`  // "rollback" or "keep"
	Timeout    time.Duration `json:"Timeout"`    // for one external command
	MaxRemoves int           `json:"MaxRemoves"` // the most glyphs that an unattended run may remove; -1: the default limit
	Retry      Retry         `json:"Retry"`
	// StaysUp is how long a started unit must keep running. 0 means the default, since older journals lack the field;
	// negative means no wait. Read it with UpTime.
	StaysUp time.Duration `json:"StaysUp,omitempty"`
	// OnWorse is the reaction to a run that makes the host's health worse: "rollback", "report", "ignore", or "" if
	// unset.
	OnWorse string `json:"OnWorse,omitempty"`
	// IgnoreChecks holds newline-separated patterns, since a slice would break == on Policy. See IgnoredChecks.
	IgnoreChecks string `json:"IgnoreChecks,omitempty"`
	// SetsRetry reports that the scroll or the host has a retry block.
	SetsRetry bool `json:"SetsRetry,omitempty"`
}

// IgnoredChecks returns the patterns of the built-in checks to ignore.
func (p Policy) IgnoredChecks() []string { return strings.Fields(p.IgnoreChecks) }

// builtinUpTime is the default time for which a started unit must stay up.
const builtinUpTime = 3 * time.Second

// UpTime returns how long a unit must stay up after golem started, restarted or reloaded it.
func (p Policy) UpTime() time.Duration { return max(cmp.Or(p.StaysUp, builtinUpTime), 0) }

// SetsUpTime reports whether the scroll or the host sets a time for the watch, which then never ends early.
func (p Policy) SetsUpTime() bool { return p.StaysUp > 0 }

// Retry bounds the attempts of a glyph (MaxAttempts, delays) and of a leaf (MaxElapsed).
type Retry struct {
	MaxAttempts       int           `json:"MaxAttempts"` // per glyph, the first try included
	BaseDelay         time.Duration `json:"BaseDelay"`
	BackoffMultiplier float64       `json:"BackoffMultiplier"`
	MaxDelay          time.Duration `json:"MaxDelay"`
	JitterFraction    float64       `json:"JitterFraction"` // 0 to 1
	MaxElapsed        time.Duration `json:"MaxElapsed"`     // per leaf, from its first failure
}

// BuiltinPolicy holds the default settings.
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

// PolicyAt returns the policy of the scroll at path, or else of its nearest ancestor, or else BuiltinPolicy. The single
// leaf of a scroll without scroll blocks gets the root's policy.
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
