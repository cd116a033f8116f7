package enginetest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// Whoever asks systemd while it starts itself anew loses the connection.
func TestSystemctlIsRetriedDuringDaemonReexec(t *testing.T) {
	for _, verb := range []string{"show", "start", "stop", "enable", "reload", "daemon-reload"} {
		t.Run(verb, func(t *testing.T) {
			h := applytest.NewUnitHost(t)
			h.Ctl("start", "docker.service")
			was := h.Print()
			h.Drops = map[string]int{verb: 2}
			h.Declare(
				applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=own.target\n"),
				applytest.Service("own", "state", "running", "enabled", true), applytest.Service("docker", "reload_on", []any{"file:/etc/**"}),
			)
			h.Is("own.service", "active")
			h.Declare()
			if h.Drops[verb] > 0 {
				t.Errorf("nobody asked for %s", verb)
			}
			h.Same("undeclared", was)
		})
	}
}

func TestAUnitWhoseStartTimedOutDoesNotStartLater(t *testing.T) {
	h := applytest.NewUnitHost(t)
	if err := h.Write(applytest.LibUnits+"late.service", "[Service]\nExecStart=/fake/waits\n"); err != nil {
		t.Fatal(err)
	}
	was := h.Print()
	for _, onExhaust := range []string{"rollback", "keep"} {
		leaf := applytest.LeafOf("units", applytest.Service("late", "state", "running"))
		leaf.Policy, leaf.Policy.OnExhaust = scrolls.BuiltinPolicy, onExhaust
		if r, err := h.Apply(applytest.ScrollOf(leaf), "run"); err != nil || !r.Partial() {
			t.Fatalf("%v %+v", err, r)
		}
		h.Sleep(time.Minute)
		h.Same("after a start that "+onExhaust+" ended", was)
	}
}

// The restart stops the unit, and then waits. What it was started from is back, so it runs from that.
func TestARestartThatTimesOutIsRolledBackAndLeavesTheUnitRunning(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "plain.service")
	was := h.Print()
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units",
		applytest.FileGlyph("/etc/systemd/system/plain.service.d/run.conf", "[Service]\nExecStart=/fake/waits\n"),
		applytest.Service("plain", "restart_on", []any{"file:/etc/systemd/**"}),
	)), "run")
	if err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%v %+v", err, r)
	}
	h.Is("plain.service", "active")
	h.Sleep(time.Minute)
	h.Same("rolled back", was)
}

// Golem runs in a service that has started once golem ends, and the unit comes after that, by way of another.
func TestAStartThatWouldWaitForGolemToExitIsRefused(t *testing.T) {
	h := applytest.NewUnitHost(t)
	err := errors.Join(
		h.Write(applytest.LibUnits+"boot.service", "[Service]\nType=oneshot\nExecStart=/fake/hangs\n"),
		h.Write(applytest.LibUnits+"goal.service", "[Unit]\nAfter=boot.service\n[Service]\nExecStart=/fake/waits\n"),
		h.Write(applytest.LibUnits+"late.service", "[Unit]\nAfter=goal.service\n[Service]\nExecStart=/fake/run\n"),
		h.Write("/proc/self/cgroup", "0::/system.slice/boot.service\n"),
	)
	if err != nil {
		t.Fatal(err)
	}
	h.Ctl("--no-block", "start", "boot.service")
	_, _ = h.Run("systemctl", "start", "goal.service") // it gives up, and the job stays
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("late", "state", "running"))), "run")
	if err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%v %+v", err, r)
	}
	if n := h.Called("start", "late.service"); n != 0 {
		t.Errorf("it is started %d times", n)
	}
	applytest.Says(t, strings.Join(strings.Fields(applytest.ReportText(t, r)), " "), "it waits for goal.service, which waits until boot.service has started", "write Type=exec in boot.service")
	h.Sleep(time.Minute) // what it waited for is there
	h.Declare(applytest.Service("late", "state", "running"))
	h.Is("late.service", "active")
}
