package runs

import (
	"strings"
	"testing"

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
	whole := callsOfRun(m, "apply")
	m.Destroy()
	m.Must("systemctl", "start", "runs")
	codes := map[int]int{}
	const moments = 10
	interrupt := func(after int) {
		t.Helper()
		cmd := m.Start("golem", "apply", "--auto-approve", machine.Site)
		steady.AwaitCalls(t, cmd.Process, after)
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
		interrupt(whole * (n + 1) / moments)
	}
	for after := whole / 2; codes[130] == 0 && after > 0; after /= 2 { // the interrupt came after the last change
		interrupt(after)
	}
	if codes[130] == 0 {
		t.Errorf("no interrupt came in time: %v", codes)
	}
	m.Same("after interrupts", found)
}
