package dumplog

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/kinds/database"
)

func wantFailures(t *testing.T, s Store, change func(*Log), want string) {
	t.Helper()
	if err := s.Update(change); err != nil {
		t.Fatal(err)
	}
	log, err := s.Read()
	if got := strings.Join(log.Failures(), " "); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("the status fails with %q, %v; want %q", got, err, want)
	}
}

func TestAnAcceptedVerificationFailsAgainOnlyForANewFault(t *testing.T) {
	s := Store(t.TempDir())
	lacking := func(objects ...string) func(*Log) {
		result := Result{Snapshot: "abc"}
		for _, object := range objects {
			result.Missing = append(result.Missing, database.Missing{Object: object, Cause: "why"})
		}
		return func(log *Log) { log.Item("shop").SetResult(result) }
	}
	wantFailures(t, s, lacking("the index a"), "restores without the index a (why)")
	wantFailures(t, s, func(log *Log) { log.Accept("blog") }, "accept shop")
	wantFailures(t, s, func(log *Log) { log.Accept("shop") }, "")
	wantFailures(t, s, lacking("the index a"), "")
	wantFailures(t, s, lacking("the index a", "the index b"), "the index b")
	wantFailures(t, s, lacking(), "")
	wantFailures(t, s, lacking("the index a"), "the index a")
}

func TestEachRestoreThatLeavesAnObjectOutMustBeAccepted(t *testing.T) {
	s := Store(t.TempDir())
	restore := func(missing ...database.Missing) func(*Log) {
		return func(log *Log) { log.Item("shop").SetLoaded(database.Loaded{Missing: missing}, "") }
	}
	index := database.Missing{Object: "the index a\nb", Cause: "why"}
	wantFailures(t, s, restore(index), "but not the index a b (why)")
	wantFailures(t, s, func(log *Log) { log.Accept("shop") }, "")
	wantFailures(t, s, restore(index), "accept shop")
	wantFailures(t, s, restore(), "")
}

func TestTheNoteOnPgCronEndsWithTheServer(t *testing.T) {
	s, dataDir := Store(t.TempDir()), t.TempDir()
	os.WriteFile(dataDir+"/postmaster.pid", []byte("7\n/data\n1000\n5432\n"), 0o600)
	wantFailures(t, s, func(log *Log) { log.Item("shop").SetLoaded(database.Loaded{StoppedPgCron: true}, dataDir) }, "")
	running, _ := s.Notes()
	os.WriteFile(dataDir+"/postmaster.pid", []byte("7\n/data\n2000\n5432\n"), 0o600)
	if restarted, _ := s.Notes(); len(running) != 1 || len(restarted) != 0 {
		t.Errorf("the notes are %q, and after a restart %q", running, restarted)
	}
}
