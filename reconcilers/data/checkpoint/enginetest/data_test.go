package enginetest

import (
	"os"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
)

func TestAContainerThatHadToBeKilledIsNamed(t *testing.T) {
	t.Parallel()
	const killed = "shop-web-1 did not stop in time, and was killed" // as each container of the simulated docker
	s := newShop(t, newProject)
	r, err := s.update("2")
	s.succeeds(r, err)
	says(t, r.Notes, killed, "Give it a longer stop_grace_period")
	r, err = s.rollBack(0)
	s.succeeds(r, err)
	says(t, r.Notes, killed)
}

func TestAProjectThatStartsAfreshGetsACheckpointIfItsDataExists(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	s.write()
	s.succeeds(s.run(apply.Options{}))
	r, err := s.update("2")
	s.succeeds(r, err)
	says(t, strings.Join(strings.Fields(applytest.PlanText(t, r.Plan)), " "), "takes a checkpoint first: /srv/data", "data stays outside it: "+libraryDir)
	s.succeeds(s.rollBack(0))
	s.mustUpdate("1")
	s.wantState(beforeUpdate)

	s.succeeds(s.run(apply.Options{}))
	for _, data := range []string{rowsDir, schemaFile, indexFile} {
		if err := os.RemoveAll(s.RootDir + data); err != nil {
			t.Fatal(err)
		}
	}
	if p, _, err := s.Planned(s.scrollOf("2"), "run"); err != nil || len(p.Checkpoints) > 0 {
		t.Errorf("without data, the plan has a checkpoint, or fails: %v", err)
	}
}
