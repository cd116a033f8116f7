package rpm

import (
	"testing"

	"golem/e2e/internal/machine"
)

func TestAScrollCanAskForTheFamily(t *testing.T) {
	t.Parallel()
	m := machine.RPMHost(t)
	before := m.Print()
	m.Declare(`file "/etc/family" { content = "${join(" ", host.os.like)}, ${host.selinux}" }`)
	m.Apply()
	m.Holds("/etc/family", "rhel centos fedora, disabled")
	m.Destroy()
	m.Same("after destroy", before)
}
