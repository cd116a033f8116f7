package enginetest

import (
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/fakednf"
	"golem/reconcilers/testkit/laws"
)

func TestOnlyAFailureThatChangedAPackageRestartsItsUnit(t *testing.T) {
	for name, wantsRestart := range map[string]bool{"unsigned": false, "badpost": true} {
		h := applytest.NewUnitHost(t)
		rpms, err := fakednf.New(h.RootDir)
		if err != nil {
			t.Fatal(err)
		}
		h.Ctl("start", "web.service")
		h.Arrange = func(on *host.Host) {
			laws.Programs(on, func(c host.Command) (fake.Answer, bool, error) {
				if a, found, err := rpms.Run(c); found {
					return a, found, err
				}
				a, found := h.Systemd.Run(c.Argv...)
				return a, found, nil
			})
		}
		web := applytest.Service("web.service", "state", "running", "restart_on", port.AnyList([]string{"dnf:" + name}))
		report, err := h.Apply(applytest.Once(dnfGlyph(name, ""), web), "run")
		if err != nil || !report.Partial() {
			t.Fatalf("%s: the error is %v, and the outcome %s", name, err, report.Outcome)
		}
		restarts := 0
		for _, u := range report.UnitsDone {
			restarts += u.Restarts
		}
		if (restarts > 0) != wantsRestart {
			t.Errorf("%s: %d restarts:\n%s", name, restarts, applytest.ReportText(t, report))
		}
	}
}
