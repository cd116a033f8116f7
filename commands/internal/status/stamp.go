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

// A Stamp is a scroll's last run. The journal lacks a run that had nothing to do, or that failed before its first change.
type Stamp struct {
	Run // without At, which is the file's time, and without Outcome if the run made a revision
	// Revision is the scroll's newest after the run. It orders the stamp and the journal's runs, whatever the clock did.
	Revision int    `json:"revision"`
	Source   string `json:"source"` // the path that the last apply on the host itself was given
}

// NoScroll names the stamp of a failed apply that belongs to no scroll with a revision: the scroll is new, or it lies at a new
// path and does not load.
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

// Write leaves the stamp beside a journal.
func (s Stamp) Write(journal, scroll string, now time.Time) error {
	if s.Source == "" {
		s.Source = cmp.Or(ReadStamp(journal, scroll), &s).Source
	}
	return put(journal, stampFile(journal, scroll), s, now)
}

// ReadStamp returns a scroll's stamp; nil if there is none, or if a crash has cut it short.
func ReadStamp(journal, scroll string) *Stamp {
	var s Stamp
	file := stampFile(journal, scroll)
	info, err := os.Stat(file)
	if err != nil || readJSON(file, &s) != nil {
		return nil
	}
	s.At = Moment(info.ModTime())
	return &s
}

// LastRun returns the later one of a scroll's stamp and its newest revision. Either may be nil, and so is the result if both are.
func LastRun(stamp *Stamp, newest *state.Revision, reboots []apply.Reboot) *Run {
	madeNoRevision := stamp != nil && stamp.Outcome != ""
	switch {
	case madeNoRevision && stamp.Revision == cmp.Or(newest, &state.Revision{}).Number:
		return &stamp.Run
	case newest == nil:
		return nil
	}
	r := &Run{At: Moment(newest.At), Command: newest.Run.Command, Outcome: newest.Outcome}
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
	if stamp != nil && stamp.Revision == newest.Number { // the report knew more, like a failure after the revision
		r.Cause = cmp.Or(stamp.Cause, r.Cause)
	}
	r.Failed = r.Cause != ""
	return r
}

// CountUpgrades returns the remembered count, or else calls count. key changes whenever the count may; "" is never remembered.
func CountUpgrades(journal, key string, count func() (Upgrades, error)) (*Upgrades, error) {
	var kept struct {
		Upgrades
		Key string `json:"key"`
	}
	file := filepath.Join(journal+state.StatusSuffix, "upgrades")
	if readJSON(file, &kept) == nil && key != "" && kept.Key == key {
		return &kept.Upgrades, nil
	}
	counted, err := count()
	if err != nil {
		return nil, err
	}
	kept.Upgrades, kept.Key = counted, key
	_ = put(journal, file, kept, time.Now()) // on a read-only disk, apt is asked each time
	return &counted, nil
}

func readJSON(file string, value any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}

// put writes a value beside a journal, if that exists. It does not wait for the disk, and an equal file only gets the new time.
func put(journal, file string, value any, now time.Time) error {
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

// makePrivateDir makes a directory for golem's user alone, whatever the umask. One that exists stays as it is.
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
