package status

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// A Stamp records a scroll's last run in a file. The journal alone is not enough, because it omits runs that had
// nothing to do or that failed before their first change.
type Stamp struct {
	Run // At is stored as the file's mtime; Outcome is empty if the run created a revision
	// Revision is the scroll's newest revision after the run. It orders the stamp against the journal without relying
	// on the clock.
	Revision int    `json:"revision"`
	Source   string `json:"source"`         // the scroll's path in the last local apply
	Match    Match  `json:"match,omitzero"` // from the last successful apply of the whole scroll
}

// NoScroll is the placeholder scroll name for the Stamp of a failed apply that cannot be attributed to an applied
// scroll. That happens if the scroll is new, or if it has moved and does not load.
const NoScroll = ""

// RemoveStamp removes a scroll's stamp, if there is one.
func RemoveStamp(journal, scroll string) error {
	if ReadStamp(journal, scroll) == nil {
		return nil
	}
	return os.Remove(stampFile(journal, scroll))
}

func stampFile(journal, scroll string) string {
	name := sha256.Sum256([]byte(scroll))
	return fmt.Sprintf("%s%s/run-%x", journal, state.StatusSuffix, name[:8])
}

// Write stores the stamp beside the journal. An empty Source or Match keeps its earlier value.
func (s Stamp) Write(journal, scroll string, now time.Time) error {
	old := cmp.Or(ReadStamp(journal, scroll), &s)
	s.Source, s.Match = cmp.Or(s.Source, old.Source), cmp.Or(s.Match, old.Match)
	return writeStatusFile(journal, stampFile(journal, scroll), s, now)
}

// ReadStamp returns a scroll's stamp, or nil if the file is missing, unreadable or damaged, as after a crash.
func ReadStamp(journal, scroll string) *Stamp {
	var s Stamp
	file := stampFile(journal, scroll)
	info, err := os.Stat(file)
	if err != nil || readJSON(file, &s) != nil {
		return nil
	}
	s.At = NormalizeTime(info.ModTime())
	return &s
}

// LastRun returns a scroll's last run, from its stamp or its newest revision, whichever is later. Both arguments may be
// nil. The result is nil if no run is recorded.
func LastRun(stamp *Stamp, newest *state.Revision, reboots []apply.Reboot) *Run {
	madeNoRevision := stamp != nil && stamp.Outcome != ""
	switch {
	case madeNoRevision && stamp.Revision == cmp.Or(newest, &state.Revision{}).Number:
		return &stamp.Run
	case newest == nil:
		return nil
	}
	r := &Run{At: NormalizeTime(newest.At), Command: newest.Run.Command, Outcome: newest.Outcome}
	for _, leaf := range newest.Leaves {
		if len(leaf.Worse) > 0 {
			r.Cause = "it broke " + strings.Join(leaf.Worse, ", ")
		} else if len(leaf.Failures) > 0 && r.Cause == "" {
			r.Cause = leaf.Failures[0]
		}
	}
	for _, b := range reboots {
		isOfRevision := b.Lineage == newest.Lineage && (b.Revision == newest.Number || b.RolledBackAs == newest.Number)
		if isOfRevision && len(b.Failures) > 0 {
			r.Cause = "after its reboot, " + b.Failures[0]
		}
	}
	if r.Command == state.CommandReturn {
		r.Command, r.Outcome, r.Cause = "run", apply.RolledBack, cmp.Or(r.Cause, "golem rolled it back")
	} else if r.Outcome != state.Settled {
		r.Cause = cmp.Or(r.Cause, "it was "+plan.Ended(r.Outcome))
	}
	if stamp != nil && stamp.Revision == newest.Number { // the stamp may record a failure that came after the revision
		r.Cause = cmp.Or(stamp.Cause, r.Cause)
	}
	r.Failed = r.Cause != ""
	return r
}

// CachedUpgradeCount returns the cached counts of available upgrades, or calls count() if the cache has a different
// key. The key must change whenever the counts may change. An empty key always causes a recount.
func CachedUpgradeCount(journal, key string, count func() (UpgradeCounts, error)) (*UpgradeCounts, error) {
	var cached struct {
		UpgradeCounts
		Key string `json:"key"`
	}
	file := filepath.Join(journal+state.StatusSuffix, "upgrades")
	if readJSON(file, &cached) == nil && key != "" && cached.Key == key {
		return &cached.UpgradeCounts, nil
	}
	counted, err := count()
	if err != nil {
		return nil, err
	}
	cached.UpgradeCounts, cached.Key = counted, key
	_ = writeStatusFile(journal, file, cached, time.Now()) // best effort: on a read-only disk, apt is queried each time
	return &counted, nil
}

func readJSON(file string, value any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}

// writeStatusFile stores value as JSON, without fsync. If the content is unchanged, it updates only the mtime. If the
// journal does not exist, the file is not written.
func writeStatusFile(journal, file string, value any, now time.Time) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(file); err == nil && bytes.Equal(old, text) {
		return os.Chtimes(file, now, now)
	}
	if _, err := os.Stat(journal); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := makePrivateDir(filepath.Dir(file)); err != nil {
		return err
	}
	return host.ReplaceFile(file, ".new-", func(tmp *os.File) error {
		_, err := tmp.Write(text)
		return errors.Join(err, tmp.Chmod(0o600), os.Chtimes(tmp.Name(), now, now))
	})
}

// makePrivateDir creates dir with mode 0700, regardless of the umask. It leaves an existing directory unchanged.
func makePrivateDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		return os.Chmod(dir, 0o700)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}
