package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// A saboteur stands before programs in the machine's PATH. It counts golem's calls of
// them, and at one of them kills golem or the program.
type saboteur struct{ m *machine }

// The ways in which the n-th call goes wrong.
const (
	killedAtStart = "start" // golem dies as the program starts; the program goes on without it
	killedAtEnd   = "end"   // the program has ended, and golem dies before it knows
	killedUnder   = "under" // the program dies under golem, before it does anything
	killedMidway  = "mid"   // the program dies under golem while it works; what it started goes on
)

func newSaboteur(m *machine, programs ...string) saboteur {
	m.t.Helper()
	for _, name := range programs {
		real := strings.TrimSpace(m.must("sh", "-c", "command -v "+name))
		// What only reads is left out of the count, but for a soak: a golem that dies then
		// dies between two changes all the same.
		reads := "*' show '*|*' is-enabled '*|*' -s '*|*' --print-'*|*' --assert-'*|*' --compare-'*|*' ps '*|*' ls '*|*' version '*|*' inspect '*|*' logs '*|*' --help '*"
		if steady.Soaking {
			reads = "nothing"
		}
		m.write("/usr/local/bin/"+name, `#!/bin/sh
case " $* " in `+reads+`) exec `+real+` "$@" ;; esac
n=$(($(cat /dev/shm/calls 2>/dev/null || echo 0) + 1))
echo $n >/dev/shm/calls
if [ "$n" = "$(cat /dev/shm/kill-at 2>/dev/null)" ]; then
	echo "$0 $*" >/dev/shm/killed
	case $(cat /dev/shm/kill-how) in
	start) kill -9 $PPID; sleep 0.2 ;;
	end) `+real+` "$@"; kill -9 $PPID; exit 0 ;;
	under) kill -9 $$ ;;
	mid) `+real+` "$@" & sleep 0.25; kill -9 $! 2>/dev/null; wait $!; exit $? ;;
	esac
fi
exec `+real+` "$@"
`)
		m.must("chmod", "755", "/usr/local/bin/"+name)
		m.t.Cleanup(func() { m.run("rm", "/usr/local/bin/"+name) })
	}
	return saboteur{m}
}

// timeless is a fingerprint without the times of files, which are new with every apply.
func timeless(lines []string) []string {
	out := make([]string, len(lines))
	for i, line := range lines {
		before, after, found := strings.Cut(line, " mtime ")
		if _, rest, ok := strings.Cut(after, " "); found && ok {
			line = before + " " + rest
		}
		out[i] = line
	}
	return out
}

// at arms the saboteur for one run of golem. It says which call it struck at, "" if the
// run had fewer.
func (s saboteur) at(n int, how string, run func()) string {
	s.m.t.Helper()
	s.m.sh(fmt.Sprintf("rm -f /dev/shm/killed; echo 0 >/dev/shm/calls; echo %d >/dev/shm/kill-at; echo %s >/dev/shm/kill-how", n, how))
	run()
	struck := s.m.sh("cat /dev/shm/killed 2>/dev/null || true; rm -f /dev/shm/kill-at")
	return strings.TrimSpace(struck)
}

// walk kills golem and its programs at a call of an apply or of a destroy that is drawn, in a soak at
// every one in every way. After each, recovery leaves the host as it was
// before or as it is after (the scroll must be one leaf), the next apply settles, and destroy
// gives the host back.
func (s saboteur) walk(act, scroll string) {
	m := s.m
	m.t.Helper()
	m.declare(scroll)
	found := m.print()
	ways := []string{killedAtStart, killedAtEnd, killedUnder, killedMidway}
	if !steady.Soaking {
		const early = 5 // a call that nearly every run has: to count them first costs as much as all else
		i := drawn(m.t, early*len(ways), 1)[0]
		n, how := i/len(ways), ways[i%len(ways)]
		if calls := s.strike(act, how, 1+n, found, nil); calls > 0 && s.strike(act, how, 1+n%calls, found, nil) > 0 { // there were fewer
			m.t.Errorf("%s calls less than before", act)
		}
		return
	}
	m.apply()
	applied := timeless(m.print())
	m.destroy()
	m.same("before the walk, after destroy", found)
	for _, how := range ways {
		for n := 1; !m.t.Failed() && s.strike(act, how, n, found, applied) == 0; n++ {
		}
	}
}

