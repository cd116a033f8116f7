package notes

import (
	"os"
	"testing"
	"time"
)

func record(t *testing.T, s Store, c Call, hasFailed bool, at time.Time) {
	t.Helper()
	if err := s.RecordApply(c, hasFailed, at); err != nil {
		t.Fatal(err)
	}
}

func TestAFailedApplyStopsItsUsersRollbackOfItsScrollOrFromItsDirectoryForTenMinutes(t *testing.T) {
	s, began := Store{dir: t.TempDir()}, time.Unix(1e9, 0)
	call := func(user, dir, scroll string) Call {
		return Call{SudoUser: user, Dirs: []string{dir}}.WithScroll(scroll)
	}
	stops := func(want bool, c Call, after time.Duration) {
		t.Helper()
		if got := len(s.FailedApplies(c, began.Add(after))) > 0; got != want {
			t.Errorf("after %s, %+v is stopped: %t", after, c, got)
		}
	}
	record(t, s, call("ada", "here", "web"), true, began)
	stops(true, call("ada", "here", "db"), 0)
	stops(true, call("ada", "there", "web"), 10*time.Minute)
	stops(false, call("ada", "here", "web"), 11*time.Minute)
	stops(false, call("ada", "there", "db"), 0)
	stops(false, call("bob", "here", "web"), 0)

	record(t, s, call("ada", "here", "db"), false, began)
	stops(false, call("ada", "here", "db"), 0)
	stops(true, call("ada", "here", "web"), 0)
	record(t, s, call("ada", "there", "web"), false, began)
	stops(false, call("ada", "here", "web"), 0)
}

func TestWithoutAHomeANoteCountsForItsWorkingDirectory(t *testing.T) {
	home := t.TempDir() + "/missing"
	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", home)
	t.Setenv("TMPDIR", t.TempDir())
	call := NewCall("").WithScroll("web")
	record(t, OfUser(), call, true, time.Now())
	if _, err := os.Stat(home); err == nil || len(OfUser().FailedApplies(call, time.Now())) != 1 {
		t.Error("golem has created the home, or lost the note")
	}
	t.Chdir(t.TempDir())
	if len(OfUser().FailedApplies(call, time.Now())) != 0 {
		t.Error("the note counts in another directory")
	}
}
