package history

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/internal/phrases"
)

// The limits of the extra checkpoints: their age, their share of a disk, and the share of that disk that must be free.
const (
	extraAge       = 7 * 24 * time.Hour
	extraShareOf   = 10
	minFreeShareOf = 4
)

// A Retention deletes the extra checkpoints of all scrolls. Only the holder of the journal's lock may let it delete.
type Retention struct {
	store Store
	// Extras has the checkpoints that are left to delete, oldest first.
	Extras []*Checkpoint
	// Deletions has a sentence for each deleted checkpoint.
	Deletions []string
}

// ReadRetention finds the extra checkpoints of a host.
func ReadRetention(journal Journal, store Store) (*Retention, error) {
	all, err := ReadAll(journal, store)
	r := &Retention{store: store}
	for _, h := range all {
		r.Extras = append(r.Extras, h.Extras()...)
	}
	slices.SortStableFunc(r.Extras, func(a, b *Checkpoint) int { return a.TakenAt.Compare(b.TakenAt) })
	return r, err
}

// Trim deletes the extra checkpoints that are beyond any limit.
func (r *Retention) Trim(now time.Time) error {
	old := slices.DeleteFunc(slices.Clone(r.Extras), func(c *Checkpoint) bool { return now.Sub(c.TakenAt) < extraAge })
	if err := r.Delete(old, "it is older than seven days"); err != nil {
		return err
	}
	large, err := r.beyondShare()
	if err != nil {
		return err
	}
	return errors.Join(r.Delete(large, "older checkpoints may take only a tenth of their disk"), r.TrimFullDisks())
}

// beyondShare returns the extra checkpoints that do not fit into their share of a disk beside the newer ones.
func (r *Retention) beyondShare() (beyond []*Checkpoint, _ error) {
	taken := map[uint64]int64{}
	for _, c := range slices.Backward(r.Extras) {
		disks, err := r.store.DisksOf(c)
		if err != nil {
			return nil, err
		}
		fits := true
		for _, d := range disks {
			fits = fits && taken[d.Device]+d.Used <= d.Size/extraShareOf
		}
		if !fits {
			beyond = slices.Insert(beyond, 0, c)
			continue
		}
		for _, d := range disks {
			taken[d.Device] += d.Used
		}
	}
	return beyond, nil
}

// TrimFullDisks deletes extra checkpoints, oldest first, while too little of their disk is free.
func (r *Retention) TrimFullDisks() error {
	for {
		c, err := r.OldestOnFullDisk()
		if err != nil || c == nil {
			return err
		}
		if err := r.Delete([]*Checkpoint{c}, "less than a quarter of its disk was free"); err != nil {
			return err
		}
	}
}

// OldestOnFullDisk returns the checkpoint that TrimFullDisks deletes next, or nil.
func (r *Retention) OldestOnFullDisk() (*Checkpoint, error) {
	for _, c := range r.Extras {
		disks, err := r.store.DisksOf(c)
		if err != nil {
			return nil, err
		}
		for _, d := range disks {
			if d.Free < d.Size/minFreeShareOf {
				return c, nil
			}
		}
	}
	return nil, nil
}

// LacksRoom reports whether golem has refused some work for lack of room. It is cheaper than ReadRetention and MakeRoomAfter.
func LacksRoom(failure error) bool {
	return errors.As(failure, new(interface{ Reserved() int64 }))
}

// A PlanError is the error of a plan, whose diagnostics have lost the cause Lack, for which LacksRoom holds.
type PlanError struct{ Err, Lack error }

func (e *PlanError) Error() string { return e.Err.Error() }
func (e *PlanError) Unwrap() error { return e.Err }

// MakeRoomAfter deletes extra checkpoints if some work has failed for lack of room on their disk. It reports whether it has
// deleted any, so that the work may succeed now.
func (r *Retention) MakeRoomAfter(failure error) (bool, error) {
	inTheWay, err := r.store.InTheWayOf(failure, r.Extras)
	if err == nil {
		err = r.Delete(inTheWay, NeededRoom)
	}
	return err == nil && len(inTheWay) > 0, err
}

// NeededRoom is the reason of a deletion that makes room for other work.
const NeededRoom = "golem needed the room"

// Delete deletes some checkpoints, and names each with the reason.
func (r *Retention) Delete(all []*Checkpoint, why string) error {
	for _, c := range all {
		if err := r.store.Delete(c); err != nil {
			return err
		}
		r.Extras = slices.DeleteFunc(r.Extras, func(other *Checkpoint) bool { return other.ID == c.ID })
		r.Deletions = append(r.Deletions, fmt.Sprintf("Deleted the checkpoint %s, because %s.", Describe(c), why))
	}
	return nil
}

// Describe names a checkpoint for people, like "c3 of compose:photos, from before web@3 (193 MB)".
func Describe(c *Checkpoint) string {
	var size int64
	for _, item := range c.Data() {
		size += max(0, item.Bytes)
	}
	return fmt.Sprintf("%s of %s, from before %s@%d (%s)", c.ID, c.Key, c.Scroll, c.Revision, phrases.BytesText(size))
}