// counted is how many calls a run makes.
func (s saboteur) counted(run func()) int {
	s.m.t.Helper()
	s.m.sh("echo 0 >/dev/shm/calls")
	run()
	return s.called()
}

// called is how many calls were made.
func (s saboteur) called() int {
	s.m.t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(s.m.read("/dev/shm/calls")))
	s.m.check(err)
	return n
}

// walks are the commands in which a walk can kill.
var walks = []string{"apply", "destroy"}

// acts runs a test of an apply or of a destroy, as chance has it, and in a soak of both, each on a machine of
// its own.
func acts(t *testing.T, test func(t *testing.T, act string)) {
	for _, i := range drawn(t, len(walks), 1) {
		act := walks[i]
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			test(t, act)
		})
	}
}

// strike is one step of the walk. If there was no n-th call, it says how many there were. The host that an apply without a kill
// leaves may be left out: then the next apply's has to do.
func (s saboteur) strike(act, how string, n int, found, applied []string) (calls int) {
	m := s.m
	m.t.Helper()
	if act == "destroy" {
		m.apply()
		applied = timeless(m.print())
	}
	struck := s.at(n, how, func() { m.run("golem", act, "--auto-approve", site) })
	if struck == "" {
		if calls = s.called(); calls == 0 {
			m.t.Fatalf("%s called nothing", act)
		}
		m.destroyed()
		m.same(act+" without a kill, after destroy", found)
		return calls
	}
	at := fmt.Sprintf("%s, %s at call %d (%s)", act, how, n, strings.Fields(struck))
	m.t.Log(at)
	if a := m.run("golem", "recover"); a.code != 0 {
		m.t.Fatalf("%s: recover: exit %d\n%s%s", at, a.code, a.stdout, a.stderr)
	}
	now := m.print()
	m.apply()
	settled := timeless(m.print())
	if applied == nil {
		m.settled()
		applied = settled
	}
	// A destroy may have settled its leaf and died in the last wave: then it is between.
	if act == "apply" && !slices.Equal(now, found) && !slices.Equal(timeless(now), applied) {
		m.t.Errorf("%s: the host is neither as before nor as after. To before:\n%sTo after:\n%s", at, difference(found, now), difference(applied, timeless(now)))
	}
	if diff := difference(applied, settled); diff != "" {
		m.t.Errorf("%s, and after the next apply:\n%s", at, diff)
	}
	m.destroy()
	m.same(at+", and after destroy", found)
	return 0
}

// destroyed takes back what is applied, if anything is.
func (m *machine) destroyed() {
	m.t.Helper()
	if strings.Contains(m.golem(0, "state", "list", "--json").stdout, `"key"`) {
		m.destroy()
	}
}

func TestProcessSurvivesEveryKill(t *testing.T) {
	t.Parallel()
	acts(t, func(t *testing.T, act string) {
		newSaboteur(boot(t), "systemctl").walk(act, processes("one", "daily"))
	})
}

// testEveryKindSurvivesEveryKill kills golem, apt, systemctl, useradd and userdel at calls
// that change the host, of a scroll of all kinds.
func testEveryKindSurvivesEveryKill(t *testing.T, m *machine) {
	s := newSaboteur(m, "systemctl", "apt-get", "useradd", "userdel")
	for _, i := range drawn(t, len(walks), 1) {
		s.walk(walks[i], everyKindInOneLeaf)
	}
}

