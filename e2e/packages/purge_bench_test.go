package packages

import (
	"slices"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// fills gives nginx 200 MB of data in a thousand files.
const fills = `mkdir -p /var/lib/nginx/store; cd /var/lib/nginx/store
head -c 180000000 /dev/urandom >large; head -c 20000000 /dev/urandom | split -b 20000 -a 3; sync -f .`

// BenchmarkPurgeWithData removes nginx with 200 MB of data, in turn by hand and with golem. Both have a copy of the data on the
// disk first. It reports the median of the bare commands' time, and golem's as a ratio to that.
func BenchmarkPurgeWithData(b *testing.B) {
	m := machine.Boot(b)
	m.Declare(aptBlock("nginx", true))
	took := map[string][]float64{}
	for b.Loop() {
		for _, tool := range [][3]string{
			{"bare", aptGet + "install nginx", "cp -a /var/lib/nginx /root/saved; sync -f /root; " + aptGet + "purge --autoremove nginx"},
			{"golem", "golem apply --auto-approve " + machine.Site, "golem destroy --auto-approve " + machine.Site},
		} {
			m.Sh(tool[1] + "\n" + fills)
			began := time.Now()
			m.Sh(tool[2])
			took[tool[0]] = append(took[tool[0]], time.Since(began).Seconds())
			if m.Exists("/usr/sbin/nginx") || m.Exists("/var/lib/nginx/store") {
				b.Fatalf("after %s, nginx or its data is still there", tool[2])
			}
			m.Sh("rm -rf /root/saved /var/lib/golem")
		}
	}
	b.ReportMetric(1000*middleOf(took["bare"]), "bare-ms")
	b.ReportMetric(middleOf(took["golem"])/middleOf(took["bare"]), "golem/bare")
}

func middleOf(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// withoutRollback is the last golem whose removals saved no generated files, and could not be rolled back.
const withoutRollback = "36825164"

// BenchmarkDestroyBesideEarlier destroys nginx in turn with that golem and with today's, without data and with it. It reports
// the medians of their processor time, and that of a copy of the data.
func BenchmarkDestroyBesideEarlier(b *testing.B) {
	earlier := machine.ReleasedGolem(b, withoutRollback)
	m := machine.Boot(b)
	m.CopyIn(earlier, "/root/earlier")
	m.Must("chmod", "+x", "/root/earlier")
	m.Declare(aptBlock("nginx", true))
	took := map[string][]float64{}
	for b.Loop() {
		for _, use := range [][2]string{{"unused", ""}, {"data", fills}} {
			for _, golem := range [][2]string{{"earlier", "/root/earlier"}, {"today", "golem"}} {
				m.Sh(golem[1] + " apply --auto-approve " + machine.Site + "\n" + use[1])
				if use[1] != "" {
					took["copy"] = append(took["copy"], m.ProcessorTime("cp -a /var/lib/nginx /root/saved; sync -f /root"))
				}
				name := golem[0] + "-" + use[0]
				took[name] = append(took[name], m.ProcessorTime(golem[1]+" destroy --auto-approve "+machine.Site))
				m.Sh("[ ! -e /usr/sbin/nginx ]; [ ! -e /var/lib/nginx/store ]; rm -rf /root/saved /var/lib/golem")
			}
		}
	}
	for name, all := range took {
		b.ReportMetric(middleOf(all), name+"-ms")
	}
}

// withoutUses is the last release that did not ask who uses a package, and that searched the disks for each account.
const withoutUses = "245d7e80"

// BenchmarkDestroyBesideReleased destroys a package, and one with a user, in turn with that golem and with today's.
func BenchmarkDestroyBesideReleased(b *testing.B) {
	released := machine.ReleasedGolem(b, withoutUses)
	m := machine.Boot(b)
	m.CopyIn(released, "/root/released")
	m.Must("chmod", "+x", "/root/released")
	took := map[string][]float64{}
	for b.Loop() {
		for what, more := range map[string]string{"package": "", "account": "user \"app\" {}\n"} {
			m.Declare(more + aptBlock("nginx", false))
			for name, golem := range map[string]string{"released-" + what: "/root/released", "today-" + what: "golem"} {
				m.Must(golem, "apply", "--auto-approve", machine.Site)
				took[name] = append(took[name], m.ProcessorTime(golem+" destroy --auto-approve "+machine.Site))
				m.Sh("[ ! -e /etc/nginx ]; [ ! -e /home/app ]; rm -rf /var/lib/golem")
			}
		}
	}
	for name, all := range took {
		b.ReportMetric(middleOf(all), name+"-ms")
	}
}
