package runs

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// An interrupt is told as one, whatever golem was asking the host just then: never as a
// mistake of the scroll, and never as a failure of what was asked.
func testInterruptIsToldAsOneAtAnyMoment(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "lib"}, machine.Package{Name: "uses", Depends: "lib"})
	m.Unit("runs.service", machine.Sleeper)
	m.Unit("rests.service", machine.Sleeper)
	m.Must("systemctl", "start", "runs")
	found := m.Print()
	m.Declare(`apt "uses" {}
service "runs" {
  state   = "stopped"
  enabled = true
}
service "rests" { state = "running" }
process "own" { command = ["sleep", "infinity"] }
`)
	began := time.Now()
	m.Apply()
	whole := time.Since(began)
	m.Destroy()
	m.Must("systemctl", "start", "runs")
	codes := map[int]int{}
	const moments = 10
	interrupt := func(after time.Duration) {
		t.Helper()
		cmd := m.Start("golem", "apply", "--auto-approve", machine.Site)
		time.Sleep(after)
		m.Signal(cmd, unix.SIGINT)
		_ = cmd.Wait()
		code, said := cmd.ProcessState.ExitCode(), cmd.Stdout.(*machine.SyncBuffer).String()+cmd.Stderr.(*machine.SyncBuffer).String()
		codes[code]++
		if code == -1 && said == "" { // before golem's first instruction, it ends like any program
			return
		}
		if code != 0 && code != 130 {
			t.Errorf("interrupted: exit %d\n%s", code, said)
		}
		if strings.Contains(said, "context canceled") || strings.Contains(said, "Error:") || code == 130 && !strings.Contains(said, "interrupted") {
			t.Errorf("an interrupt is told as\n%s", said)
		}
		if code == 0 {
			m.Destroy()
			m.Must("systemctl", "start", "runs")
		}
	}
	for _, n := range steady.Some(t, moments, 1) {
		interrupt(whole * time.Duration(n+1) / moments)
	}
	for after := whole / 2; codes[130] == 0 && after > time.Millisecond; after /= 2 { // golem was faster than before
		interrupt(after)
	}
	if codes[130] == 0 {
		t.Errorf("no interrupt came in time: %v", codes)
	}
	m.Same("after interrupts", found)
}
