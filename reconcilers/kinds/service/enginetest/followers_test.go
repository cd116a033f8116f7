package enginetest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

const (
	cluster     = "db@main.service"
	clusterConf = "/etc/systemd/system/db@main.service.d/conf.conf"
	startFails  = "[Service]\nExecStart=/fake/fail\n"
	startWorks  = "[Service]\nExecStart=/fake/run\n"
)

// clusterHost has units like Debian's for PostgreSQL: db starts the cluster main, and no other. more is added to the clusters' file.
func clusterHost(t *testing.T, more string) *applytest.UnitHost {
	h := applytest.NewUnitHost(t)
	err := errors.Join(
		h.Write(applytest.LibUnits+"db.service", "[Unit]\nWants="+cluster+"\n"+applytest.UnitFiles["filter.service"]),
		h.Write(applytest.LibUnits+"db@.service", "[Unit]\nPartOf=db.service\nReloadPropagatedFrom=db.service\n"+
			"[Service]\nType=forking\nExecStart=/fake/run\nExecReload=/fake/reload\n"+more),
	)
	if err != nil {
		t.Fatal(err)
	}
	h.Ctl("start", "db.service")
	return h
}

func db(trigger string) *scrolls.Glyph {
	return applytest.Service("db", "state", "running", trigger, []any{"file:/etc/**"})
}

// ends applies one leaf, which must end with an outcome, and returns the report in one line.
func ends(t *testing.T, h *applytest.UnitHost, want state.Outcome, glyphs ...*scrolls.Glyph) string {
	t.Helper()
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", glyphs...)), "run")
	if err != nil {
		t.Fatal(err)
	}
	text := applytest.ReportText(t, r)
	if r.Leaves[0].Outcome != want || strings.Contains(text, "after undoing it") {
		t.Fatalf("want %s, and no failure of the undo:\n%s", want, text)
	}
	return oneLine(text)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestAChangeThatBreaksADependentUnitIsRolledBack(t *testing.T) {
	for name, c := range map[string]struct{ trigger, unit, conf, says string }{
		"restart":          {"restart_on", cluster, startFails, "restart db@main.service: it failed"},
		"soon after":       {"restart_on", cluster, "[Service]\nExecStart=/fake/dies\n", "db@main.service: fake: the program broke down"},
		"reload":           {"reload_on", cluster, "[Service]\nExecReload=/fake/fail\n", "reload db@main.service: it failed"},
		"down at a reload": {"reload_on", cluster, startFails + "ExecReload=/fake/dies\n", "db@main.service: fake: the program broke down"},
		"started by hand":  {"restart_on", "db@manual.service", startFails, "restart db@manual.service: it failed"},
	} {
		t.Run(name, func(t *testing.T) {
			h := clusterHost(t, "")
			h.Ctl("start", c.unit)
			was := h.Print()
			applytest.Says(t, ends(t, h, apply.RolledBack, applytest.FileGlyph("/etc/systemd/system/"+c.unit+".d/conf.conf", c.conf), db(c.trigger)), c.says)
			h.Same("rolled back", was)
		})
	}
}

func TestAStartIsRolledBackIfADependentUnitFailsToStart(t *testing.T) {
	h := clusterHost(t, "")
	h.Ctl("stop", "db.service")
	was := h.Print()
	applytest.Says(t, ends(t, h, apply.RolledBack, applytest.FileGlyph(clusterConf, startFails), db("restart_on")), "start db@main.service: it failed")
	h.Same("rolled back", was)
}

func TestAStoppedDependentUnitIsStartedWithoutRestartingItsParent(t *testing.T) {
	h := clusterHost(t, "")
	h.Declare(db("restart_on"))
	h.Ctl("stop", cluster)
	r := h.Declare(db("restart_on"))
	applytest.Says(t, oneLine(applytest.PlanText(t, r.Plan)), "db@main.service is inactive, but should run", "start db@main.service it follows db.service")
	h.Is(cluster, "active")
	if h.Called("restart", "db.service") > 0 || !h.Declare(db("restart_on")).Plan.Empty() {
		t.Error("the repair restarts the other clusters, or does not last")
	}
	h.Declare()
	h.Is(cluster, "active")
}

func TestStartingADependentUnitDoesNotCancelTheRestartOfItsParent(t *testing.T) {
	h := clusterHost(t, "")
	h.Ctl("stop", cluster)
	h.Ctl("start", "db@manual.service")
	h.Declare(applytest.FileGlyph("/etc/db.conf", "1"), db("restart_on"))
	if n := h.Called("restart", "db.service"); n != 1 {
		t.Errorf("the running cluster is restarted %d times", n)
	}
}

func TestADependentUnitThatNeedNotRunIsNotReportedAsDrift(t *testing.T) {
	for name, more := range map[string]string{
		"a oneshot": "Type=oneshot\n", "a program that ends": "Type=simple\nExecStart=/fake/ends\n",
		"an unmet condition": "[Unit]\nConditionPathExists=/nowhere\n", "masked": "", "manual": "",
	} {
		t.Run(name, func(t *testing.T) {
			h := clusterHost(t, more)
			h.Ctl("stop", "db.service")
			switch name {
			case "masked":
				h.Ctl("mask", cluster)
			case "manual":
				h.WriteFile(t, applytest.LibUnits+"db@manual.service.d/conf.conf", startFails)
				h.Run("systemctl", "start", "db@manual.service")
				h.Is("db@manual.service", "failed")
			}
			h.Declare(db("restart_on"))
			h.Declare(applytest.FileGlyph("/etc/db.conf", "1"), db("restart_on"))
			h.Sleep(time.Minute)
			if r := h.Declare(applytest.FileGlyph("/etc/db.conf", "1"), db("restart_on")); !r.Plan.Empty() {
				t.Errorf("it is drift:\n%s", applytest.PlanText(t, r.Plan))
			}
		})
	}
}

func TestABrokenDependentUnitDoesNotBlockTheChangeThatFixesIt(t *testing.T) {
	for name, leaves := range map[string][]*scrolls.Leaf{
		"above":         {applytest.LeafOf("a", applytest.FileGlyph(clusterConf, startWorks), db("restart_on"))},
		"below":         {applytest.LeafOf("a", db("reload_on"), applytest.FileGlyph(clusterConf, startWorks))},
		"in later leaf": {applytest.LeafOf("a", applytest.Service("db", "state", "running")), applytest.LeafOf("b", applytest.FileGlyph(clusterConf, startWorks))},
	} {
		t.Run(name, func(t *testing.T) {
			h := clusterHost(t, startFails)
			h.Is(cluster, "failed")
			h.MustApply(t, applytest.ScrollOf(leaves...))
			h.Is(cluster, "active")
		})
	}
}

func TestAnAlreadyBrokenDependentUnitIsReportedWithoutARollback(t *testing.T) {
	h := clusterHost(t, startFails)
	for range 2 {
		applytest.Says(t, ends(t, h, apply.Kept, applytest.FileGlyph("/etc/db.conf", "1"), db("restart_on")),
			"cannot bind to port 80", "db@main.service start failed; it was down before this run")
		h.Content(t, "/etc/db.conf", "1")
	}
}

func TestUndoingAnUnconfirmedApplyStopsTheDependentUnitThatItStarted(t *testing.T) {
	h := clusterHost(t, "")
	h.Ctl("stop", cluster)
	if r, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("units", db("reload_on"))), nil); err != nil || r.Partial() {
		t.Fatalf("%v %+v", err, r)
	}
	h.Is(cluster, "active")
	if _, err := h.TakenBack(nil); err != nil {
		t.Fatal(err)
	}
	h.Is(cluster, "inactive")
	h.Is("db.service", "active")
}

