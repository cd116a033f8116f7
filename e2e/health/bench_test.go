package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkHealth reports the wall time of runs with on_worse = "ignore", and what the built-in checks add to that.
// To show that small difference, those runs have no watch. The reload is also timed with the default policy.
func BenchmarkHealth(b *testing.B) {
	m := machine.Boot(b)
	serve(m, "app.service", sleeps, "ExecReload=/bin/true")
	for _, units := range []int{0, 500} {
		for i := range units {
			m.Write(fmt.Sprintf("/etc/systemd/system/many%d.service", i), service(sleeps, "Restart=on-failure"))
		}
		if units > 0 {
			m.Sh("cd /etc/systemd/system; ln -s $PWD/many*.service multi-user.target.wants; systemctl daemon-reload; systemctl start multi-user.target")
			m.Is("many0.service active", "many499.service active")
		}
		took := map[string][]float64{}
		for round := range 21 {
			for _, onWorse := range []string{"ignore", "report"} {
				m.Declare(fmt.Sprintf("policy {\n  stays_up = \"0s\"\n  on_worse = %q\n}\n", onWorse) +
					file("/etc/app.conf", fmt.Sprint(onWorse, round)) + triggered("app", "reload", "/etc/app.conf"))
				for _, work := range []string{"reload", "nothing"} {
					began := time.Now()
					m.Apply()
					took[work+onWorse] = append(took[work+onWorse], time.Since(began).Seconds()*1000)
				}
			}
		}
		for round := range 3 {
			m.Declare(file("/etc/app.conf", fmt.Sprint("default", round)) + triggered("app", "reload", "/etc/app.conf"))
			began := time.Now()
			m.Apply()
			took["default"] = append(took["default"], time.Since(began).Seconds()*1000)
		}
		median := func(of string) float64 { return slices.Sorted(slices.Values(took[of]))[len(took[of])/2] }
		b.ReportMetric(median("default"), fmt.Sprintf("%d-default-ms", units))
		for _, work := range []string{"reload", "nothing"} {
			b.ReportMetric(median(work+"ignore"), fmt.Sprintf("%d-%s-ms", units, work))
			b.ReportMetric(median(work+"report")-median(work+"ignore"), fmt.Sprintf("%d-%s-added-ms", units, work))
		}
	}
}
