// Package dumplog stores what golem knows about each database's dumps: the tables that changed under the last one, the
// objects that the last restore left out, and the last verification. `golem status` reports that, and `golem restic accept`
// answers it.
//
// The log is a stored format. It has a lock of its own, because a verification and a module's restore run beside a backup.
package dumplog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golem/internal/flock"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
)

// A Store is the log of a host. Its value is the state directory of golem restic.
type Store string

func (s Store) dir() string  { return filepath.Join(string(s), "databases") }
func (s Store) file() string { return filepath.Join(s.dir(), "log.json") }

// VerifyDir is locked during a verification, and has its scratch files.
func (s Store) VerifyDir() string { return filepath.Join(string(s), "verify") }

// A Log is the content of a Store.
type Log struct {
	Items map[string]*Item `json:"items,omitempty"`
	// Verification is the last one that began; nil before the first.
	Verification *Verification `json:"verification,omitempty"`
}

// An Item is the log of one database.
type Item struct {
	// Changed has the tables that made the last dump partial. AcceptedTables only get a warning.
	Changed        []string `json:"changed,omitempty"`
	AcceptedTables []string `json:"accepted_tables,omitempty"`
	// NotRestored has the objects that the last restore left out, until a person accepts that.
	NotRestored []database.Missing `json:"not_restored,omitempty"`
	// StoppedPgCron is the server whose pg_cron the last restore has ended.
	StoppedPgCron *ServerProcess `json:"stopped_pg_cron,omitempty"`
	// Result is that of the last verification that tried the dump. AcceptedFaults do not fail the status.
	Result         *Result  `json:"result,omitempty"`
	AcceptedFaults []string `json:"accepted_faults,omitempty"`
}

// A Verification is one run of `golem restic verify`.
type Verification struct {
	Snapshot string    `json:"snapshot"`
	Time     time.Time `json:"time"`
	HasEnded bool      `json:"has_ended,omitempty"`
	// Whole and Failed list the items that were tried. Untried has a sentence for each other one.
	Whole   []string `json:"whole,omitempty"`
	Failed  []string `json:"failed,omitempty"`
	Untried []string `json:"untried,omitempty"`
}

// Item returns the log of a database, which it adds if necessary.
func (l *Log) Item(name string) *Item {
	if l.Items == nil {
		l.Items = map[string]*Item{}
	}
	if l.Items[name] == nil {
		l.Items[name] = &Item{}
	}
	return l.Items[name]
}

// Read returns the log, which is empty on a new host.
func (s Store) Read() (*Log, error) {
	log := &Log{}
	text, err := os.ReadFile(s.file())
	if errors.Is(err, fs.ErrNotExist) {
		return log, nil
	} else if err != nil {
		return log, err
	}
	if err := json.Unmarshal(text, log); err != nil {
		return &Log{}, fmt.Errorf("read %s: %w; delete that file", s.file(), err)
	}
	return log, nil
}

// Update changes the log. It writes nothing if the log stays the same, since the disk may be full.
func (s Store) Update(change func(*Log)) error {
	if err := os.MkdirAll(s.dir(), 0o700); err != nil {
		return err
	}
	lock, err := os.Open(s.dir())
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := flock.Lock(lock); err != nil {
		return host.Wrap(err, "lock", s.dir())
	}
	log, err := s.Read()
	if err != nil {
		return err
	}
	before := host.Encode(log)
	change(log)
	for name, item := range log.Items {
		if string(host.Encode(item)) == "{}" {
			delete(log.Items, name)
		}
	}
	if bytes.Equal(before, host.Encode(log)) {
		return nil
	}
	err = host.ReplaceFile(s.file(), ".new-*", func(f *os.File) error {
		_, err := f.Write(host.Encode(log))
		return errors.Join(err, f.Sync())
	})
	return errors.Join(err, host.SyncDir(s.dir()))
}
