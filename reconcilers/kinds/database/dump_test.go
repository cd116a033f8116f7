package database

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golem/internal/lists"
	"golem/reconcilers/host"
)

// A scriptedDump writes the number of each attempt, and takes its outcome from a function.
type scriptedDump struct {
	dumpClient
	attempts []dumpAttempt
	outcome  func(number int) ([]string, error)
}

func (s *scriptedDump) attemptDump(_ context.Context, attempt dumpAttempt, to io.Writer) ([]string, error) {
	s.attempts = append(s.attempts, attempt)
	fmt.Fprintf(to, "%-*d", 20-len(s.attempts), len(s.attempts)) // each attempt is shorter than the one before
	return s.outcome(len(s.attempts))
}

func TestADumpIsRepeatedUntilNoTableChangesUnderIt(t *testing.T) {
	lost, cache := changeError{errors.New("the table is gone")}, []string{"cache"}
	always := func(changed []string, err error) func(int) ([]string, error) {
		return func(int) ([]string, error) { return changed, err }
	}
	until := func(last int, changed []string, err error, later ...string) func(int) ([]string, error) {
		return func(number int) ([]string, error) {
			if number > last {
				return later, nil
			}
			return changed, err
		}
	}
	for rule, c := range map[string]struct {
		outcome           func(int) ([]string, error)
		accepted, changed []string
		attempts          int
		fails, isUnlocked bool
	}{
		"a quiet database is dumped once":                 {outcome: always(nil, nil), attempts: 1},
		"a changed table causes another attempt":          {outcome: until(4, cache, nil), attempts: 5},
		"so does a table that has vanished":               {outcome: until(2, nil, lost), attempts: 3},
		"the tenth attempt counts, and names the table":   {outcome: always(cache, nil), attempts: 10, changed: cache},
		"an accepted table causes three attempts":         {outcome: always(cache, nil), accepted: cache, attempts: 3, changed: cache},
		"an accepted table excuses no other":              {outcome: until(5, []string{"cache", "orders"}, nil, "cache"), accepted: cache, attempts: 6, changed: cache},
		"a dump that always breaks off fails in the end":  {outcome: always(nil, lost), attempts: 15, fails: true},
		"a lock that is not granted is tried three times": {outcome: until(3, nil, changeError{errLockLost}), attempts: 4, isUnlocked: true},
		"any other error is not retried":                  {outcome: always(nil, errors.New("a broken view")), attempts: 1, fails: true},
	} {
		t.Run(rule, func(t *testing.T) {
			to, err := os.Create(filepath.Join(t.TempDir(), "dump"))
			if err != nil {
				t.Fatal(err)
			}
			defer to.Close()
			client, h := &scriptedDump{outcome: c.outcome}, &host.Host{Sleep: func(context.Context, time.Duration) error { return nil }}
			changed, err := (&dumper{Dump: Dump{Accepted: c.accepted}, client: client, host: h, to: to}).run(t.Context())
			if len(client.attempts) != c.attempts || (err != nil) != c.fails || !slices.Equal(changed, c.changed) {
				t.Errorf("%d attempts gave %q and %v", len(client.attempts), changed, err)
			}
			if at := slices.IndexFunc(client.attempts, func(a dumpAttempt) bool { return a.isUnlocked }); (at == 3) != c.isUnlocked || (at >= 0) != c.isUnlocked {
				t.Errorf("the first attempt without a lock has the index %d", at)
			}
			if text, _ := os.ReadFile(to.Name()); string(text) != fmt.Sprintf("%-*d", 20-c.attempts, c.attempts) {
				t.Errorf("the file has %q", text)
			}
		})
	}
}

func TestOnlyANewTableIsNoChangeInPostgreSQL(t *testing.T) {
	before := tableFiles{"same": {"1", "1", "7"}, "truncated": {"2", "2", "7"}, "exchanged twice": {"3", "3", "7"}, "old name": {"4", "4", "7"}}
	now := tableFiles{
		"same": {"1", "1", "7"}, "truncated": {"2", "9", "7"}, "exchanged twice": {"3", "3", "8"}, "new name": {"4", "4", "8"},
		"new": {"5", "5", "8"}, "new and truncated": {"6", "10", "8"},
	}
	want := []string{"exchanged twice", "new and truncated", "new name", "old name", "truncated"}
	if got := now.changedSince(before); !slices.Equal(got, want) {
		t.Errorf("changed: %q", got)
	}
}

func TestATruncatedTableOfMariaDBCountsOnlyIfTheDumpHasFailed(t *testing.T) {
	table := func(defined int64, ids ...uint64) innoDBTable { return innoDBTable{ids, defined} }
	before := innoDBTables{"same": table(1, 1), "truncated": table(1, 2), "exchanged twice": table(1, 3), "parts": table(1, 4, 5), "unreadable": table(0, 6)}
	now := innoDBTables{
		"same": table(1, 1), "truncated": table(1, 7), "exchanged twice": table(2, 3), "parts": table(1, 4, 5), "unreadable": table(0, 8),
		"new": table(2, 9), "with another's partition": table(2, 5),
	}
	silent := []string{"exchanged twice", "unreadable", "with another's partition"}
	for dumpFailed, want := range map[bool][]string{false: silent, true: lists.Union(silent, []string{"truncated"})} {
		if got := now.changedSince(before, dumpFailed); !slices.Equal(got, want) {
			t.Errorf("dumpFailed = %v: %q", dumpFailed, got)
		}
	}
}
