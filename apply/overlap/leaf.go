package overlap

import (
	"math"
	"slices"
	"time"
)

const (
	never = time.Duration(math.MaxInt64)
	// A watch looks at its units after firstLook. The gaps then grow up to longestGap, because most failures come at once.
	firstLook  = 250 * time.Millisecond
	longestGap = 5 * time.Second
)

// A wait is the reason why an open leaf does not run.
type wait int

const (
	nothing wait = iota
	aPause
	aRetry
	itsUnits
	itsTurn
)

// A Leaf is an open leaf.
type Leaf struct {
	Footprint
	all *Leaves

	waitsFor        wait
	until           time.Duration // the end of the pause, the retry's delay or the watch
	since, lookedAt time.Duration // the start of the watch, and its latest look

	isSharing bool // the next leaf may begin
	isWatched bool // the leaf, or its undo, has been watched to the end
	hasFailed bool

	followsUndo bool          // an earlier leaf was undone while this one was open
	undoneAt    time.Duration // the time of the latest such undo
}

// Share lets the next leaf begin. Call it once the leaf has made its changes, its servers listen, and its checks have passed.
func (l *Leaf) Share() { l.isSharing = true }

// Pause makes the leaf wait until a time.
func (l *Leaf) Pause(until time.Duration) { l.waitsFor, l.until = aPause, until }

// Watch makes the leaf wait until its units have stayed up for a time, or one of them is down.
func (l *Leaf) Watch(since, length time.Duration) {
	l.waitsFor, l.since, l.lookedAt, l.until = itsUnits, since, since, since+length
}

func (l *Leaf) nextLook() time.Duration {
	after := firstLook
	for l.since+after <= l.lookedAt {
		after += min(3*after, longestGap)
	}
	return min(l.since+after, l.until)
}

// Fail records a failed attempt. No further leaf begins until all open leaves have ended.
func (l *Leaf) Fail() { l.hasFailed, l.all.hasFailed = true, true }

// Retry makes the leaf wait for its next attempt: until a time, and until the earlier leaves have been watched, because
// it may depend on them. It does not wait for leaves that fail too, so that one mistake in several leaves is retried in
// the same rounds, and no broken server waits for its undo behind another leaf's retries.
func (l *Leaf) Retry(notBefore time.Duration) { l.waitsFor, l.until = aRetry, notBefore }

// RecordUndo records that the leaf's changes were undone at a time.
func (l *Leaf) RecordUndo(at time.Duration) {
	for _, later := range l.all.open[slices.Index(l.all.open, l)+1:] {
		later.followsUndo, later.undoneAt = true, at
	}
}

// AwaitTurn makes the leaf wait until all earlier leaves have ended. Call it after the leaf's watch, or that of its undo.
func (l *Leaf) AwaitTurn() { l.waitsFor, l.isWatched = itsTurn, true }

// EarlierUndo returns the time at which an earlier leaf was last undone while l was open. The leaf must then repeat its
// watch and its checks, because it may have relied on that leaf.
func (l *Leaf) EarlierUndo() (at time.Duration, exists bool) { return l.undoneAt, l.followsUndo }

// Continue ends the leaf's wait, even early.
func (l *Leaf) Continue() { l.waitsFor = nothing }
