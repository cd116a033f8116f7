package state

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func fileBytes(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The runs change one row and add no page, so SQLite alone would not count them.
func TestALogOpensOnlyWithTheDatabaseThatItWasWrittenFor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "planroom.db")
	settledJournal(t, path)
	databases, logs := [][]byte{fileBytes(t, path)}, [][]byte{}
	for run := range 3 {
		j := open(t, path, Options{})
		for range 2 {
			do(t, j, func(tx *Tx) error { return tx.SetMeta("run", fmt.Sprint(run)) })
		}
		logs = append(logs, fileBytes(t, path+"-wal"))
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		databases = append(databases, fileBytes(t, path))
	}
	for l, log := range logs {
		for d, database := range databases {
			t.Run(fmt.Sprintf("log %d, database %d", l, d), func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "planroom.db")
				if err := errors.Join(os.WriteFile(path, database, 0o600), os.WriteFile(path+"-wal", log, 0o600)); err != nil {
					t.Fatal(err)
				}
				if d == l || d == l+1 { // before and after its checkpoint
					if got, err := open(t, path, Options{}).Meta("run"); err != nil || got != fmt.Sprint(l) {
						t.Errorf("the journal has run %q: %v", got, err)
					}
					return
				}
				_, readErr := Read(path, Options{})
				_, openErr := Open(path, Options{})
				if !errors.As(readErr, new(*staleWALError)) || !errors.As(openErr, new(*staleWALError)) {
					t.Errorf("read: %v; open: %v", readErr, openErr)
				}
				if !bytes.Equal(fileBytes(t, path), database) || !bytes.Equal(fileBytes(t, path+"-wal"), log) {
					t.Error("the database or the log has changed")
				}
			})
		}
	}
}

func TestALogMatchesAfterKillsAndCheckpointsInAnyOrder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "home", "planroom.db")
	j := open(t, path, Options{})
	for _, event := range "kkccfkfcfkcck" { // killed, checkpoint, failed transaction
		switch event {
		case 'k':
			j = open(t, copyJournal(t, j.path), Options{})
		case 'c':
			if err := j.checkpoint(); err != nil {
				t.Fatal(err)
			}
		case 'f':
			if err := j.Do(func(*Tx) error { return ErrMissing }); !errors.Is(err, ErrMissing) {
				t.Fatal(err)
			}
		}
		do(t, j, func(tx *Tx) error { return tx.SetMeta("event", string(event)) })
		if _, err := checkFile(copyJournal(t, j.path)); err != nil {
			t.Fatalf("after %c: %v", event, err)
		}
	}
}
