package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkHealth reports the wall time of runs with on_worse = "ignore", and what the built-in checks add to that.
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
		median := func(of string) float64 { return slices.Sorted(slices.Values(took[of]))[len(took[of])/2] }
		for _, work := range []string{"reload", "nothing"} {
			b.ReportMetric(median(work+"ignore"), fmt.Sprintf("%d-%s-ms", units, work))
			b.ReportMetric(median(work+"report")-median(work+"ignore"), fmt.Sprintf("%d-%s-added-ms", units, work))
		}
	}
}

// BenchmarkEffect reports the wall time of runs on nginx, in turn with today's golem and with the last release that
// did not ask whether a change takes effect. The scroll is in git, so each run also finds its commit.
func BenchmarkEffect(b *testing.B) {
	released := machine.ReleasedGolem(b, "3ab9d3d7")
	m := machine.Boot(b)
	m.CopyIn(released, "/root/released")
	m.Sh("chmod +x /root/released; apt-get install -y -qq --no-install-recommends nginx git >/dev/null; git init -q " + machine.Site)
	took := map[string][]float64{}
	for round := range 21 {
		for name, golem := range map[string]string{"released": "/root/released", "today": "golem"} {
			conf := "/etc/nginx/conf.d/" + name + ".conf"
			m.Declare("policy { stays_up = \"0s\" }\n" + file(conf, fmt.Sprintln("#", round)) + triggered("nginx", "reload", conf))
			m.Sh("cd " + machine.Site + "; git add .; git -c user.name=a -c user.email=a@b commit -qm change")
			for _, work := range []string{"reload", "warm-up", "nothing"} {
				began := time.Now()
				m.Must(golem, "apply", "--auto-approve", "--state", "/var/lib/"+name+"/planroom.db", machine.Site)
				took[name+"-"+work] = append(took[name+"-"+work], time.Since(began).Seconds()*1000)
			}
		}
	}
	for name, all := range took {
		b.ReportMetric(slices.Sorted(slices.Values(all))[len(all)/2], name+"-ms")
	}
}
