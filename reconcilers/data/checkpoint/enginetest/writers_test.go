package enginetest

import (
	"context"
	"errors"
	"os"
	"path"
	"sync"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
)

// keepOpen simulates a process of a unit that has a file open for writing. Like a descriptor, a hard link follows a rename.
func (s *shop) keepOpen(unit, file string) {
	s.WriteFile(s.t, "/proc/77/comm", "worker\n")
	s.WriteFile(s.t, "/proc/77/cgroup", "0::/system.slice/"+unit+"\n")
	process := s.RootDir + "/proc/77/"
	opened := process + path.Base(file)
	if err := errors.Join(os.Mkdir(process+"fd", 0o755), os.Link(s.RootDir+file, opened), os.Symlink(opened, process+"fd/3")); err != nil {
		s.t.Fatal(err)
	}
}

func TestARollbackMovesNoFileThatAnotherProgramWrites(t *testing.T) {
	t.Parallel()
	for unit, wantsPlan := range map[string]bool{"other.service": false, unitName: true} { // the second outlives its unit's stop
		s, hasPlan := updatedShop(t, newUnit), false
		s.keepOpen(unit, schemaFile)
		_, err := s.run(apply.Options{Back: &revisions.Back{WithData: true}, Approve: func(*plan.Plan) (bool, error) {
			hasPlan = true
			return true, nil
		}})
		says(t, err, "worker (process 77 of "+unit+") has "+schemaFile+" open for writing")
		if hasPlan != wantsPlan {
			t.Errorf("with a writer in %s, golem has shown a plan: %t", unit, hasPlan)
		}
		s.wantState(afterUpdate)
	}
}

func TestAWriterOutsideTheCheckpointHindersNoRollback(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.keepOpen("other.service", libraryDir+"/row000")
	s.succeeds(s.rollBack(0))
}

// runMeanwhile runs golem, and calls act before golem's first operation of some kind.
func (s *shop) runMeanwhile(o apply.Options, operation string, act func()) (*apply.Report, error) {
	o.Lineage, act = "run", sync.OnceFunc(act)
	return s.ApplyAs(context.Background(), o, func(op, _ string) error {
		if op == operation {
			act()
		}
		return nil
	})
}

func TestTheReportNamesAWriterThatCameDuringTheMove(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newProject)
	r, err := s.runMeanwhile(apply.Options{Back: &revisions.Back{WithData: true}}, "rename", func() { s.keepOpen("other.service", indexFile) })
	s.succeeds(r, err)
	says(t, r.Notes, "worker (process 77 of other.service)", "Restart it now")
}

func TestAWriteDuringTheCopyFailsTheUpdateUnlessItsFileIsLeftOut(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		s := newShop(t, newService)
		update := apply.Options{Scroll: s.scrollOf("2")}
		r, err := s.runMeanwhile(update, "copy", func() { s.WriteFile(t, "/srv/data/queue", "job") })
		s.fails(r, err)
		says(t, applytest.Failures(r), "another program has changed /srv/data/queue during the copy")
		s.wantState("code 1, schema 1, []")
		s.succeeds(s.runMeanwhile(update, "copy", func() { s.WriteFile(t, libraryDir+"/photo", "photo") }))
	})
}
