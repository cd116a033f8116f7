package state

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A logBox is a journal whose steps write logs.
type logBox struct {
	*testing.T
	j *Journal
}

func newLogBox(t *testing.T) logBox {
	return logBox{t, open(t, filepath.Join(t.TempDir(), "planroom.db"), Options{})}
}

func (b logBox) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// write appends to a log as a listener does, and returns its file.
func (b logBox) write(name LogName) string {
	b.Helper()
	file, err := b.j.Logs().Begin(name)
	b.must(err)
	text := append(b.bytes(file), "an original\n"...)
	b.must(os.WriteFile(file, text, 0o600))
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	b.must(err)
	b.must(errors.Join(MarkLogSynced(f, int64(len(text))), f.Close()))
	return file
}

func (b logBox) bytes(file string) []byte {
	b.Helper()
	text, err := os.ReadFile(file)
	b.must(err)
	return text
}

// upgrade commits an upgrade without its log. It takes the dropped ones out of the ledger.
func (b logBox) upgrade(dropped ...int64) *Step {
	run, s := &Run{Lineage: "up"}, &Step{Lineage: "up", Leaf: "a", Sort: UpgradeSort, Resource: "upgrade"}
	begin(b.T, b.j, run, s)
	entry := func(n int64) *Entry { return &Entry{UpgradeSort, fmt.Sprint(n), json.RawMessage("{}")} }
	s.Ledger = []LedgerChange{{UpgradeSort, fmt.Sprint(s.ID), nil, entry(s.ID)}}
	for _, n := range dropped {
		s.Ledger = append(s.Ledger, LedgerChange{UpgradeSort, fmt.Sprint(n), entry(n), nil})
	}
	done(b.T, b.j, s)
	commit(b.T, b.j, run, Settled)
	return s
}

// keeps clears the logs, and wants these to be left.
func (b logBox) keeps(rebooting int64, want ...LogName) {
	b.Helper()
	b.must(b.j.ClearLogs(rebooting))
	names, _, err := b.j.Logs().list(b.j.c, readLogRows)
	if err != nil || !slices.Equal(names, want) {
		b.Fatalf("the logs are %v, want %v: %v", names, want, err)
	}
}

// finds wants Check to find just one thing.
func (b logBox) finds(level Level, text string) {
	b.Helper()
	found, err := b.j.Check()
	if err != nil || len(found) != 1 || found[0].Level != level || !strings.Contains(found[0].What+": "+found[0].Detail, text) {
		b.Errorf("the check finds %v, want %s with %q: %v", found, level, text, err)
	}
}

func TestALogStaysWhileACommittedRowNeedsIt(t *testing.T) {
	b, run := newLogBox(t), &Run{Lineage: "web"}
	one, two := install(run, "a", "file:/a", "1", nil), install(run, "a", "file:/b", "1", nil)
	begin(t, b.j, run, one, two)
	b.write(CommandLog(1))
	b.write(StepLog(2))
	b.must(os.WriteFile(b.j.Logs().File(StepFile(2, "a.deb")), nil, 0o600))
	all := []LogName{"command-1", "step-2", "step-2.a.deb"}
	b.keeps(0, all...)
	done(t, b.j, one, two)
	commit(t, b.j, run, Settled)
	b.keeps(run.ID, all...)
	do(t, b.j, func(tx *Tx) error { return tx.SetPending(&Pending{Run: run.ID}) })
	b.keeps(0, all...)
	do(t, b.j, func(tx *Tx) error { return errors.Join(tx.SetPending(nil), tx.MarkUndoPending(two)) })
	b.keeps(0, all[1:]...)
	sound(t, b.j)
	do(t, b.j, func(tx *Tx) error { return tx.Reverse(two, "undone") })
	b.keeps(0)
}

func TestADroppedUpgradeKeepsItsLogUntilTheDropIsFinal(t *testing.T) {
	b := newLogBox(t)
	b.write(UpgradeLog(b.upgrade().ID))
	next := b.upgrade(1)
	b.write(UpgradeLog(next.ID))
	b.keeps(next.Run, "upgrade-1", "upgrade-2")
	b.keeps(0, "upgrade-2")
	b.write(UpgradeLog(b.upgrade().ID))
	_, err := b.j.Prune(time.Now().Add(time.Second), 0)
	b.must(err)
	b.keeps(0, "upgrade-2", "upgrade-3")
	sound(t, b.j)
}

