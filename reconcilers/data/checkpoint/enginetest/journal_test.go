package enginetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/admin"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/testkit/applytest"
	"golem/state"
)

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// prune is golem state prune --keep 0s, with or without --secrets.
func (s *shop) prune(withSecrets bool) {
	s.must(s.On(nil, func(o apply.Options) error {
		_, err := history.KeepRevisions(o.Journal, checkpoint.StoreOn(o.Host))
		if err == nil && withSecrets {
			_, _, err = admin.PruneSecrets(o.Journal, time.Now())
		} else if err == nil {
			_, err = admin.Prune(o.Journal, time.Now(), 1)
		}
		return err
	}))
}

func (s *shop) journalFile() string { return filepath.Join(s.Dir, "journal", "planroom.db") }

func (s *shop) backUpJournal() {
	r, err := state.Read(s.journalFile(), state.Options{Root: s.RootDir})
	s.must(err)
	_, err = r.Copy(filepath.Join(s.Dir, "backup.tar"))
	s.must(errors.Join(err, r.Close()))
}

// restoreJournal replaces the journal by its last backup.
func (s *shop) restoreJournal() {
	s.must(os.RemoveAll(filepath.Dir(s.journalFile())))
	s.must(state.Restore(s.journalFile(), filepath.Join(s.Dir, "backup.tar"), state.Options{Root: s.RootDir}))
}

// writeManifestsAs140 removes the fields that golem 1.4.0 did not write.
func (s *shop) writeManifestsAs140() {
	for _, c := range s.checkpoints() {
		file := filepath.Join(catalog, c.ID, "checkpoint.json")
		s.WriteFile(s.t, file, regexp.MustCompile(`"(run|restore)_started":"[^"]*",`).ReplaceAllString(s.read(file), ""))
	}
}

func (s *shop) history() (h *history.History) {
	s.must(s.On(nil, func(o apply.Options) error {
		all, err := history.ReadAll(o.Journal, checkpoint.StoreOn(o.Host))
		h = history.Find(all, "run")
		return err
	}))
	return h
}

// wantChoices wants the values of --data-from for all checkpoints.
func (s *shop) wantChoices(want string) {
	s.t.Helper()
	h, names := s.history(), []string{}
	for _, c := range h.Checkpoints {
		names = append(names, h.NameOf(c))
	}
	if got := strings.Join(names, " "); got != want {
		s.t.Fatalf("the checkpoints are %q, want %q", got, want)
	}
}

func TestAPruneKeepsTheRevisionOfEachCheckpoint(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.succeeds(s.rollBack(0))
	s.mustUpdate("3")
	s.mustUpdate("4")
	s.clockShift = 8 * day
	s.mustUpdate("5")
	s.prune(false)
	if first := s.history().Revisions[0].Number; first != 2 {
		t.Errorf("the history begins with revision %d, want 2", first)
	}
	s.succeeds(s.rollBack(3))
	s.wantState(afterUpdate)
}

func TestACheckpointWithoutItsRevisionRestoresTheDataAloneAndSaysSo(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.succeeds(s.rollBack(0))
	s.write()
	s.mustUpdate("3")
	s.mustUpdate("1")
	s.prune(true)
	says(t, s.planOf("golem rollback --data-from 3").Notes, "only the data is restored")
	r, err := s.rollBack(3)
	s.succeeds(r, err)
	says(t, r.Notes, "but not its code", "--data-from 6")
	s.wantState("code 1, schema 2, [row000 row001]")
	s.succeeds(s.rollBack(6))
	s.wantState("code 1, schema 3, [row000 row002]")
}

func TestARestoredJournalDoesNotMixTheCheckpointsOfTwoRunsWithOneNumber(t *testing.T) {
	t.Parallel()
	for _, isOf140 := range []bool{false, true} {
		s := newShop(t, newUnit)
		s.write()
		s.backUpJournal()
		s.mustUpdate("2")
		s.write()
		s.mustUpdate("3")
		s.write()
		if isOf140 {
			s.writeManifestsAs140()
		}
		s.restoreJournal()
		s.mustUpdate("3")
		s.mustUpdate("4")
		s.write()
		s.wantChoices("1 c2 c3 3")
		r, err := s.rollBack(3)
		s.succeeds(r, err)
		if n := len(r.Plan.Checkpoints); n != 1 {
			t.Fatalf("the rollback restores %d checkpoints", n)
		}
		s.wantState("code 3, schema 3, [row000 row001 row002]")
		s.succeeds(s.rollBack(4))
		s.wantState("code 4, schema 4, [row000 row001 row002 row003]")
		s.succeeds(s.runCommand("golem rollback --data-from c2"))
		s.wantState(beforeUpdate)
		says(t, s.planOf("golem rollback --data-from c3").Notes, "only the data is restored")
	}
}

func TestARestoreThatTheJournalLacksDoesNotCountAsDone(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.backUpJournal()
	s.succeeds(s.rollBack(0))
	s.write()
	s.restoreJournal()
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	s.checkNothingIsLost()
}

func TestCheckpointsWithoutARunRestoreAndUndo(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		s := updatedShop(t, newService)
		for i, want := range []string{beforeUpdate, afterUpdate, beforeUpdate} {
			s.writeManifestsAs140()
			s.succeeds(s.rollBack(2 + i))
			s.wantState(want)
			s.writeManifestsAs140()
			if p := s.planOf(fmt.Sprint("golem rollback --data-from ", 2+i)); !p.Empty() {
				t.Fatalf("the repeat does something:\n%s", applytest.PlanText(t, p))
			}
		}
	})
}
