package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golem/commands"
	"golem/commands/command"
	"golem/commands/runcmd"
	"golem/scrolls"
	"golem/state"
)

// golemIn runs golem in this process on a tree, and wants it to settle.
func golemIn(t *testing.T, dir string, args ...string) {
	t.Helper()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	args = append([]string{"golem", args[0], "--root", filepath.Join(dir, "tree")}, args[1:]...)
	if code := commands.Main("test", args, null, null, null); code != 0 {
		t.Fatalf("%v: exit %d", args, code)
	}
}

// applied is a journal with so many revisions, open for writing.
func applied(t *testing.T, revisions int, settings string) *state.Journal {
	t.Helper()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "tree/etc/golem"), 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{"tree/etc/golem/golem.hcl": settings, "s.hcl": "name = \"web\"\nvariable \"v\" {}\nfile \"/x\" {\n  content = var.v\n}\n"} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for i := range revisions {
		golemIn(t, dir, "apply", "--auto-approve", "--var", fmt.Sprintf("v=%d", i), filepath.Join(dir, "s.hcl"))
	}
	env := &command.Env{Global: command.GlobalOptions{Root: filepath.Join(dir, "tree")}}
	if err := env.OpenHost(); err != nil {
		t.Fatal(err)
	}
	journal, err := state.Open(env.JournalPath, env.JournalOptions())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = journal.Close() })
	return journal
}

func revisionsOf(t *testing.T, journal *state.Journal) []int {
	t.Helper()
	all, err := journal.Revisions("")
	if err != nil {
		t.Fatal(err)
	}
	var numbers []int
	for _, r := range all {
		numbers = append(numbers, r.Number)
	}
	return numbers
}

const ninetyDays = "retention {\n  keep = \"90d\"\n}\n"

// TestRetentionDropsOldHistoryByItself: once a day, what is older than it keeps, but never the newest revisions.
func TestRetentionDropsOldHistoryByItself(t *testing.T) {
	journal := applied(t, 5, ninetyDays)
	keep := scrolls.Retention{Keep: 90 * 24 * time.Hour, Revisions: 3}
	for _, step := range []struct {
		days int
		want string
	}{{89, "[1 2 3 4 5]"}, {91, "[3 4 5]"}, {400, "[3 4 5]"}} {
		if err := runcmd.PruneIfDue(journal, keep, time.Now().AddDate(0, 0, step.days)); err != nil {
			t.Fatal(err)
		}
		if have := fmt.Sprint(revisionsOf(t, journal)); have != step.want {
			t.Errorf("after %d days the journal has the revisions %s, want %s", step.days, have, step.want)
		}
	}
}

// TestAnExistingJournalKeepsItsHistory until somebody prunes it once by hand.
func TestAnExistingJournalKeepsItsHistory(t *testing.T) {
	journal := applied(t, 3, "")
	keep, later := scrolls.Retention{Keep: time.Hour, Revisions: 1}, time.Now().AddDate(1, 0, 0)
	if err := runcmd.PruneIfDue(journal, keep, later); err != nil {
		t.Fatal(err)
	}
	if have := fmt.Sprint(revisionsOf(t, journal)); have != "[1 2 3]" {
		t.Errorf("unasked, history went: %s is left", have)
	}
	if err := runcmd.MarkPruned(journal, time.Now()); err != nil { // as golem state prune does
		t.Fatal(err)
	}
	if err := runcmd.PruneIfDue(journal, keep, later); err != nil {
		t.Fatal(err)
	}
	if have := fmt.Sprint(revisionsOf(t, journal)); have != "[3]" {
		t.Errorf("%s is left, want [3]", have)
	}
}