func TestEveryWrongByteAndEveryCutOfALogIsFound(t *testing.T) {
	for _, stage := range []string{"unfinished", "finished", "of an earlier release"} {
		b := newLogBox(t)
		name := UpgradeLog(b.upgrade().ID)
		file := b.j.Logs().File(name)
		if stage == "of an earlier release" {
			b.finds(Damage, file+": it is missing")
			b.must(os.WriteFile(file, []byte("an original\n"), 0o600))
		} else {
			b.write(name)
		}
		if stage != "unfinished" {
			b.keeps(0, name)
		}
		whole := b.bytes(file)
		for i := range whole {
			wrong := slices.Clone(whole)
			wrong[i] ^= 1
			for _, text := range [][]byte{whole[:i], wrong} {
				b.must(os.WriteFile(file, text, 0o600))
				b.keeps(0, name)
				if _, err := b.j.Logs().Begin(name); !errors.As(err, new(*LogError)) || !bytes.Equal(b.bytes(file), text) {
					t.Fatalf("%s: %q passes, or has changed: %v", stage, text, err)
				}
			}
		}
		b.finds(Damage, file+": it is damaged")
		b.must(os.Remove(file))
		b.finds(Damage, "golem state forget 1")
		b.must(os.WriteFile(file, whole, 0o600))
		sound(t, b.j)
	}
}

func TestACrashBetweenALogAndItsRowIsNoLoss(t *testing.T) {
	b, run := newLogBox(t), &Run{Lineage: "web"}
	begin(t, b.j, run, install(run, "a", "file:/a", "1", nil))
	crash := errors.New("crash")
	b.j.opts.Fault = func(string) error { return crash }
	if _, err := b.j.Logs().Begin(StepLog(1)); !errors.Is(err, crash) {
		t.Fatal(err)
	}
	b.j.opts.Fault = nil
	b.keeps(0, "step-1")
	b.j.opts.Fault = func(string) error { return crash }
	if err := b.j.Logs().Drop(StepLog(1)); !errors.Is(err, crash) {
		t.Fatal(err)
	}
	sound(t, b.j)
}

func TestTheUpgradeOfALostJournalStaysUntilItsNumberIsTaken(t *testing.T) {
	b := newLogBox(t)
	b.must(os.WriteFile(b.j.Logs().File(UpgradeLog(1)), []byte("another journal's"), 0o600))
	b.keeps(0, "upgrade-1")
	b.finds(Litter, "no such upgrade")
	b.upgrade()
	b.keeps(0)
}

func TestABackupHasTheLogsAndNeverADamagedOne(t *testing.T) {
	b := newLogBox(t)
	name := UpgradeLog(b.upgrade().ID)
	file, backup, to := b.write(name), t.TempDir()+"/backup", t.TempDir()+"/other.db"
	whole := b.bytes(file)
	r, err := Read(b.j.path, Options{})
	b.must(err)
	defer r.Close()
	_, err = r.Copy(backup)
	b.must(err)
	b.must(os.Truncate(file, headerSize+1))
	if _, err := r.Copy(backup); !errors.As(err, new(*LogError)) {
		t.Errorf("a cut log is copied: %v", err)
	}
	b.must(b.j.Logs().Drop(name))
	b.must(r.CopyTo(new(bytes.Buffer))) // the reader has a row of a log that a run has dropped since

	damaged := bytes.Replace(b.bytes(backup), []byte("an original"), []byte("an Original"), 1)
	err = RestoreFrom(to, "it", bytes.NewReader(damaged), Options{})
	if left, _ := filepath.Glob(to + "*"); !errors.As(err, new(*CopyError)) || !slices.Equal(left, []string{to + ".lock"}) {
		t.Errorf("a damaged backup leaves %v: %v", left, err)
	}
	b.must(Restore(to, backup, Options{}))
	restored := open(t, to, Options{})
	sound(t, restored)
	if got := b.bytes(restored.Logs().File(name)); !bytes.Equal(got, whole) {
		t.Errorf("the restored log is %q", got)
	}
}

func TestARenameCarriesTheRowsThatNameTheScroll(t *testing.T) {
	b := newLogBox(t)
	s := b.upgrade()
	do(t, b.j, func(tx *Tx) error {
		return errors.Join(tx.SetMeta(ChecksMeta+"up", "own"), tx.SetMeta(ChecksMeta+"new", "stale"), tx.SetStuck(s), tx.RenameLineage("up", "new"))
	})
	checks, err := b.j.Meta(ChecksMeta + "new")
	if stuck := snapshot(t, b.j).Stuck["upgrade:upgrade"]; err != nil || checks != "own" || stuck != "new" {
		t.Errorf("the checks are %q, and the by-product is left to %q: %v", checks, stuck, err)
	}
}

func TestTheManualListsEveryFileBesideTheJournal(t *testing.T) {
	manual := string(logBox{T: t}.bytes("../docs/internals.md"))
	for _, suffix := range slices.Concat(ownSuffixes[1:], ownInfixes) {
		if !strings.Contains(manual, "`"+suffix) {
			t.Errorf("docs/internals.md lacks %s", suffix)
		}
	}
}
