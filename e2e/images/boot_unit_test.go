package images

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// unfinished has a service that the boot cannot wait for, and a command that needs that service and the name localhost.
const unfinished = machine.NoWatch + `
file "/etc/systemd/system/late.service" {
  content = "[Unit]\nAfter=multi-user.target\n[Service]\nExecStart=/bin/sleep infinity\n"
}
service "late" { state = "running" }
command "ready" {
  run     = ["sh", "-c", "getent hosts 127.0.0.1 >/etc/ready"]
  creates = "/etc/ready"
}
`

func TestTheBootUnitFinishesTheGuidesImagesAndStatusWaitsForIt(t *testing.T) {
	t.Parallel()
	unit := harness.Snippet(t, harness.ReadPage(t, "../../docs/running.md"), "boot")
	declare := func(m *machine.Machine) {
		m.Declare(unfinished)
		m.Sh(strings.ReplaceAll(unit, "/etc/golem/host", machine.Site))
		m.Write("/etc/systemd/system/golem-boot.service.d/later.conf", "[Unit]\nConditionPathExists=/root/second-boot\n")
	}
	for name, build := range map[string]way{"chroot": inChroot, "Dockerfile": inDockerfile} {
		t.Run(name, func(t *testing.T) {
			m := build(t, "", declare)
			if name == "Dockerfile" {
				m.Write("/etc/hosts", "") // as docker exports it
				m.Check(harness.Quiet(exec.Command("sh", "-ec", "tree=$0\n"+guide(t, "hosts"), m.Root)))
			}
			m.LeaveChroot()
			said := m.Golem(3, "status").Stdout
			t.Log(said)
			harness.SaysAll(t, said, "command:ready, service:late.service", "golem apply "+machine.Site)
			harness.NewValidator().Fits(t, "status.schema.json", m.Golem(3, "status", "--json").Stdout)

			m.Write("/root/second-boot", "")
			m.Reboot()
			m.AwaitLog("golem-boot", "Applied as revision", 1)
			m.Until("the unit has ended", func() bool { return m.Active("golem-boot.service") == "inactive" })
			m.Golem(0, "status")
			harness.Says(t, m.Read("/etc/ready"), "localhost")
			harness.Says(t, m.Golem(0, "rollback", "--auto-approve").Stdout, "is only a part of this same scroll")
			m.Cut()
		})
	}
}

func TestStatusJudgesAnImagesWaitingWorkByTheHost(t *testing.T) {
	t.Parallel()
	const scroll = machine.NoWatch + `
process "worker" { command = ["sleep", "infinity"] }
command "ready" {
  run     = ["touch", "/etc/ready"]
  creates = "/etc/ready"
}
check "command" { run = ["test", "-e", "/etc/%s"] }
`
	image, builder := machine.Chroot(t, "")
	for _, layer := range []string{"first", "second"} {
		image.Declare(fmt.Sprintf(scroll, layer))
		image.Apply()
	}
	builder.Cut()
	image.LeaveChroot()
	harness.SaysAll(t, image.Golem(3, "status").Stdout, "has yet to set up command:ready", "/etc/second")
	image.Write("/etc/ready", "")
	image.Golem(3, "status")
	image.Write("/etc/second", "")
	image.Golem(0, "status")
}
