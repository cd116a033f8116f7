package enginetest

import (
	"slices"
	"testing"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnUndoStartsTheUnitsThatItsRestartTookDown(t *testing.T) {
	for _, dependency := range []string{"Requires", "PartOf", "BindsTo"} {
		h := newReaderHost(t, dependency)
		h.probe = func(string) bool { return h.Active("b.service") == "active" }
		r := h.applyTwice("fails", func(content string) []*scrolls.Leaf {
			return []*scrolls.Leaf{
				writer("db", "a", content, triggerOf("a", "restart_on")), probing(writer("app", "b", healthy(content), triggerOf("b", "restart_on")), "app"),
			}
		})
		wantOutcomes(t, r, "rolled_back", "settled")
		h.wantInEffect("with " + dependency)
	}
}

func TestTheUndoOfAProcessStartsTheUnitsThatItsRestartTookDown(t *testing.T) {
	h := newClockHost(t)
	h.run(worker("db", "/fake/run", "1"))
	if err := h.Write(applytest.LibUnits+"app.service", "[Unit]\nRequires=db.service\n[Service]\nExecStart=/fake/run\n"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("start", "app.service")
	wantOutcomes(t, h.run(worker("db", "/fake/dies", "2")), "rolled_back")
	h.Is("app.service", "active")
}

// killedInARestart returns a host whose run was killed just after a command of systemctl on a, which b requires.
func killedInARestart(t *testing.T, content, command string) *readerHost {
	h := newReaderHost(t, "Requires")
	h.apply(siteLeaves("restart_on", "1")...)
	h.killAfter(command+" -- a.service", siteLeaves("restart_on", content)...)
	h.Sleep(oneWatch)
	return h
}

func TestARecoveryStartsAUnitThatRanWithWhateverResultItEnded(t *testing.T) {
	for content, command := range map[string]string{"fails": "reset-failed", "ends": "restart"} {
		h := killedInARestart(t, content, command)
		h.Is("a.service", "inactive")
		h.recover()
		h.wantInEffect("after a kill at " + command)
	}
}

func TestARecoveryOnlyNamesAUnitThatSomebodyHasStoppedOrMasked(t *testing.T) {
	for content, byHand := range map[string][]string{"2": {"stop", "a.service"}, "ends": {"mask", "a.service"}} {
		h := killedInARestart(t, content, "restart")
		h.Ctl(byHand...)
		wantNote(t, h.recover().Notes, "a.service ran before the interrupted run")
		h.Is("a.service", "inactive")
		h.Is("b.service", "inactive")
	}
}

func (h *readerHost) recoverInTheNextBoot() *apply.Recovered {
	arrange := h.Arrange
	h.Arrange = func(opened *theHost.Host) {
		arrange(opened)
		opened.Boot = func() string { return "the next boot" }
	}
	return h.recover()
}

func TestARecoveryAfterARebootStartsNoUnitThatIsNotEnabled(t *testing.T) {
	h := killedInARestart(t, "ends", "restart")
	h.recoverInTheNextBoot()
	h.Is("a.service", "inactive")
}

func TestARecoveryStartsAnEnabledUnitThatFailedAtABootOnAnUnfinishedLeaf(t *testing.T) {
	h := newReaderHost(t, "")
	h.WriteFile(t, applytest.LibUnits+"a.service", h.ReadFile(t, applytest.LibUnits+"a.service")+"[Install]\nWantedBy=multi-user.target\n")
	h.Ctl("enable", "a.service")
	h.onRunStep(func(op string) {
		if h.setting("a", "app") != "" {
			panic(applytest.Death{At: op})
		}
	})
	if !applytest.Dies(func() { h.run(writer("app", "a", "fails")) }) {
		t.Fatal("the run has no step after its change")
	}
	h.onStep = nil
	h.Run("systemctl", "restart", "a.service")
	h.Sleep(oneWatch)
	h.Is("a.service", "failed")
	applytest.Says(t, h.recoverInTheNextBoot().Sentence(), "Started again after the rollback: a.service")
	h.wantInEffect("after the recovery")
}

func TestARecoveryUndoesTheFinishedLeafThatKeepsAUnitDown(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{
			writer("old", "a", healthy(content), processGlyph("p", "/fake/run", healthy(content))),
			writer("app", "a", content), writer("new", "a", healthy(content)), declarer("unit", "a", "restart_on"),
		}
	}
	h.apply(release("1")...)
	h.killAfter("restart -- a.service", release("ends")...)
	r := h.recover()
	h.wantInEffect("after the recovery")
	wantNote(t, r.Notes, "a.service did not work after the change of app, new,")
	if !slices.Equal(r.Keys, []string{"file:/etc/a.d/app", "file:/etc/a.d/new"}) || r.Leaves[0].Outcome != apply.Settled || r.Leaves[1].Outcome != apply.RolledBack {
		t.Errorf("the recovery undoes %q, and its leaves are %+v", r.Keys, r.Leaves)
	}
}

func TestARecoveryThatCannotStartAUnitSaysThatTheHostIsWorse(t *testing.T) {
	h := killedInARestart(t, "ends", "restart")
	if err := h.Write("/etc/a.d/by-hand", "ends"); err != nil {
		t.Fatal(err)
	}
	if r := h.recover(); !r.NeedsAttention() {
		t.Errorf("the recovery says: %s", r.Sentence())
	}
}

func TestATriggerStartsNoUnitThatWasStoppedAfterASuccessfulRun(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(siteLeaves("restart_on", "1")...)
	if err := h.Write("/etc/a.d/by-hand", "ends"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("restart", "a.service")
	h.Sleep(oneWatch)
	h.wantLoads(h.apply(siteLeaves("restart_on", "2")...), "")
}
