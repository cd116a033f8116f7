package enginetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

func TestAUnitThatRanBeforeGolemKeepsRunningWhenItsGlyphIsRemoved(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	was := h.Print()
	h.Declare(applytest.Service("docker", "state", "running", "reload_on", []any{"file:/etc/daemon.json"}))
	r := h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "forget   docker.service  it was running before golem; left as it is")
	applytest.Says(t, applytest.ReportText(t, r), "docker.service  forgotten: it was running before golem; left as it is")
	if h.Called("stop", "docker.service")+h.Called("restart", "docker.service") != 0 {
		t.Error("it was stopped on the way")
	}
}

func TestAUnitThatGolemStartedIsStoppedWhenItsGlyphIsRemoved(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "dies.service")
	h.Sleep(2 * time.Second)
	h.Is("dies.service", "failed")
	if err := h.Write(applytest.LibUnits+"dies.service", "[Service]\nExecStart=/fake/run\n"); err != nil {
		t.Fatal(err)
	}
	was := h.Print()
	h.Declare(applytest.Service("filter.service", "state", "running", "enabled", true), applytest.Service("dies", "state", "running"))
	h.Is("filter.service", "active")
	h.Is("dies.service", "active")
	r := h.Declare()
	h.Is("dies.service", "inactive") // a failure cannot be given back, and is no wish of anybody's
	h.Same("undeclared", strings.ReplaceAll(was, "\nunit dies.service failed failed", ""))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "stop     filter.service  started by golem in revision 1", "stop     dies.service    started by golem in revision 1", "stopped again, as golem found it")
	applytest.Says(t, applytest.ReportText(t, r), "filter.service  restored: stopped again, as golem found it; disabled again")
}

func TestRemovingTheGlyphThatStoppedAUnitDoesNotStartTheUnit(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.socket")
	h.Ctl("start", "web.service")
	was := h.Print()
	r := h.Declare(applytest.Service("web", "state", "stopped"))
	h.Is("web.service", "inactive")
	h.Is("web.socket", "inactive")
	applytest.Says(t, applytest.PlanText(t, r.Plan), "stop     web.socket   it would start web.service again", "stop     web.service  declared stopped")
	r = h.Declare()
	h.Is("web.service", "inactive")
	applytest.Says(t, applytest.PlanText(t, r.Plan), "stays stopped; start it yourself if you need it")

	// What was found is still known when the unit is declared again.
	r = h.Declare(applytest.Service("web", "state", "running"))
	h.Same("declared running again", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "golem stopped it with web.service")
	r = h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.ReportText(t, r), "web.service  forgotten: it was running before golem; left as it is")
}

func TestGolemForgetsThatItStoppedAUnitOnceSomebodyStartsItByHand(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.service")
	h.Declare(applytest.Service("web", "state", "stopped"))
	h.Declare()
	h.Ctl("start", "web.service")
	h.Declare(applytest.Service("docker", "state", "running")) // forgets what it knew of web.service
	h.Ctl("stop", "web.service")
	h.Declare(applytest.Service("web", "state", "running"))
	h.Declare()
	h.Is("web.service", "inactive")
}

func TestEnabledAndRunningAreIndependent(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.service")
	was := h.Print()
	h.Declare(applytest.Service("web", "state", "running", "enabled", true))
	r := h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "restore  web.service  it was running before golem; left as it is; disabled again, as golem found it")
	if h.Called("stop", "web.service") != 0 {
		t.Error("it was stopped on the way")
	}
}

func TestChangingAGlyphDoesNotStopAUnitThatStaysDeclaredRunning(t *testing.T) {
	h := applytest.NewUnitHost(t)
	was := h.Print()
	for i := range 10 {
		attrs := []any{"state", "running"}
		if i%2 == 0 {
			attrs = append(attrs, "enabled", i%4 == 0)
		}
		h.Declare(applytest.Service("web", attrs...))
		h.Is("web.service", "active")
	}
	if n := h.Called("stop", "web.service") + h.Called("restart", "web.service"); n != 0 {
		t.Errorf("it was stopped %d times on the way", n)
	}
	h.Declare()
	h.Same("undeclared", was)
}

