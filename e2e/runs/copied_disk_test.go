package runs

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

const copyDisk = `rm -rf /mnt/disk; mkdir /mnt/disk; cp -a --parents /etc /var/lib/golem /mnt/disk
golem --root /mnt/disk state rebind --force`

func TestTheJournalOfAMountedDiskChangesNothingOnTheMachine(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)

	m.Declare(`command "mark" {
  run  = ["touch", "/opt/mark"]
  undo = ["rm", "/opt/mark"]
}`)
	m.Apply()
	m.Sh(copyDisk)
	refusal := m.Golem(1, "--root", "/mnt/disk", "destroy", "--auto-approve", "--name", "web")
	harness.SaysAll(t, refusal.Stderr, "mark: that needs a host that runs", "golem state forget")
	m.Holds("/opt/mark", "")

	killAtCommand(m, "")
	m.Sh(copyDisk)
	recovery := m.Run("golem", "--root", "/mnt/disk", "recover")
	harness.Says(t, recovery.Stdout+recovery.Stderr, "undo command:long: that needs a host that runs")
	m.Holds("/opt/long", "")
}

// eachSampleOnOneHost runs a subtest for the sample of each kind. The subtests share a host with podman.
func eachSampleOnOneHost(t *testing.T, test func(*testing.T, *machine.Machine, samples.Sample)) {
	m := machine.BootPodman(t)
	all := samples.All(t, samples.NeedsHost, samples.NeedsPodman)
	samples.SetUp(m, all...)
	for _, s := range all {
		t.Run(s.Name, func(t *testing.T) {
			own := *m
			own.T = t
			test(t, &own, s)
		})
	}
}

func TestADestroyOnAMountedDiskSparesTheMachineForEveryKind(t *testing.T) {
	t.Parallel()
	eachSampleOnOneHost(t, func(t *testing.T, m *machine.Machine, s samples.Sample) {
		m.Sh("rm -rf /var/lib/golem")
		m.Declare(noWaiting + samples.Scroll(1, s))
		m.Apply()
		m.Sh(copyDisk)

		plan := m.Run("golem", "--root", "/mnt/disk", "plan", machine.Site)
		destroy := m.Run("golem", "--root", "/mnt/disk", "destroy", "--auto-approve", "--name", "web")
		if strings.Contains(plan.Stderr, "eeds a live") && destroy.Code != 1 {
			t.Errorf("a plan refuses the tree, but a destroy exits %d:\n%s%s", destroy.Code, destroy.Stdout, destroy.Stderr)
		}
		harness.Says(t, m.Plan("--no-cache"), "No changes.")
		m.Destroy()
	})
}

// killAtCommand applies glyphs in one leaf with a last command, and kills golem while that command runs.
func killAtCommand(m *machine.Machine, glyphs string) {
	m.T.Helper()
	m.Declare(noWaiting + glyphs + `command "long" {
  run  = ["sh", "-c", "touch /opt/long /run/began; while [ -e /run/began ]; do sleep 0.05; done"]
  undo = ["rm", "-f", "/opt/long", "/mnt/disk/long"]
}`)
	golem := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Sh("until [ -e /run/began ]; do sleep 0.05; done")
	m.Signal(golem, unix.SIGKILL)
	m.Must("rm", "/run/began")
}

func TestARecoveryOnAMountedDiskUndoesNoKindThatNeedsARunningHost(t *testing.T) {
	t.Parallel()
	eachSampleOnOneHost(t, func(t *testing.T, m *machine.Machine, s samples.Sample) {
		m.Sh("rm -rf /var/lib/golem /mnt/disk; mkdir /mnt/disk; cp -a /etc /mnt/disk")
		m.Declare(s.Glyph(1))
		needsHost := strings.Contains(m.Run("golem", "--root", "/mnt/disk", "plan", machine.Site).Stderr, "eeds a live")
		killAtCommand(m, s.Glyph(1))
		m.Sh(copyDisk)
		m.Golem(0, "recover") // like a rescue system, the machine now lacks the sample

		recovery := m.Run("golem", "--root", "/mnt/disk", "recover")
		isRefused := strings.Count(recovery.Stderr, "that needs a host that runs") > 1 // one refusal is the last command's
		if isRefused != needsHost {
			t.Errorf("the undo is refused: %t, want %t\n%s%s", isRefused, needsHost, recovery.Stdout, recovery.Stderr)
		}
	})
}
