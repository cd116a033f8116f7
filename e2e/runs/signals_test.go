package runs

import (
	"fmt"
	"math"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// signalScroll is a scroll of every kind, in leaves that take about as long as each other.
const signalScroll = `
scroll "packages" {
  apt "law-a" {}
  apt "law-d" {}
  file "/etc/sig/of-packages" { content = "x\n" }
}
scroll "files" {
  directory "/etc/sig/dir" {}
  file "/etc/law.conf" { content = "golem's\n" }
  link "/etc/sig/link" { target = "dir" }
  line "l" {
    path = "/etc/hosts"
    line = "10.9.9.9 law"
  }
}
scroll "units" {
  service "law-once" {
    state     = "running"
    enabled   = true
    reload_on = ["file:/etc/law.conf"]
  }
  process "law-timed" {
    command  = ["/bin/true"]
    schedule = "daily"
  }
  apt "law-u" {}
  check "command" { run = ["true"] }
}
`

// The ways in which somebody ends golem.
var endings = map[string]func(m *machine.Machine, cmd *exec.Cmd){
	"SIGINT":  func(m *machine.Machine, cmd *exec.Cmd) { m.Signal(cmd, unix.SIGINT) },
	"SIGTERM": func(m *machine.Machine, cmd *exec.Cmd) { m.Signal(cmd, unix.SIGTERM) },
	"SIGHUP":  func(m *machine.Machine, cmd *exec.Cmd) { m.Signal(cmd, unix.SIGHUP) },
	"two SIGHUPs": func(m *machine.Machine, cmd *exec.Cmd) { // as when a session ends with its terminal
		m.Signal(cmd, unix.SIGHUP)
		time.Sleep(20 * time.Millisecond)
		m.Signal(cmd, unix.SIGHUP)
	},
	"two SIGINTs": func(m *machine.Machine, cmd *exec.Cmd) {
		m.Signal(cmd, unix.SIGINT)
		time.Sleep(20 * time.Millisecond)
		m.Signal(cmd, unix.SIGINT)
	},
}

// testSignalsAtRandomInstants ends applies and destroys at random: after one signal what
// was in flight is taken back and committed, and the host is what the journal says; after
// a second the next run settles it. In the end destroy gives the host back.
func testSignalsAtRandomInstants(t *testing.T, m *machine.Machine) {
	times := steady.Tries(2, 12)
	pairs := [][]string{{"SIGINT", "two SIGINTs"}, {"SIGTERM", "SIGHUP"}, {"two SIGHUPs", "terminal"}, {"SIGINT", "SIGTERM"}}
	for _, n := range steady.Some(t, len(pairs), 1) {
		ways := pairs[n]
		r := steady.Rand(t, uint64(n))
		m.Unit("law-once.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=/bin/true\n[Install]\nWantedBy=multi-user.target\n")
		m.Declare(signalScroll)
		found := m.Print()
		whole := map[string]int{"apply": callsOfRun(m, "apply")}
		whole["destroy"] = whole["apply"]
		if steady.Search.Runs() {
			whole["destroy"] = callsOfRun(m, "destroy")
			m.Same("before any signal", found)
		}
		codes := map[string]int{}
		for i := range times {
			act := []string{"destroy", "apply"}[i%2]
			if steady.Search.Runs() {
				act = []string{"apply", "apply", "destroy"}[r.IntN(3)]
			}
			way := ways[i%len(ways)]
			code := endedBy(m, act, way, int(r.Float64()*0.8*float64(whole[act])))
			codes[way+" "+code]++
			afterSignal(m, fmt.Sprintf("%s, %s after %d", act, way, i), way, code)
			if i%10 == 9 || i == times-1 {
				m.Apply()
				harness.Says(t, m.Plan(), "No changes.")
				m.Destroyed()
				m.Same(fmt.Sprintf("after %d signals", i+1), found)
			}
			if t.Failed() {
				return
			}
		}
		t.Log(codes)
	}
}

// callsOfRun lets golem apply or destroy, and returns how many read and write calls that took.
func callsOfRun(m *machine.Machine, act string) int {
	m.T.Helper()
	cmd := m.Start("golem", act, "--auto-approve", machine.Site)
	calls := steady.AwaitCalls(m.T, cmd.Process, math.MaxInt)
	if err := cmd.Wait(); err != nil {
		m.T.Fatalf("golem %s: %v\n%s%s", act, err, cmd.Stdout, cmd.Stderr)
	}
	return calls
}

// endedBy runs golem and ends it after a number of read and write calls. It returns how golem ended.
func endedBy(m *machine.Machine, act, way string, after int) string {
	m.T.Helper()
	if act == "destroy" && !strings.Contains(m.Golem(0, "state", "list", "--json").Stdout, `"key"`) {
		act = "apply"
	}
	if way == "terminal" {
		m.Sh("rm -f /run/ended")
		cmd := m.Start("script", "-qefc", "golem "+act+" --auto-approve "+machine.Site+" || true", "/dev/null")
		steady.AwaitCalls(m.T, cmd.Process, after)
		m.Signal(cmd, unix.SIGKILL)
		_ = cmd.Wait()
		m.Sh("for i in $(seq 300); do pgrep -x golem >/dev/null || exit 0; sleep 0.1; done; exit 1")
		return "unknown"
	}
	cmd := m.Start("golem", act, "--auto-approve", machine.Site)
	steady.AwaitCalls(m.T, cmd.Process, after)
	endings[way](m, cmd)
	_ = cmd.Wait()
	code := cmd.ProcessState.ExitCode()
	said := cmd.Stdout.(*machine.SyncBuffer).String() + cmd.Stderr.(*machine.SyncBuffer).String()
	if code == 130 && !strings.Contains(said, "interrupted") || strings.Contains(said, "Error:") || strings.Contains(said, "context canceled") {
		m.T.Errorf("%s, %s: exit %d, told as\n%s", act, way, code, said)
	}
	return strconv.Itoa(code)
}

// afterSignal looks at what a signal left.
func afterSignal(m *machine.Machine, at, way, code string) {
	m.T.Helper()
	twice := way == "two SIGINTs"
	// A signal that comes before golem's first instruction ends it: then nothing was begun,
	// which what follows looks at.
	early := code == "-1"
	if code != "0" && code != "130" && code != "unknown" && !twice && !early {
		m.T.Errorf("%s: exit %s", at, code)
	}
	m.Golem(0, "state", "check")
	if twice { // the next run settles it
		m.Golem(0, "recover")
	}
	p := m.PlanJSON()
	if p["recovers"] != nil {
		m.T.Errorf("%s: exit %s, and the next run has to recover %v", at, code, p["recovers"])
	}
	for _, c := range p["changes"].([]any) {
		if c := c.(map[string]any); c["drift"] != false {
			m.T.Errorf("%s: exit %s, and the host is not what the journal says: %v %v", at, code, c["key"], c["reason"])
		}
	}
}
