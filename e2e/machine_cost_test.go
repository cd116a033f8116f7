package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// counted puts a counter before programs in the machine's PATH; what it returns gives
// each call since, without its path.
func (m *machine) counted(programs ...string) (calls func() []string) {
	m.t.Helper()
	for _, name := range programs {
		real := strings.TrimSpace(m.must("sh", "-c", "command -v "+name))
		m.write("/usr/local/bin/"+name, "#!/bin/sh\necho \""+name+" $*\" >>/dev/shm/calls\nexec "+real+" \"$@\"\n")
		m.must("chmod", "755", "/usr/local/bin/"+name)
	}
	return func() []string {
		m.t.Helper()
		text := m.sh("touch /dev/shm/calls; cat /dev/shm/calls; rm -f /dev/shm/calls")
		return strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	}
}

// tenPackages are packages that every test machine has.
var tenPackages = []string{"apt", "bash", "coreutils", "dpkg", "grep", "gzip", "openssh-server", "sed", "tar", "util-linux"}

func tenPackagesScroll() string {
	var s strings.Builder
	for _, name := range tenPackages {
		fmt.Fprintf(&s, "apt %q {}\n", name)
	}
	return s.String()
}

func TestTenPackagesThatAreThereCostOneQueryAndNoApt(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.must(append([]string{"apt-mark", "manual"}, tenPackages...)...)
	calls := m.counted("dpkg-query", "dpkg", "apt-get", "apt-cache", "apt-mark", "systemctl")
	m.declare(tenPackagesScroll())
	for _, when := range []string{"the first apply", "a second apply"} {
		m.apply()
		all := calls()
		if when == "the first apply" { // plans once, and looks again before it writes records
			for _, call := range all {
				if strings.HasPrefix(call, "apt-get") && !strings.Contains(call, " -s ") {
					t.Errorf("%s ran %s", when, call)
				}
			}
			continue
		}
		if len(all) != 1 || !strings.HasPrefix(all[0], "dpkg-query ") {
			t.Errorf("%s ran %q", when, all)
		}
	}
}

