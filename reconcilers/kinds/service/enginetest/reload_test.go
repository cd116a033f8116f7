package enginetest

import (
	"context"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
)

func TestRemovingAServiceWithItsFilesReloadsTheRunningUnit(t *testing.T) {
	for _, name := range []string{"in one leaf", "in two leaves"} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewUnitHost(t)
			h.Ctl("start", "docker.service")
			conf, docker, web := applytest.FileGlyph("/etc/daemon.json", "1"), applytest.Service("docker", "reload_on", []any{"file:/etc/*"}), applytest.Service("web", "reload_on", []any{"file:/etc/*"})
			s := applytest.ScrollOf(applytest.LeafOf("one", conf, docker, web))
			if name == "in two leaves" {
				s = applytest.ScrollOf(applytest.LeafOf("one", conf), applytest.LeafOf("two", docker, web))
			}
			h.MustApply(t, s)
			was := h.Called("reload", "docker.service")
			r := h.Declare()
			if n := h.Called("reload", "docker.service") - was; n != 1 {
				t.Errorf("it is reloaded %d times", n)
			}
			if n := h.Called("restart", "docker.service") + h.Called("start", "web.service") + h.Called("reload", "web.service"); n != 0 {
				t.Errorf("%d units are restarted, started or reloaded while they do not run", n)
			}
			applytest.Says(t, applytest.PlanText(t, r.Plan), "reload   docker.service  file:/etc/daemon.json changes")
			applytest.Says(t, applytest.ReportText(t, r), "docker.service  reloaded: file:/etc/daemon.json changes")
			if strings.Contains(applytest.ReportText(t, r), "web.service     reloaded") {
				t.Errorf("a unit that does not run is told as reloaded:\n%s", applytest.ReportText(t, r))
			}
		})
	}
}

func TestRemovingAServicePrintsTheRestartCommandInsteadOfRunningIt(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	h.Declare(applytest.FileGlyph("/etc/daemon.json", "1"), applytest.Service("docker", "enabled", true, "restart_on", []any{"file:/etc/*"}))
	was := h.Called("restart", "docker.service")
	r := h.Declare()
	if h.Called("restart", "docker.service") != was {
		t.Error("it is restarted on the way out")
	}
	const hint = "To load the change, run: systemctl restart docker.service"
	applytest.Says(t, strings.Join(strings.Fields(applytest.PlanText(t, r.Plan)), " "), hint)
	applytest.Says(t, strings.Join(strings.Fields(applytest.ReportText(t, r)), " "), hint)
	if len(r.Due) != 0 {
		t.Errorf("due is %q", r.Due)
	}
}

// A run that is interrupted once the files are back leaves the reload to the next one, though nobody
// declares the unit any more.
func TestAnInterruptedDestroyLeavesTheReloadToTheNextRun(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/other", "1")), applytest.LeafOf("two", applytest.FileGlyph("/etc/daemon.json", "1"), applytest.Service("docker", "reload_on", []any{"file:/etc/daemon.json"}))))
	was := h.Called("reload", "docker.service")
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	_, err := h.ApplyAs(ctx, apply.Options{Lineage: "run", Tell: func(ev apply.Event) {
		if ev.Type == "leaf_ended" {
			cancel()
		}
	}}, nil)
	if err == nil || h.Called("reload", "docker.service") != was {
		t.Fatalf("it came to its end: %v", err)
	}
	r := h.Declare()
	if n := h.Called("reload", "docker.service") - was; n != 1 {
		t.Errorf("it is reloaded %d times:\n%s", n, applytest.PlanText(t, r.Plan))
	}
	if r := h.Declare(); !r.Plan.Empty() {
		t.Errorf("there is still something to do:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestAFailedUnitIsNotRestartedIfNoStateIsDeclared(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "dies.service")
	h.Sleep(5 * time.Second)
	h.Is("dies.service", "failed")
	r := h.Declare(
		applytest.FileGlyph("/etc/systemd/system/dies.service.d/run.conf", "[Service]\nExecStart=/fake/run\n"),
		applytest.Service("dies", "restart_on", []any{"file:/etc/systemd/**"}),
	)
	h.Is("dies.service", "failed")
	if strings.Contains(applytest.PlanText(t, r.Plan)+applytest.ReportText(t, r), "restart") {
		t.Errorf("it tells of a restart:\n%s", applytest.ReportText(t, r))
	}
}

// The restart broke it, so the rollback starts it again.
func TestARollbackStartsAUnitThatGolemBrokeEvenIfNoStateIsDeclared(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "plain.service")
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units",
		applytest.FileGlyph("/etc/systemd/system/plain.service.d/run.conf", "[Service]\nExecStart=/fake/dies\n"),
		applytest.Service("plain", "restart_on", []any{"file:/etc/systemd/**"}),
	)), "run")
	if err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%v %+v", err, r)
	}
	h.Is("plain.service", "active")
}

func TestAStoppedUnitIsNotReportedAsReloaded(t *testing.T) {
	h := applytest.NewUnitHost(t)
	r := h.Declare(
		applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\nExecReload=/fake/reload\n"),
		applytest.Service("own", "reload_on", []any{"file:/etc/systemd/**"}),
	)
	h.Is("own.service", "inactive")
	applytest.Says(t, applytest.PlanText(t, r.Plan), "if it is running then")
	if strings.Contains(applytest.ReportText(t, r), "reloaded") || strings.Contains(applytest.ReportText(t, r), "trigger run") {
		t.Errorf("it tells of a reload:\n%s", applytest.ReportText(t, r))
	}
}

func TestRollingBackAnUnconfirmedDestroyReloadsTheUnitAgain(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	h.Declare(applytest.FileGlyph("/etc/daemon.json", "1"), applytest.Service("docker", "reload_on", []any{"file:/etc/daemon.json"}))
	was := h.Called("reload", "docker.service")
	if r, err := h.Unconfirmed(nil, nil); err != nil || r.Partial() {
		t.Fatalf("%v %+v", err, applytest.Failures(r))
	}
	if back, err := h.TakenBack(nil); err != nil || back == nil {
		t.Fatalf("%+v %v", back, err)
	}
	if n := h.Called("reload", "docker.service") - was; n != 2 {
		t.Errorf("it is reloaded %d times, for the files that go and for those that come back", n)
	}
}

func TestARollbackStopsAUnitThatTheRunStartedAndReloaded(t *testing.T) {
	h := applytest.NewUnitHost(t)
	was := h.Print()
	leaf := applytest.LeafOf("one", applytest.Service("docker", "state", "running", "reload_on", []any{"file:/etc/daemon.json"}), applytest.FileGlyph("/etc/daemon.json", "1"))
	leaf.Checks = append(leaf.Checks, applytest.CommandCheck("false"))
	if r, err := h.Apply(applytest.ScrollOf(leaf), "run"); err != nil || r.Outcome != apply.RolledBack || h.Called("reload", "docker.service") == 0 {
		t.Fatalf("%v %+v", err, r)
	}
	h.Same("rolled back", was)
}
