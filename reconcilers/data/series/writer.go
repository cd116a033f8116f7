package series

import (
	"slices"
	"time"
)

// A Writer is a host's claim to write to the repository.
type Writer struct {
	Series   string
	Epoch    int
	Followed string    // the series of the newest snapshot at the take-over
	Since    time.Time // the time of the take-over
	Marks    []string  // the marks of the snapshots that this host wrote
	// Seen is the mark of the newest snapshot at the time when the host chose Latest. It is empty if the host chose an id,
	// or if a person has ordered the take-over.
	Seen string
}

// A Verdict says whether this host may add snapshots to the repository, or why another machine's snapshots forbid that.
type Verdict int

const (
	MayWrite        Verdict = iota
	OtherWrote              // another machine has taken over, or this one has an older copy of its disk
	OldServerWentOn         // the old server made a snapshot after this host chose its data
)

// TakeOver returns the claim with a new epoch.
func (w Writer) TakeOver(l List, now time.Time) Writer {
	w.Epoch, w.Followed, w.Since = l.Newest().Epoch+1, l.Newest().Series, now
	return w
}

// Judge lets a host write if it wrote the newest snapshot, or has taken over from the host that did.
func (w Writer) Judge(l List) Verdict {
	switch newest := l.Newest(); {
	case len(l) == 0, slices.Contains(w.Marks, newest.Mark):
		return MayWrite
	case newest.Epoch >= w.Epoch, newest.Series != w.Followed:
		return OtherWrote
	case w.Seen != "" && w.Seen != newest.Mark:
		return OldServerWentOn
	}
	return MayWrite
}

// Next returns the snapshot that the host writes next.
func (w Writer) Next(l List, mark string) Snapshot {
	serial := 0
	for _, s := range l {
		serial = max(serial, s.Serial)
	}
	return Snapshot{Series: w.Series, Epoch: w.Epoch, Serial: serial + 1, Mark: mark}
}
