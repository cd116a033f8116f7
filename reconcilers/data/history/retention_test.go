package history

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/state"
)

// A simHost is a Journal and a Store. Its one disk has 1,000 bytes, and all its checkpoints have the same size.
type simHost struct {
	history    *History
	size, free int64
	deleteErr  error
}

func (*simHost) Outline() (*state.Snapshot, error)             { return &state.Snapshot{}, nil }
func (s *simHost) Revisions(string) ([]*state.Revision, error) { return s.history.Revisions, nil }
func (s *simHost) List() ([]*Checkpoint, error)                { return s.history.Checkpoints, nil }

func (s *simHost) Delete(c *Checkpoint) error {
	if s.deleteErr == nil {
		s.history.Checkpoints = slices.DeleteFunc(s.history.Checkpoints, func(other *Checkpoint) bool { return other == c })
		s.free += s.size
	}
	return s.deleteErr
}

func (s *simHost) DisksOf(*Checkpoint) ([]Disk, error) {
	return []Disk{{Size: 1000, Free: s.free, Used: s.size}}, nil
}

func (*simHost) InTheWayOf(_ error, extras []*Checkpoint) ([]*Checkpoint, error) {
	return slices.Clone(extras), nil
}

// retention returns a Retention with the extra checkpoints 2, 3 and 4, which are one hour apart. 5 and 6 must stay.
func (s *simHost) retention(t *testing.T) *Retention {
	s.history = historyOf(t, "ok ok ok ok ok")
	r, err := ReadRetention(s, s)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEachLimitDeletesOnlyExtraCheckpointsAndTheOldestFirst(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for _, c := range []struct {
		rule       string
		after      time.Duration
		size, free int64
		left, why  string
	}{
		{"nothing goes within the limits", week, 33, 250, "2 3 4 5 6", ""},
		{"an extra goes after a week", week + 2*time.Hour, 1, 900, "4 5 6", "seven days"},
		{"the extras take a tenth of the disk at most", 0, 50, 900, "3 4 5 6", "a tenth"},
		{"extras go until a quarter is free", 0, 10, 230, "4 5 6", "a quarter"},
		{"the needed ones stay beyond all limits", 9 * week, 101, 0, "5 6", "seven days"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			s := &simHost{size: c.size, free: c.free}
			r := s.retention(t)
			if err := r.Trim(firstRun.Add(c.after)); err != nil {
				t.Fatal(err)
			}
			if got := idsOf(s.history.Checkpoints); got != c.left {
				t.Errorf("%q are left, want %q", got, c.left)
			}
			said := strings.Join(r.Deletions, "\n")
			if deleted := 5 - len(s.history.Checkpoints); strings.Count(said, "Deleted") != deleted || !strings.Contains(said, c.why) {
				t.Errorf("for %d deletions, golem says: %s", deleted, said)
			}
		})
	}
}

func TestWorkIsRetriedOnlyIfADeletionHasMadeRoom(t *testing.T) {
	s := &simHost{deleteErr: errors.New("the disk is read-only")}
	r := s.retention(t)
	if made, err := r.MakeRoomAfter(nil); made || !errors.Is(err, s.deleteErr) || len(r.Deletions) > 0 {
		t.Errorf("with a failing deletion: %v, %v, %q", made, err, r.Deletions)
	}
	s.deleteErr = nil
	for _, want := range []bool{true, false} {
		if made, err := r.MakeRoomAfter(nil); made != want || err != nil {
			t.Errorf("got %v, %v, want %v", made, err, want)
		}
	}
}