func TestRenamingOrMovingAServiceBlockChangesNothing(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Declare(applytest.Service("web", "state", "running"))
	g := applytest.Service("web.service", "state", "running")
	g.Label = "another"
	if r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("moved/deep", g))); len(r.Plan.Changes()) != 0 {
		t.Errorf("it changes: %+v", r.Plan.Changes())
	}
	// Another name of the same unit is another key, and still the same unit.
	h.Ctl("enable", "web.service")
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("third", applytest.Service("www.service", "state", "running"))))
	if h.Called("stop", "web.service") != 0 {
		t.Errorf("it was stopped:\n%s", applytest.PlanText(t, r.Plan))
	}
	applytest.Says(t, applytest.PlanText(t, r.Plan), "www.service is web.service here")
}

func TestARollbackDoesNotRepeatAStartByHandThatARepairStopped(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Declare(applytest.Service("docker", "state", "running"))
	h.Declare(applytest.Service("docker", "state", "running"), applytest.Service("plain", "state", "stopped"))
	h.Ctl("start", "plain.service")
	h.Declare(applytest.Service("docker", "state", "running"), applytest.Service("plain", "state", "stopped"))
	if r, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil); err != nil || r.Partial() {
		t.Fatalf("%v %+v", err, applytest.Failures(r))
	}
	h.Is("plain.service", "inactive")
}

func TestARollbackStartsTheUnitsThatTheRunStopped(t *testing.T) {
	h := applytest.NewUnitHost(t)
	for _, unit := range []string{"web.socket", "web.service", "docker.service", "needs.service"} {
		h.Ctl("start", unit)
	}
	was := h.Print()
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web", "state", "stopped", "enabled", true), applytest.Service("docker", "state", "stopped"),
		applytest.Service("plain", "state", "running"), applytest.Service("fail", "state", "running"))), "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %+v", err, r)
	}
	h.Same("rolled back", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "stop     needs.service   it needs docker.service, and stops with it")
	applytest.Says(t, applytest.ReportText(t, r), "fail.service: fake: cannot bind to port 80\n             start fail.service", "exit status 1",
		"web.service     stopped, then started again: units was rolled back", "plain.service   started, then stopped again: units was rolled back",
		"fail.service    start failed; it is as it was before this run")
}

func TestAUnitThatDiesAfterItsStartCausesARollback(t *testing.T) {
	for unit, why := range map[string]string{
		"dies": "it failed", "false": "it failed", "ends": "it ended by itself", "loops": "it ends again and again",
	} {
		t.Run(unit, func(t *testing.T) {
			h := applytest.NewUnitHost(t)
			was := h.Print()
			leaf := applytest.LeafOf("units", applytest.Service(unit, "state", "running"))
			leaf.Policy.Retry.JitterFraction = 0 // chance would decide whether the last try meets systemd's start limit
			r, err := h.Apply(applytest.ScrollOf(leaf), "run")
			if err != nil || r.Outcome != "rolled_back" {
				t.Fatalf("%v %+v", err, r)
			}
			applytest.Says(t, applytest.ReportText(t, r), "start "+unit+".service: "+why)
			h.Same("rolled back", was)
		})
	}
}

func TestAUnitWithNoDeclaredStateIsReloadedOnlyIfItRuns(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	conf := func(text string) *scrolls.Glyph { return applytest.FileGlyph("/etc/daemon.json", text) }
	docker := applytest.Service("docker", "reload_on", []any{"file:/etc/daemon.json"})
	web := applytest.Service("web", "reload_on", []any{"file:/etc/daemon.json"})
	r := h.Declare(conf("1"), docker, web)
	if h.Called("reload", "docker.service") != 1 || h.Called("reload", "web.service") != 0 {
		t.Errorf("reloads: docker %d, web %d", h.Called("reload", "docker.service"), h.Called("reload", "web.service"))
	}
	applytest.Says(t, applytest.PlanText(t, r.Plan), "reload   docker.service  file:/etc/daemon.json changes")
	applytest.Says(t, applytest.ReportText(t, r), "docker.service  reloaded: file:/etc/daemon.json changes")
	was := h.Print()
	r = h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "no state was declared; left as it is")
}

// That a unit is not there, and comes with nothing, is all that ensure = "absent" wants.
func TestDeclaringAMissingUnitAbsentPlansNoAction(t *testing.T) {
	h := applytest.NewUnitHost(t)
	r := h.Declare(applytest.Service("never", "ensure", "absent"))
	if text := applytest.PlanText(t, r.Plan); !strings.Contains(text, "· service:never.service  record   already correct\n") || strings.Contains(text, "Units") {
		t.Errorf("the plan is\n%s", text)
	}
}

