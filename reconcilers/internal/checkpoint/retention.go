package checkpoint

import (
	"slices"

	"golem/scrolls"
)

// keptReleases is the number of a glyph's successful releases whose checkpoints stay.
const keptReleases = 2

// Expired returns those of a scroll's checkpoints, oldest first, that golem no longer keeps. Of failed attempts in a row, the
// first has the data from before the damage, and the newest has the latest writes.
func Expired(all []*Checkpoint, hasSucceeded func(*Checkpoint) bool) (expired []*Checkpoint) {
	byKey := map[scrolls.Key][]*Checkpoint{}
	for _, c := range all {
		if !c.IsDisplaced {
			byKey[c.Key] = append(byKey[c.Key], c)
		}
	}
	for _, own := range byKey {
		laterSuccesses := 0
		for i, c := range slices.Backward(own) {
			hasFailed := func(at int) bool { return at >= 0 && at < len(own) && !hasSucceeded(own[at]) }
			isInnerAttempt := hasFailed(i-1) && hasFailed(i) && hasFailed(i+1)
			if laterSuccesses >= keptReleases || isInnerAttempt {
				expired = append(expired, c)
			}
			if !hasFailed(i) {
				laterSuccesses++
			}
		}
	}
	slices.SortFunc(expired, func(a, b *Checkpoint) int { return numberOf(a.ID) - numberOf(b.ID) })
	return expired
}
