// Package series makes the decisions about a host's backups, as pure functions.
//
//   - snapshot.go orders the snapshots, and chooses the one to restore.
//   - writer.go decides which host may write.
//   - loss.go decides whether an item has lost data since its last good copy.
//   - expiry.go decides which snapshots may be deleted.
//
// A series is the snapshots of one server's data, across rebuilds. Each take-over begins a new epoch. Epochs and serial
// numbers order the snapshots, so that a wrong clock cannot.
package series

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Latest is the user's word for the newest whole snapshot.
const Latest = "latest"

// The tags that say whether a snapshot has a good copy of every item.
const (
	WholeTag   = "whole"
	PartialTag = "partial"
)

// liveDatabaseTag marks a snapshot that has the files of a database that ran meanwhile. It changes no decision.
const liveDatabaseTag = "live-database"

// KeepTag is the tag by which a person keeps a snapshot from expiring.
const KeepTag = "keep"

// A Snapshot is one backup. restic's tags store the fields from Series on.
type Snapshot struct {
	ID   string // restic's short id
	Time time.Time
	Host string
	// IsRewritten is true if restic has written the snapshot anew, as its commands repair, rewrite, tag and copy do.
	IsRewritten bool

	Series        string
	Epoch, Serial int
	Mark          string // random; the writer records it beforehand, and so recognizes its snapshots even after a kill
	IsWhole       bool
	IsKept        bool // it has KeepTag
	IsAbridged    bool // it has the tag of restic's repair or rewrite, which leave data out
	// HasLiveDatabase is true if a database ran while its files were copied.
	HasLiveDatabase bool
}

// Kind returns WholeTag or PartialTag.
func (s Snapshot) Kind() string {
	if s.IsWhole {
		return WholeTag
	}
	return PartialTag
}

// SerialTag returns the tag that only this snapshot has.
func (s Snapshot) SerialTag() string { return fmt.Sprintf("serial-%d-%s", s.Serial, s.Mark) }

// Tags returns the snapshot's tags, in the released format.
func (s Snapshot) Tags() []string {
	tags := []string{s.Kind(), "series-" + s.Series, "epoch-" + strconv.Itoa(s.Epoch), s.SerialTag()}
	if s.HasLiveDatabase {
		tags = append(tags, liveDatabaseTag)
	}
	return tags
}

// FromTags is the inverse of Tags. It returns false for a snapshot that somebody else wrote.
func FromTags(tags []string) (Snapshot, bool) {
	values := map[string]string{}
	for _, tag := range tags {
		name, value, _ := strings.Cut(tag, "-")
		values[name] = value
	}
	number, mark, _ := strings.Cut(values["serial"], "-")
	serial, serialErr := strconv.Atoi(number)
	epoch, epochErr := strconv.Atoi(values["epoch"])
	s := Snapshot{Series: values["series"], Epoch: epoch, Serial: serial, Mark: mark, IsWhole: slices.Contains(tags, WholeTag)}
	s.IsKept, s.IsAbridged = slices.Contains(tags, KeepTag), slices.Contains(tags, "repaired") || slices.Contains(tags, "rewrite")
	s.HasLiveDatabase = slices.Contains(tags, liveDatabaseTag)
	hasNumbers := serialErr == nil && epochErr == nil
	return s, hasNumbers && s.Series != "" && slices.Contains(tags, s.Kind())
}

func compare(a, b Snapshot) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Serial, b.Serial), cmp.Compare(a.Mark, b.Mark))
}

// A List has a repository's snapshots, oldest first.
type List []Snapshot

// Sorted returns the snapshots as a List.
func Sorted(all []Snapshot) List { return slices.SortedFunc(slices.Values(all), compare) }

// Corrected returns the list with each whole snapshot as partial that also has a partial copy. restic changes a tag by writing
// a copy, and an append-only repository keeps the original.
func (l List) Corrected() List {
	corrected := slices.Clone(l)
	for i, s := range l {
		isPartialCopy := func(other Snapshot) bool { return !other.IsWhole && compare(other, s) == 0 && other.Series == s.Series }
		corrected[i].IsWhole = s.IsWhole && !slices.ContainsFunc(l, isPartialCopy)
	}
	return corrected
}

// Newest returns the last snapshot, or the zero value for an empty list.
func (l List) Newest() Snapshot {
	if len(l) == 0 {
		return Snapshot{}
	}
	return l[len(l)-1]
}

// Where returns the snapshots that pass a test.
func (l List) Where(passes func(Snapshot) bool) List {
	return slices.DeleteFunc(slices.Clone(l), func(s Snapshot) bool { return !passes(s) })
}

// OfSeries returns the snapshots of one series.
func (l List) OfSeries(series string) List {
	return l.Where(func(s Snapshot) bool { return s.Series == series })
}

// After returns the snapshots that are newer than the given one.
func (l List) After(older Snapshot) List {
	return l.Where(func(s Snapshot) bool { return compare(s, older) > 0 })
}

// Find returns the snapshot that a user means by Latest or by an id.
func (l List) Find(wanted string) (Snapshot, bool) {
	found := l.Where(func(s Snapshot) bool { return (wanted == Latest && s.IsWhole) || strings.HasPrefix(wanted, s.ID) })
	return found.Newest(), len(found) > 0
}