// A service whose block says nothing is only recorded, and forgotten again.
func TestAServiceGlyphWithOnlyAUnitNameChangesNothing(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	was := h.Print()
	r := h.Declare(applytest.Service("docker"), applytest.Service("web"))
	h.Same("declared", was)
	if text := applytest.PlanText(t, r.Plan); !strings.Contains(text, "  record\n") {
		t.Errorf("a unit without a declared state has a reason:\n%s", text)
	}
	r = h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "no state was declared; left as it is")
}

func TestAUnitWithItsFileInTheScrollIsStartedAndRemoved(t *testing.T) {
	h := applytest.NewUnitHost(t)
	was := h.Print()
	r := h.Declare(
		applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=own.target\n"),
		applytest.Service("own", "state", "running", "enabled", true, "restart_on", []any{"file:/etc/systemd/system/own.service"}),
	)
	h.Is("own.service", "active")
	applytest.Says(t, applytest.PlanText(t, r.Plan), "comes with file:/etc/systemd/system/own.service")
	if h.Called("restart", "own.service") != 0 {
		t.Error("what was just started is restarted")
	}
	h.Declare(
		applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/stuck\n[Install]\nWantedBy=own.target\n"),
		applytest.Service("own", "state", "running", "enabled", true, "restart_on", []any{"file:/etc/systemd/system/own.service"}),
	)
	if h.Called("restart", "own.service") != 1 || h.Called("daemon-reload", "") != 0 {
		t.Errorf("restarts: %d", h.Called("restart", "own.service"))
	}
	h.Declare()
	h.Same("undeclared", was)
}

func TestDriftOfAUnitIsRepaired(t *testing.T) {
	h := applytest.NewUnitHost(t)
	web := applytest.Service("web", "state", "running", "enabled", true)
	plain := applytest.Service("plain", "masked", true)
	stopped := applytest.Service("docker", "state", "stopped")
	h.Declare(web, plain, stopped)
	was := h.Print()
	h.Ctl("stop", "web.service")
	h.Ctl("disable", "web.service")
	h.Ctl("unmask", "plain.service")
	h.Ctl("start", "docker.service")
	r := h.Declare(web, plain, stopped)
	h.Same("repaired", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "it is inactive, but should run; it is no longer enabled", "it is no longer masked", "it is running, but should not")
	if r := h.Declare(web, plain, stopped); !r.Plan.Empty() {
		t.Errorf("a second time there is something to do:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestThePlanRefusesImpossibleServiceDeclarations(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("mask", "docker.service")
	h.Ctl("start", "web.socket")
	err := errors.Join(h.Write("/etc/systemd/system/local.service", "[Service]\nExecStart=/fake/run\n"), os.Symlink("/dev/null", h.RootDir+applytest.LibUnits+"clock.service"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		glyphs []*scrolls.Glyph
		says   []string
	}{
		{[]*scrolls.Glyph{applytest.Service("no-such", "enabled", true)}, []string{"knows no unit no-such.service"}},
		{[]*scrolls.Glyph{applytest.Service("plain", "enabled", true)}, []string{"plain.service is static: nothing to enable; start it, or let another unit depend on it"}},
		{[]*scrolls.Glyph{applytest.Service("also", "enabled", true)}, []string{"indirect"}},
		{[]*scrolls.Glyph{applytest.Service("docker", "state", "running")}, []string{"masked", "write masked = false"}},
		{[]*scrolls.Glyph{applytest.Service("docker", "enabled", true)}, []string{"masked", "write masked = false"}},
		{[]*scrolls.Glyph{applytest.Service("clock", "state", "running")}, []string{"clock.service is masked by what brings it (" + applytest.LibUnits + "clock.service)", "/etc/systemd/system/clock.service"}},
		{[]*scrolls.Glyph{applytest.Service("clock", "enabled", true)}, []string{"masked by what brings it"}},
		{[]*scrolls.Glyph{applytest.Service("local", "masked", true)}, []string{"/etc/systemd/system/local.service", "where a file is"}},
		{[]*scrolls.Glyph{applytest.Service("plain", "reload_on", []any{"file:/x"})}, []string{"write restart_on instead"}},
		{[]*scrolls.Glyph{applytest.Service("once", "state", "running")}, []string{"oneshot without RemainAfterExit"}},
		{[]*scrolls.Glyph{applytest.Service("web", "state", "stopped"), applytest.Service("web.socket", "state", "running")}, []string{"web.socket is declared running, and starts it again"}},
		{[]*scrolls.Glyph{applytest.FileGlyph("/etc/systemd/system/own.service", "")}, nil},
	} {
		_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", c.glyphs...)), "run")
		switch {
		case c.says == nil && err != nil:
			t.Errorf("%v: %v", c.glyphs[0].Key, err)
		case c.says != nil && err == nil:
			t.Errorf("%s: it is planned", c.glyphs[0].Key)
		case err != nil:
			applytest.Says(t, err.Error(), c.says...)
		}
	}
	h.Ctl("enable", "web.service")
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web", "enabled", true), applytest.Service("www.service", "enabled", true))), "run"); err == nil || !strings.Contains(err.Error(), "are both web.service") {
		t.Errorf("two names of one unit: %v", err)
	}
	h.Declare()
	if r := h.Declare(applytest.Service("plain", "enabled", false), applytest.Service("once", "enabled", false)); slices.ContainsFunc(r.Plan.Changes(), func(c plan.LeafChange) bool { return c.Effect != "record" }) {
		t.Errorf("disabling what is static changes something:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestMaskingFailsIfSystemctlSucceedsWithoutMaskingTheUnit(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Deaf = []string{"mask"}
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("plain", "masked", true))), "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %+v", err, r)
	}
	applytest.Says(t, applytest.ReportText(t, r), "systemd said that it is done, but the unit is static")
}

