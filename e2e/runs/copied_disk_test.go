package runs

import (
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheJournalOfAMountedDiskChangesNothingOnTheMachine(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const copyDisk = `rm -rf /mnt/disk; mkdir /mnt/disk; cp -a --parents /etc /var/lib/golem /mnt/disk
golem --root /mnt/disk state rebind --force`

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
  undo = ["rm", "/opt/long"]
}`)
	golem := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Sh("until [ -e /run/began ]; do sleep 0.05; done")
	m.Signal(golem, unix.SIGKILL)
	m.Sh("rm /run/began; " + copyDisk)
	recovery := m.Run("golem", "--root", "/mnt/disk", "recover")
	harness.Says(t, recovery.Stdout+recovery.Stderr, "would change this machine, and not the file tree /mnt/disk")
	m.Holds("/opt/long", "")
}
