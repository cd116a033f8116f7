package rpm

import (
	"testing"

	"golem/e2e/internal/machine"
)

func TestDnfsPlanIsTrueForSuccessorsKernelsAndFoundFilesOnEachHost(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testSuccessorsAndKernels)
}

func testSuccessorsAndKernels(t *testing.T, m *machine.Machine) {
	for name, tags := range map[string]string{"mta1": "Provides: MTA", "mta2": "Provides: MTA", "mta3": "Provides: MTA\nConflicts: mta2", "needmta": "Requires: MTA"} {
		m.BuildRPM(name, "1.0", specHeader+tags+"\n%description\n%files\n")
	}
	m.Publish("mta1-1.0", "mta2-1.0", "mta3-1.0", "needmta-1.0", "toy-kernel-1", "toy-kernel-4", "oldtool-1.0", "shop-1.0", "shop-libs-1.0")
	m.Must("dnf", "-qy", "install", "toy-kernel-1")
	const needs, firstKernel = "\ndnf \"needmta\" {}\n", "dnf \"toy-kernel\" { version = \"1\" }\n"

	t.Log("A provider that another package needs goes in its successor's transaction, also if the two conflict.")
	applyText(m, `dnf "mta1" {}`+needs)
	wantText(m, failingText(m, 1, "dnf \"mta1\" { ensure = \"absent\" }\ndnf \"mta2\" {}"+needs), "below the one that installs mta2")
	wantText(m, applyText(m, `dnf "mta2" {}`+needs), "needmta needs it until mta2 is installed", "also removes mta1")
	wantPackages(m, "mta2-1.0:user needmta-1.0:user toy-kernel-1:user")
	wantText(m, applyText(m, `dnf "mta3" {}`+needs), "also removes mta2")
	wantPackages(m, "mta3-1.0:user needmta-1.0:user toy-kernel-1:user")

	t.Log("The plan names a file that rpm moves aside in a first installation.")
	m.Sh("mkdir /etc/shop; echo mine >/etc/shop/defaults.conf")
	const shop = "dnf \"shop\" { version = \"latest\" }\n"
	wantText(m, applyText(m, shop+firstKernel+`dnf "oldtool" {}`), "already has /etc/shop/defaults.conf", ".rpmorig")
	m.Holds("/etc/shop/defaults.conf.rpmorig", "mine\n")

	t.Log("A rollback names the kernel and the successor that it leaves, and destroy the kernel that it removes.")
	m.Publish()
	applyText(m, shop+"dnf \"toy-kernel\" { version = \"latest\" }\ndnf \"newtool\" {}")
	output := m.Golem(0, "rollback", "--auto-approve", "--name", "web").Stdout
	t.Log(output)
	wantText(m, output, "leaves toy-kernel 4-1.el9 installed", "leaves newtool 2.0-1.el9 installed", "the earlier version comes back")
	wantNoText(m, output, "leaves shop")
	wantText(m, destroyText(m), "version 4-1.el9 is removed")
	wantPackages(m, "toy-kernel-1:user")

	t.Log("The declared package comes, although dnf install would take the successor that obsoletes it.")
	applyText(m, `dnf "oldtool" {}`)
	wantPackages(m, "oldtool-1.0:user toy-kernel-1:user")
}