// fiftyUnits lists units that every test machine has, and makes the rest.
func (m *machine) fiftyUnits() []string {
	m.t.Helper()
	var names []string
	for i := range 50 {
		name := fmt.Sprintf("unit%02d.service", i)
		m.write("/etc/systemd/system/"+name, "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
		names = append(names, name)
	}
	m.must("systemctl", "daemon-reload")
	m.must(append([]string{"systemctl", "enable", "--now", "--quiet"}, names...)...)
	return names
}

func unitsScroll(names []string) string {
	var s strings.Builder
	for _, name := range names {
		fmt.Fprintf(&s, "service %q {\n  state   = \"running\"\n  enabled = true\n}\n", name)
	}
	return s.String()
}

func TestFiftyUnitsCostOneQuery(t *testing.T) {
	t.Parallel()
	m := boot(t)
	names := m.fiftyUnits()
	calls := m.counted("dpkg-query", "apt-get", "systemctl", "journalctl")
	m.declare(unitsScroll(names))
	m.apply()
	calls()
	m.apply()
	if all := calls(); len(all) != 1 || !strings.HasPrefix(all[0], "systemctl show ") {
		t.Errorf("a second apply of fifty units ran %d commands, the last about %q", len(all), all[len(all)-1][strings.Index(all[len(all)-1], " -- "):])
	}
}

// often times a command inside the machine, many times over, so that entering the
// machine does not count.
func (m *machine) often(b *testing.B, command string) time.Duration {
	const times = 20
	start := time.Now()
	m.sh(fmt.Sprintf("i=0; while [ $i -lt %d ]; do %s >/dev/null || exit 1; i=$((i+1)); done", times, command))
	return time.Since(start) / times
}

// BenchmarkPackages times ten packages ensured that are there already, as a ratio to the
// query of their state that it rests on.
func BenchmarkPackages(b *testing.B) {
	m := boot(b)
	m.must(append([]string{"apt-mark", "manual"}, tenPackages...)...)
	m.declare(tenPackagesScroll())
	m.apply()
	var again, query time.Duration
	for b.Loop() {
		query += m.often(b, "dpkg-query -W "+strings.Join(tenPackages, " "))
		again += m.often(b, "golem apply --auto-approve "+site)
	}
	b.ReportMetric(float64(again)/float64(query), "again/dpkg-query")
}

// withDebiansLists gives the machine the package lists of all of Debian, from this machine's own apt: how
// long apt takes depends on them. Nothing can be fetched.
func (m *machine) withDebiansLists(b *testing.B) {
	mirrors := ownMirrors()
	if len(mirrors) == 0 {
		b.Skip("this machine's apt has no lists of " + treeRecipe.suite)
	}
	files, err := filepath.Glob("/var/lib/apt/lists/*_dists_" + treeRecipe.suite + "_*")
	m.check(err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		m.check(err)
		m.write(file, string(data))
	}
	m.write("/etc/apt/sources.list", "deb [trusted=yes] "+mirrors[0]+" "+treeRecipe.suite+" main\n")
	m.must("apt-get", "check")
}

// BenchmarkPlanPostgreSQL times the plan of one package that brings dozens, as a ratio to one simulation of
// its installation.
func BenchmarkPlanPostgreSQL(b *testing.B) {
	m := boot(b)
	m.withDebiansLists(b)
	m.declare("apt \"postgresql-15\" {}\n")
	var plan, simulation time.Duration
	for b.Loop() {
		simulation += m.often(b, "apt-get -s install postgresql-15")
		plan += m.often(b, "golem plan "+site)
	}
	b.ReportMetric(float64(plan)/float64(simulation), "plan/apt-get-s")
}

// BenchmarkUnits times fifty units that are as declared, as a ratio to one systemctl
// show of them all.
func BenchmarkUnits(b *testing.B) {
	m := boot(b)
	names := m.fiftyUnits()
	m.declare(unitsScroll(names))
	m.apply()
	var again, query time.Duration
	for b.Loop() {
		query += m.often(b, "systemctl show "+strings.Join(names, " "))
		again += m.often(b, "golem apply --auto-approve "+site)
	}
	b.ReportMetric(float64(again)/float64(query), "again/systemctl-show")
}

// BenchmarkWatching times the installation of nginx as a ratio to the same without a listener. It also measures the memory of an
// installation whose script changes a file of 200 MB, as a ratio to one of 20 MB.
func BenchmarkWatching(b *testing.B) {
	install := func(before ...string) time.Duration {
		m := serverHost(b)
		defer m.cut()
		m.declare(aptBlock("nginx", false))
		start := time.Now()
		m.must(append(before, "golem", "apply", "--auto-approve", site)...)
		return time.Since(start)
	}
	var watched, unwatched time.Duration
	for b.Loop() {
		unwatched += install("setpriv", "--bounding-set=-sys_ptrace")
		watched += install("setpriv")
	}
	b.ReportMetric(float64(watched)/float64(unwatched), "watched/unwatched")

	m := boot(b)
	m.repo(tiny{Name: "app", Postinst: "echo more >>/srv/large\n"})
	m.declare(aptBlock("app", false))
	memory := func(size string) float64 {
		m.sh("head -c " + size + " /dev/urandom >/srv/large")
		run := m.start("sh", "-ec", "golem apply --auto-approve "+site+"; golem destroy --auto-approve "+site)
		m.check(run.Wait())
		return float64(run.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	b.ReportMetric(memory("200MB")/memory("20MB"), "200MB/20MB")
}

func TestAChangeLeavesAMemoryUnlessEachApplyMustUpdateTheLists(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.repo(tiny{Name: "tool"})
	calls := m.counted("dpkg-query", "apt-get")
	declare := func(apt string) {
		m.declare(apt + "\nfile \"f\" {\n  for_each = toset([for i in range(100) : \"f${i}\"])\n  path = \"/srv/${each.key}\"\n  content = \"\"\n}\n")
		time.Sleep(50 * time.Millisecond) // a scroll that changed just now is not remembered
		m.apply()
		calls()
	}
	declare(`apt "tool" {}`)
	if m.plan(); strings.Join(calls(), "") != "" {
		t.Error("a plan after the first apply asks dpkg")
	}
	declare(`apt "tool" { version = "latest" }` + "\nfile \"/srv/new\" { content = \"\" }")
	if m.apply(); !strings.Contains(strings.Join(calls(), "\n"), " update") {
		t.Error("the next apply does not update apt's lists")
	}
}
