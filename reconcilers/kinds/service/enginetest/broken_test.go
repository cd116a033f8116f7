package enginetest

import (
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// timed is a timer of the scroll's own that runs, with the service that it starts.
func timed(calendar string) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("timed",
		applytest.FileGlyph("/etc/systemd/system/rep.service", "[Service]\nType=oneshot\nExecStart=/fake/run\n"),
		applytest.FileGlyph("/etc/systemd/system/rep.timer", "[Timer]\nOnCalendar="+calendar+"\n[Install]\nWantedBy=timers.target\n"),
		applytest.Service("rep.timer", "state", "running", "enabled", true)))
}

func TestAFileThatBreaksItsUnitIsRolledBack(t *testing.T) {
	h := applytest.NewUnitHost(t)
	found := h.Print()
	h.MustApply(t, timed("daily"))
	was := h.Print() // the timer waits for its next run
	r, err := h.Apply(timed("dayly"), "run")
	if err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%v %+v", err, r)
	}
	applytest.Says(t, applytest.ReportText(t, r), "load rep.timer", "Failed to parse calendar specification, ignoring: dayly")
	h.Same("rolled back", was)
	h.MustApply(t, timed("weekly"))
	h.Same("mended", was)
	h.Declare()
	h.Same("undeclared", found)
}

// It was broken before golem, or an earlier golem left it so.
func TestOneApplyFixesABrokenUnitFileAndStartsTheUnit(t *testing.T) {
	h := applytest.NewUnitHost(t)
	if err := h.Write("/etc/systemd/system/rep.timer", "[Timer]\nOnCalendar=daily\n"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("start", "rep.timer")
	if err := h.Write("/etc/systemd/system/rep.timer", "[Timer]\nOnCalendar=dayly\n"); err != nil {
		t.Fatal(err)
	}
	if err := h.Write(applytest.LibUnits+"bad.service", "[Service]\nExecStrt=/fake/run\n"); err != nil {
		t.Fatal(err)
	}
	h.Ctl("daemon-reload")
	r := h.MustApply(t, applytest.ScrollOf(timed("daily").Leaves[0], applytest.LeafOf("bad",
		applytest.FileGlyph("/etc/systemd/system/bad.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=multi-user.target\n"),
		applytest.Service("bad", "state", "running", "enabled", true))))
	h.Is("bad.service", "active")
	if !strings.Contains(h.Print(), "unit rep.timer active waiting") {
		t.Errorf("the timer has no next run:\n%s\n%s", h.Print(), applytest.PlanText(t, r.Plan))
	}
	h.Declare() // what was broken may be so again
	h.Is("bad.service", "inactive")
}

// What a file says of a unit does not count where the scroll writes that file.
func TestARewrittenUnitIsValidatedAgainstItsNewFile(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Declare(
		applytest.FileGlyph("/etc/systemd/system/once.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=multi-user.target\n"),
		applytest.Service("once", "state", "running", "enabled", true),
	)
	h.Is("once.service", "active")
}