// testDpkgKilledUnderAptIsSettled kills dpkg where apt calls it: before it works, while it
// does, and apt with it.
func testDpkgKilledUnderAptIsSettled(t *testing.T, m *machine) {
	m.write("/etc/apt/apt.conf.d/99saboteur", "Dir::Bin::dpkg \"/usr/local/bin/dpkg\";\n")
	t.Cleanup(func() { m.run("rm", "/etc/apt/apt.conf.d/99saboteur") })
	s := newSaboteur(m, "dpkg")
	for _, i := range drawn(t, len(walks), 1) {
		s.walk(walks[i], "apt \"law-a\" {}\napt \"law-d\" {}\n")
	}
}

// A removal that ends in the package's postrm leaves it half installed, and dpkg does not flag it for apt to reinstall.
func TestAPackageThatIsHalfRemovedComesBack(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.repo(tiny{Name: "half", Files: map[string]string{"/usr/share/half": "whole"}, Postrm: "[ \"$1\" != remove ] || [ ! -e /dev/shm/fail ]\n"})
	found := m.print()
	m.declare("policy {\n  retry { max_attempts = 1 }\n}\napt \"half\" {}\n")
	m.apply()
	m.write("/dev/shm/fail", "")
	if a := m.run("golem", "destroy", "--auto-approve", site); a.code == 0 {
		t.Fatalf("the removal did not fail:\n%s", a.stdout)
	}
	says(t, m.installed("half"), "install ok installed 1.0")
	says(t, m.read("/usr/share/half"), "whole")
	m.must("rm", "/dev/shm/fail")
	m.destroy()
	m.same("after destroy", found)
}

// When dpkg fails with a purge still to do, apt writes a dummy package into dpkg's list of available ones.
func TestAPurgeThatFailsLeavesNoDummyPackage(t *testing.T) {
	t.Parallel()
	m := lawHost(t)
	m.write("/etc/apt/apt.conf.d/99fails", "Dir::Bin::dpkg \"/usr/local/bin/dpkg\";\n")
	m.write("/usr/local/bin/dpkg", `#!/bin/sh
case "$*" in
*--merge-avail*) touch /dev/shm/merged ;;
*'--no-triggers --configure --pending') rm /dev/shm/fail 2>/dev/null && kill -9 $$ ;;
esac
exec /usr/bin/dpkg "$@"
`)
	m.must("chmod", "755", "/usr/local/bin/dpkg")
	m.declare("apt \"law-a\" {}\napt \"law-d\" {}\n")
	found := m.print()
	m.apply()
	m.write("/dev/shm/fail", "")
	a := m.run("golem", "destroy", "--auto-approve", site)
	if !m.exists("/dev/shm/merged") {
		t.Fatalf("apt wrote no dummy package:\n%s%s", a.stdout, a.stderr)
	}
	m.apply()
	m.destroy()
	m.same("after a destroy that failed, and one that did not", found)
}

// everyKindInOneLeaf is a scroll over what lawHost has.
const everyKindInOneLeaf = `
group "law-g" {}
user "law-m" {
  groups = ["law-g", "adm"]
}
file "/home/law-m/.config/law" {
  content = "golem's\n"
  owner   = "law-m"
  group   = "law-g"
}
apt "law-a" {}
apt "law-u" {}
file "/etc/law-d.conf" {
  content = "golem's\n"
}
apt "law-d" {}
directory "/etc/law" {}
link "/etc/law/link" {
  target = "../law.conf"
}
line "l" {
  path = "/etc/hosts"
  line = "10.9.9.9 law"
}
file "/etc/law.conf" {
  content = "golem's\n"
}
service "law-idle" {
  state   = "running"
  enabled = true
}
service "law-busy" {
  restart_on = ["file:/etc/law.conf"]
}
process "law-own" {
  command = ["/bin/sleep", "infinity"]
  user    = "law-m"
}
command "law" {
  run     = ["touch", "/etc/law.ran"]
  undo    = ["rm", "-f", "/etc/law.ran"]
  creates = "/etc/law.ran"
}
access "/etc/law.conf" {
  user  = "law-m"
  perms = "rx"
}
`
