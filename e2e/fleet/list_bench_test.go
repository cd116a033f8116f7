package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// BenchmarkFiveScrolls compares an apply with nothing to do for five scrolls and for the same blocks in one, with --on and on the host.
func BenchmarkFiveScrolls(b *testing.B) {
	hosts := map[string]*machine.Machine{"one": machine.Boot(b), "five": machine.Boot(b)}
	path, dir := reachable(b, hosts), b.TempDir()
	bin, _ := harness.Binary()
	write := func(name, text string) {
		harness.NoError(b, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		harness.NoError(b, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	var all string
	var paths []string
	for i, unit := range []string{"ssh", "cron", "dbus", "systemd-journald", "systemd-logind"} {
		blocks := fmt.Sprintf("file \"/srv/%d\" {\n for_each = toset([for i in range(20) : tostring(i)])\n path = \"/srv/%[1]d/${each.key}\"\n content = each.key\n}\n", i)
		if hosts["one"].Active(unit) == "active" {
			blocks += fmt.Sprintf("service %q { state = \"running\" }\n", unit)
		}
		write(fmt.Sprintf("s%d/main.hcl", i), fmt.Sprintf("name = \"s%d\"\n", i)+blocks)
		all, paths = all+blocks, append(paths, fmt.Sprintf(`"./s%d"`, i))
	}
	write("all/main.hcl", "name = \"all\"\n"+all)
	write("golem.hosts.hcl", `host "one" { scrolls = ["./all"] }`+"\n"+`host "five" { scrolls = [`+strings.Join(paths, ", ")+"] }\n")
	on := func(host string) float64 {
		cmd := exec.Command(bin, "--on", host, "apply", "--auto-approve")
		cmd.Dir, cmd.Env = dir, append(os.Environ(), path)
		return timeOf(b, cmd)
	}
	there := func(host string) (seconds float64) {
		said := hosts[host].Sh(`cd /root/repo; began=$(date +%s%N); golem apply --auto-approve >/dev/null; echo $(($(date +%s%N) - began))`)
		_, err := fmt.Sscan(said, &seconds)
		harness.NoError(b, err)
		return seconds / 1e9
	}
	for name, m := range hosts {
		on(name)
		m.CopyTree(dir, "/root/repo")
	}
	var times [4]float64
	for b.Loop() {
		for i, run := range []func(string) float64{on, there} {
			run("one") // the other way has recorded its own inventory, and so ended the cached plan
			run("five")
			for range 2 {
				times[2*i], times[2*i+1] = times[2*i]+run("one"), times[2*i+1]+run("five")
			}
		}
	}
	b.ReportMetric(times[1]/times[0], "five/one-on")
	b.ReportMetric(times[3]/times[2], "five/one-there")
	b.ReportMetric(times[2]/float64(2*b.N)*1000, "one-there-ms")
}
