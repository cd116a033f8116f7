package runs

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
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

	m.Declare(`command "long" {
  run  = ["sh", "-c", "touch /opt/long /run/began; while [ -e /run/began ]; do sleep 0.05; done"]
  undo = ["rm", "-f", "/opt/long", "/mnt/disk/long"]
}`)
	golem := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Sh("until [ -e /run/began ]; do sleep 0.05; done")
	m.Signal(golem, unix.SIGKILL)
	m.Sh("rm /run/began; " + copyDisk)
	recovery := m.Run("golem", "--root", "/mnt/disk", "recover")
	harness.Says(t, recovery.Stdout+recovery.Stderr, "undo command:long: that needs a host that runs")
	m.Holds("/opt/long", "")
}

func TestADestroyOnAMountedDiskSparesTheMachineForEveryKind(t *testing.T) {
	steady.Long(t)
	t.Parallel()
	m := machine.BootPodman(t)
	all := samples.All(t, samples.NeedsHost, samples.NeedsPodman)
	samples.SetUp(m, all...)
	for _, s := range all {
		t.Run(s.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh("rm -rf /var/lib/golem")
			own.Declare(noWaiting + samples.Scroll(1, s))
			own.Apply()
			own.Sh(copyDisk)

			plan := own.Run("golem", "--root", "/mnt/disk", "plan", machine.Site)
			destroy := own.Run("golem", "--root", "/mnt/disk", "destroy", "--auto-approve", "--name", "web")
			if strings.Contains(plan.Stderr, "eeds a live") && destroy.Code != 1 {
				t.Errorf("a plan refuses the tree, but a destroy exits %d:\n%s%s", destroy.Code, destroy.Stdout, destroy.Stderr)
			}
			harness.Says(t, own.Plan("--no-cache"), "No changes.")
			own.Destroy()
		})
	}
}
