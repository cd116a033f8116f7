package packages

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// counted puts a counter before programs in the machine's PATH; what it returns gives
// each call since, without its path.
func counted(m *machine.Machine, programs ...string) (calls func() []string) {
	m.T.Helper()
	for _, name := range programs {
		real := strings.TrimSpace(m.Must("sh", "-c", "command -v "+name))
		m.Write("/usr/local/bin/"+name, "#!/bin/sh\necho \""+name+" $*\" >>/dev/shm/calls\nexec "+real+" \"$@\"\n")
		m.Must("chmod", "755", "/usr/local/bin/"+name)
	}
	return func() []string {
		m.T.Helper()
		text := m.Sh("touch /dev/shm/calls; cat /dev/shm/calls; rm -f /dev/shm/calls")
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
	m := machine.Boot(t)
	m.Must(append([]string{"apt-mark", "manual"}, tenPackages...)...)
	calls := counted(m, "dpkg-query", "dpkg", "apt-get", "apt-cache", "apt-mark", "systemctl")
	m.Declare(tenPackagesScroll())
	for _, when := range []string{"the first apply", "a second apply"} {
		m.Apply()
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
func fiftyUnits(m *machine.Machine) []string {
	m.T.Helper()
	var names []string
	for i := range 50 {
		name := fmt.Sprintf("unit%02d.service", i)
		m.Write("/etc/systemd/system/"+name, "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
		names = append(names, name)
	}
	m.Must("systemctl", "daemon-reload")
	m.Must(append([]string{"systemctl", "enable", "--now", "--quiet"}, names...)...)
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
	m := machine.Boot(t)
	names := fiftyUnits(m)
	calls := counted(m, "dpkg-query", "apt-get", "systemctl", "journalctl")
	m.Declare(unitsScroll(names))
	m.Apply()
	calls()
	m.Apply()
	if all := calls(); len(all) != 1 || !strings.HasPrefix(all[0], "systemctl show ") {
		t.Errorf("a second apply of fifty units ran %d commands, the last about %q", len(all), all[len(all)-1][strings.Index(all[len(all)-1], " -- "):])
	}
}

func TestOneChangedFileCostsTwoQueriesOfUnitsBeforeTheReload(t *testing.T) {
	t.Parallel()
	m := bootServer(t, "golem")
	serverScroll(m, machine.NoWatch, 0)
	m.Apply()
	serverScroll(m, machine.NoWatch, 1)
	calls := counted(m, "systemctl", "useradd")
	m.Must("golem", "apply", "--auto-approve", machine.Site)
	var verbs []string
	for _, call := range calls() {
		verbs = append(verbs, strings.Fields(strings.Replace(call, "--no-ask-password", "", 1))[1])
	}
	if got, want := strings.Join(verbs, " "), "show list-units show reload show list-units"; got != want {
		t.Errorf("golem ran systemctl for %q, want %q", got, want)
	}
}

// often times a command inside the machine, many times over, so that entering the
// machine does not count.
func often(m *machine.Machine, b *testing.B, command string) time.Duration {
	const times = 20
	start := time.Now()
	m.Sh(fmt.Sprintf("i=0; while [ $i -lt %d ]; do %s >/dev/null || exit 1; i=$((i+1)); done", times, command))
	return time.Since(start) / times
}

// BenchmarkPackages times ten packages ensured that are there already, as a ratio to the
// query of their state that it rests on.
func BenchmarkPackages(b *testing.B) {
	m := machine.Boot(b)
	m.Must(append([]string{"apt-mark", "manual"}, tenPackages...)...)
	m.Declare(tenPackagesScroll())
	m.Apply()
	var again, query time.Duration
	for b.Loop() {
		query += often(m, b, "dpkg-query -W "+strings.Join(tenPackages, " "))
		again += often(m, b, "golem apply --auto-approve "+machine.Site)
	}
	b.ReportMetric(float64(again)/float64(query), "again/dpkg-query")
}

// BenchmarkPlanPostgreSQL times the plan of one package that brings dozens, as a ratio to one simulation of
// its installation.
func BenchmarkPlanPostgreSQL(b *testing.B) {
	m := machine.Boot(b)
	withDebiansLists(m, b)
	m.Declare("apt \"postgresql-15\" {}\n")
	var plan, simulation time.Duration
	for b.Loop() {
		simulation += often(m, b, "apt-get -s install postgresql-15")
		plan += often(m, b, "golem plan "+machine.Site)
	}
	b.ReportMetric(float64(plan)/float64(simulation), "plan/apt-get-s")
}

// BenchmarkUnits times fifty units that are as declared, as a ratio to one systemctl
// show of them all.
func BenchmarkUnits(b *testing.B) {
	m := machine.Boot(b)
	names := fiftyUnits(m)
	m.Declare(unitsScroll(names))
	m.Apply()
	var again, query time.Duration
	for b.Loop() {
		query += often(m, b, "systemctl show "+strings.Join(names, " "))
		again += often(m, b, "golem apply --auto-approve "+machine.Site)
	}
	b.ReportMetric(float64(again)/float64(query), "again/systemctl-show")
}

// BenchmarkWatching times the installation of nginx as a ratio to the same without a listener. It also measures the memory of an
// installation whose script changes a file of 200 MB, as a ratio to one of 20 MB.
func BenchmarkWatching(b *testing.B) {
	install := func(before ...string) time.Duration {
		m := machine.ServerHost(b)
		defer m.Cut()
		m.Declare(aptBlock("nginx", false))
		start := time.Now()
		m.Must(append(before, "golem", "apply", "--auto-approve", machine.Site)...)
		return time.Since(start)
	}
	var watched, unwatched time.Duration
	for b.Loop() {
		unwatched += install("setpriv", "--bounding-set=-sys_ptrace")
		watched += install("setpriv")
	}
	b.ReportMetric(float64(watched)/float64(unwatched), "watched/unwatched")

	m := machine.Boot(b)
	m.Repo(machine.Package{Name: "app", Postinst: "echo more >>/srv/large\n"})
	m.Declare(aptBlock("app", false))
	memory := func(size string) float64 {
		m.Sh("head -c " + size + " /dev/urandom >/srv/large")
		run := m.Start("sh", "-ec", "golem apply --auto-approve "+machine.Site+"; golem destroy --auto-approve "+machine.Site)
		m.Check(run.Wait())
		return float64(run.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	b.ReportMetric(memory("200MB")/memory("20MB"), "200MB/20MB")
}

func TestAChangeLeavesAMemoryUnlessEachApplyMustUpdateTheLists(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "tool"})
	calls := counted(m, "dpkg-query", "apt-get")
	declare := func(apt string) {
		m.Declare(apt + "\nfile \"f\" {\n  for_each = toset([for i in range(100) : \"f${i}\"])\n  path = \"/srv/${each.key}\"\n  content = \"\"\n}\n")
		time.Sleep(50 * time.Millisecond) // a scroll that changed just now is not remembered
		m.Apply()
		calls()
	}
	declare(`apt "tool" {}`)
	if m.Plan(); strings.Join(calls(), "") != "" {
		t.Error("a plan after the first apply asks dpkg")
	}
	declare(`apt "tool" { version = "latest" }` + "\nfile \"/srv/new\" { content = \"\" }")
	if m.Apply(); !strings.Contains(strings.Join(calls(), "\n"), " update") {
		t.Error("the next apply does not update apt's lists")
	}
}