func TestStoppingAServiceFailsIfAnotherUnitStartsItAgain(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.service")
	h.Ctl("start", "waker.socket")
	h.Connect("waker.socket")
	was := h.Print()
	// Nothing tells that this socket is about web.service.
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web", "state", "stopped"))), "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %+v", err, r)
	}
	applytest.Says(t, applytest.ReportText(t, r), "the unit is active; something may have started it again")
	h.Same("rolled back", was)
}

func TestAUnitWithAnUnknownOriginalStateIsLeftAlone(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Declare(applytest.Service("web", "state", "running", "enabled", true))
	host, err := host.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
	if err == nil {
		_, err = admin.Forget(context.Background(), apply.Options{Journal: journal, Host: host}, "service:web.service", true)
		err = errors.Join(err, journal.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	was := h.Print()
	r := h.Declare()
	h.Same("undeclared", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "golem does not know its original state; left as it is")
}

func TestGolemWaitsForAUnitThatIsStillStarting(t *testing.T) {
	h := applytest.NewUnitHost(t)
	if err := h.Write(applytest.LibUnits+"slow.service", "[Service]\nType=notify\nExecStart=/fake/slow\n"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("--no-block", "start", "slow.service")
	h.Is("slow.service", "activating")
	h.Declare(applytest.Service("slow", "state", "running")) // it is up after a few seconds
	h.Is("slow.service", "active")
	if n := h.Called("start", "slow.service"); n != 1 {
		t.Errorf("it was started %d times", n)
	}
	if err := h.Write(applytest.LibUnits+"hangs.service", "[Service]\nType=notify\nExecStart=/fake/hangs\n"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("--no-block", "start", "hangs.service")
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("hangs", "state", "running"))), "run")
	if err == nil {
		t.Fatal("a unit that never gets ready is taken for one that runs")
	}
	applytest.Says(t, err.Error(), "hangs.service is activating", "did not finish in 10s")
}

// A unit that ends again and again may only need what the scroll brings. It is found between two starts.
func TestAScrollCanFixAUnitInARestartLoop(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "loops.service")
	h.Sleep(1010 * time.Millisecond)
	h.Is("loops.service", "activating")
	h.Declare(
		applytest.FileGlyph("/etc/systemd/system/loops.service.d/run.conf", "[Service]\nExecStart=/fake/run\n"),
		applytest.Service("loops", "state", "running"),
	)
	h.Sleep(time.Minute)
	h.Is("loops.service", "active")
	h.Declare()
	h.Is("loops.service", "active") // it was up before golem, as far as it could be
}

