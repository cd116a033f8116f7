package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkTriggers reports the processor time of a first plan of 100 directories with 100 files each. Each directory
// reloads a running service, by its path or by the keys of its files.
func BenchmarkTriggers(b *testing.B) {
	const services, filesEach = 100, 100
	m := machine.Boot(b)
	m.Write("/etc/systemd/system/app@.service", "[Service]\nExecStart=/bin/sleep infinity\nExecReload=/bin/true\n")
	m.Sh(fmt.Sprintf("systemctl daemon-reload; systemctl start $(seq -f app@%%g %d)", services))
	for name, trigger := range map[string]string{"paths": "/srv/d%d", "keys": "file:/srv/d%d/*"} {
		var text strings.Builder
		for i := 1; i <= services; i++ {
			for file := range filesEach {
				fmt.Fprintf(&text, "file \"/srv/d%d/f%d\" { content = \"a\" }\n", i, file)
			}
			fmt.Fprintf(&text, "service \"app@%d\" { reload_on = [%q] }\n", i, fmt.Sprintf(trigger, i))
		}
		m.Write("/root/"+name+"/main.hcl", text.String())
	}
	took := machine.Timings{}
	for b.Loop() {
		for _, name := range []string{"paths", "keys"} {
			took.Add(name+"-ms", m.ProcessorTime("golem plan /root/"+name+" >/root/plan"))
			if units := machine.PlanSection(m.Read("/root/plan"), "Units"); !strings.Contains(units, "reload") {
				b.Fatalf("the triggers by %s reload nothing:\n%s", name, units)
			}
		}
	}
	took.Report(b)
}
