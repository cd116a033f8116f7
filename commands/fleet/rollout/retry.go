package rollout

import (
	"cmp"
	"slices"
)

// This file decides whether a new commit may repeat changes that --rollback-all has undone (docs/design/rollouts.md).

// An Attempt describes a host's plan under --no-repeat.
type Attempt[H comparable] struct {
	IsIdle   bool // the host has nothing to do
	IsBarred bool // --no-repeat skips the host's whole scroll
	IsRetry  bool // the plan repeats, unchanged, a version that --rollback-all undid for another host's sake
	Broke    H    // the host that the repeated version broke, or the zero value
}

// CombineAttempts returns a host's Attempt, given those of its scrolls. A scroll with new changes may be the correction, so
// the host then counts neither as barred nor as a retry.
func CombineAttempts[H comparable](scrolls []Attempt[H]) Attempt[H] {
	all := Attempt[H]{IsIdle: true}
	for _, a := range scrolls {
		if !a.IsIdle && !a.IsBarred && !a.IsRetry {
			return Attempt[H]{}
		}
		all.IsIdle, all.IsBarred, all.IsRetry = all.IsIdle && a.IsIdle, all.IsBarred || a.IsBarred, all.IsRetry || a.IsRetry
		all.Broke = cmp.Or(all.Broke, a.Broke)
	}
	return all
}

// FutileRetries returns the hosts whose retry would end as before. It maps each to the host that lacks a correction.
func (o *Order[H]) FutileRetries(attemptOf func(H) Attempt[H]) map[H]H {
	var none H
	retries := filter(o.hosts, func(h H) bool { return attemptOf(h).IsRetry })
	if len(retries) == 0 {
		return nil
	}
	futile := map[H]H{}
	var staying []H      // the hosts that will stay on the old release
	causeOf := map[H]H{} // for each of them, the host that lacks a correction
	stay := func(h, cause H) {
		if causeOf[h] == none {
			causeOf[h], staying = cause, append(staying, h)
		}
	}
	for _, h := range o.hosts {
		switch a := attemptOf(h); {
		case a.IsBarred:
			stay(h, h)
		case a.Broke != none && attemptOf(a.Broke).IsIdle:
			stay(h, a.Broke)
		}
	}
	// Hosts that need each other stay on one release.
	for i := 0; i < len(staying); i++ {
		for _, h := range retries {
			if o.Needs(staying[i], h) || o.Needs(h, staying[i]) {
				stay(h, causeOf[staying[i]])
			}
		}
	}
	for _, h := range retries {
		if causeOf[h] != none {
			futile[h] = causeOf[h]
		}
	}
	return futile
}

// soleCauses maps a changed host to a broken host that needs no other changed host. The broken hosts have not changed.
func (o *Order[H]) soleCauses(changed, broken []H) map[H]H {
	broke := map[H]H{}
	for _, h := range slices.Backward(broken) {
		if causes := filter(changed, func(other H) bool { return o.Needs(h, other) }); len(causes) == 1 {
			broke[causes[0]] = h
		}
	}
	return broke
}