func TestADependentUnitRunsAgainAfterGolemIsKilledDuringARestartOrReload(t *testing.T) {
	for _, trigger := range []string{"restart_on", "reload_on"} {
		sawDown := false
		for n, died := 1, true; died; n++ {
			h := clusterHost(t, "")
			stateless := func() *scrolls.Glyph { return applytest.Service("db", trigger, []any{"file:/etc/**"}) } // so only the recovery starts it
			h.MustApply(t, applytest.Once(stateless()))
			died = diesAfterTrigger(t, h, applytest.Once(applytest.FileGlyph(clusterConf, startFails+"ExecReload=/fake/dies\n"), stateless()), n)
			h.Sleep(time.Minute)
			sawDown = sawDown || h.Active(cluster) == "failed"
			h.MustApply(t, applytest.Once(stateless()))
			if got := h.Active(cluster); got != "active" {
				t.Errorf("%s, killed at change %d: the cluster is %s", trigger, n, got)
			}
		}
		if !sawDown {
			t.Errorf("%s: no kill left the cluster down", trigger)
		}
	}
}

// diesAfterTrigger is DiesAt for a run that fails. It counts the changes after the first trigger.
func diesAfterTrigger(t *testing.T, h *applytest.UnitHost, s *scrolls.Scroll, n int) (died bool) {
	defer func() {
		why := recover()
		_, died = why.(applytest.Death)
		if why != nil && !died {
			panic(why)
		}
	}()
	_, err := h.ApplyWith(s, "run", func(op, _ string) error {
		if h.Called("restart", "db.service")+h.Called("reload", "db.service") > 0 {
			n--
		}
		if n == 0 {
			panic(applytest.Death{At: op})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return false
}

func TestDependentUnitsAddNoSystemctlCallToARunWithoutChanges(t *testing.T) {
	h := clusterHost(t, "")
	h.Declare(db("restart_on"))
	if all, _ := h.CommandsOf(t, applytest.ScrollOf(applytest.LeafOf("units", db("restart_on")))); len(all) > 2 {
		t.Errorf("beside the unit and those that stop with it, it asks for more: %q", all)
	}
}

func TestThePlanNamesEachUnitThatStopsWithAnother(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	h := applytest.NewUnitHost(t)
	h.Declare(applytest.Glyph("process", scrolls.Attrs{"name": "app", "command": []any{"/fake/run"}}))
	h.WriteFile(t, applytest.LibUnits+"worker.service", "[Unit]\nPartOf=app.service\n"+startWorks)
	h.WriteFile(t, applytest.LibUnits+"mailer.service", "[Unit]\nRequires=worker.service\n"+startWorks)
	h.Ctl("start", "mailer.service")
	applytest.Says(t, oneLine(applytest.PlanText(t, h.Declare().Plan)), "stop worker.service it follows app.service", "stop mailer.service it follows app.service")
	h.Is("mailer.service", "inactive")
}