// A leaf that fails gives such a unit its old file back, with which it ends again and again.
func TestARollbackReturnsAUnitToItsRestartLoop(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "loops.service")
	h.Sleep(1010 * time.Millisecond)
	leaf := applytest.LeafOf("units",
		applytest.FileGlyph("/etc/systemd/system/loops.service.d/run.conf", "[Service]\nExecStart=/fake/run\n"),
		applytest.Service("loops", "state", "running"),
		applytest.Service("false", "state", "running"),
	)
	r, err := h.Apply(applytest.ScrollOf(leaf), "run")
	if err != nil || applytest.OutcomesOf(r) != "units rolled_back" || len(r.Leaves[0].Failures) != 1 {
		t.Fatalf("%v, %s:\n%s", err, applytest.OutcomesOf(r), applytest.ReportText(t, r))
	}
	ended := false
	for range 40 {
		h.Sleep(50 * time.Millisecond)
		ended = ended || h.Active("loops.service") != "active"
	}
	if !ended {
		t.Error("it still runs with the file that the leaf had brought")
	}
}

func TestAContainerWithoutSystemdRefusesAServiceAndNamesTheFlag(t *testing.T) {
	h := applytest.NewUnitHost(t)
	if err := os.RemoveAll(h.RootDir + "/run/systemd"); err != nil {
		t.Fatal(err)
	}
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web", "state", "running"))), "run")
	if err == nil {
		t.Fatal("without systemd a unit runs")
	}
	applytest.Says(t, err.Error(), "This host is not run by systemd", "--for-image")
}

// A unit's file that was written after the unit was started still goes after it: the unit
// is stopped the way it was begun.
func TestAUnitIsStoppedBeforeItsFileIsRemoved(t *testing.T) {
	h := applytest.NewUnitHost(t)
	own := func(text string) *scrolls.Glyph {
		return applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=own.target\n#"+text)
	}
	was := h.Print()
	h.Declare(own("one"), applytest.Service("own", "state", "running", "enabled", true), applytest.Service("web", "enabled", true))
	h.Declare(own("two"), applytest.Service("own", "state", "running", "enabled", true), applytest.Service("web", "enabled", true))
	r := h.Declare()
	h.Same("undeclared", was)
	var order []string
	for _, c := range r.Plan.Changes() {
		order = append(order, string(c.Key))
	}
	if want := []string{"service:web.service", "service:own.service", "file:/etc/systemd/system/own.service"}; !slices.Equal(order, want) {
		t.Errorf("they go in the order %q", order)
	}
}

func TestOnlyOneScrollCanManageAUnit(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("enable", "web.service")
	h.Declare(applytest.Service("web", "state", "running"))
	other := applytest.ScrollOf(applytest.LeafOf("there", applytest.Service("www.service", "enabled", true)))
	other.Name = "other"
	_, err := h.Apply(other, "other")
	if err == nil {
		t.Fatal("a unit is in two lineages")
	}
	applytest.Says(t, err.Error(), "Unit belongs to another scroll", `service:web.service in the scroll "run"`)
}

// A unit file of the same scroll comes before the mask of the package.
func TestADeclaredUnitFileOverridesAMaskThatAPackageShips(t *testing.T) {
	h := applytest.NewUnitHost(t)
	if err := os.Symlink("/dev/null", h.RootDir+applytest.LibUnits+"clock.service"); err != nil {
		t.Fatal(err)
	}
	was := h.Print()
	h.Declare(applytest.FileGlyph("/etc/systemd/system/clock.service", "[Service]\nExecStart=/fake/run\n"), applytest.Service("clock", "state", "running"))
	h.Is("clock.service", "active")
	h.Declare()
	h.Same("undeclared", was)
}

func TestAPermanentSystemdErrorIsNotRetried(t *testing.T) {
	h := applytest.NewUnitHost(t)
	// Somebody masks the unit once the plan is made.
	r, err := h.ApplyAs(context.Background(), apply.Options{
		Scroll: applytest.ScrollOf(applytest.LeafOf("units", applytest.FileGlyph("/etc/first", ""), applytest.Service("plain", "state", "running"))), Lineage: "run",
		Tell: func(ev apply.Event) {
			if ev.Type == "enacting" && ev.Key == "service:plain.service" {
				h.Ctl("mask", "plain.service")
			}
		},
	}, nil)
	if err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%v %+v", err, r)
	}
	if n := h.Called("start", "plain.service"); n != 1 {
		t.Errorf("it is started %d times", n)
	}
	applytest.Says(t, applytest.ReportText(t, r), "Unit plain.service is masked")
}
