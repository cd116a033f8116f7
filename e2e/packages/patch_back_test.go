package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// This file tests the limits of golem rollback --upgrade. patch_law_test.go has its law.

func TestTheWayBackOfAnUpgrade(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ItIsRefusedByTheNameOfWhatCameSince", Test: testWayBackRefusals},
		machine.Rule{Name: "APackageThatWasPurgedSinceStaysAway", Test: testWayBackOfAPurgedPackage},
		machine.Rule{Name: "DataThatWasWrittenSinceStaysWhole", Test: testWayBackKeepsData},
		machine.Rule{Name: "EditsStayOrGoToTheBackups", Test: testWayBackKeepsEdits},
		machine.Rule{Name: "UnitsThatWentRunAgainAndThoseThatCameStop", Test: testWayBackOfUnits},
		machine.Rule{Name: "OfTheBootLoadersOnlyGRUBIsRolledBack", Test: testWayBackKeepsTheBootLoader},
		machine.Rule{Name: "ThePlanOfAnUpgradeSaysThatAScrollWillRefuseIt", Test: testPlanForeseesARefusal},
		machine.Rule{Name: "AKernelLeavesTheMenuAndTheRunningOneNeedsAReboot", Test: testWayBackOfKernels},
		machine.Rule{Name: "OnlyTheNewestUpgradesKeepTheirOriginals", Test: testUpgradeRetention},
	)
}

func testWayBackRefusals(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	patch(m, 0)
	refused := func(parts ...string) {
		t.Helper()
		before := m.Print()
		harness.SaysAll(t, unpatch(m, 1), parts...)
		m.Same("after the refusal", before)
	}
	m.Repo(with(release("needy", "1"), func(p *machine.Package) { p.Depends = "tool (>= 2)" }),
		with(release("picky", "1"), func(p *machine.Package) { p.Breaks = "tool (<< 2)" }))
	byHand(m, "install needy")
	refused("needy needs tool (>= 2)", "remove needy first")
	byHand(m, "install picky needy-")
	refused("picky would conflict with tool (<< 2)")
	byHand(m, "purge picky")
	m.Declare(`apt "tool" { version = "2" }`)
	m.Apply()
	refused(`the scroll web declares version "2"`)
	m.Destroy()
	m.Repo(release("tool", "3"))
	byHand(m, "install tool")
	refused("tool was upgraded again since, from 2 to 3")
	byHand(m, "install --allow-downgrades tool=2")
	m.Must("apt-mark", "hold", "tool")
	unpatch(m, 0)
	if is := m.Installed("tool"); is != "hold ok installed 1" {
		t.Errorf("tool is %q", is)
	}
}

func testWayBackOfAPurgedPackage(t *testing.T, m *machine.Machine) {
	outdated(m, "other")
	m.Repo(inVersion("1", machine.Package{Name: "tool"}))
	byHand(m, "install tool")
	m.Repo(inVersion("2", machine.Package{Name: "tool"}))
	patch(m, 0)
	byHand(m, "purge tool")
	unpatch(m, 0)
	m.Has("other=1", "tool-")
	if left := m.Sh("ls /etc/tool /usr/share/tool /var/lib/dpkg/info/tool.* 2>/dev/null || true"); left != "" {
		t.Errorf("the way back has brought back files of the purged package:\n%s", left)
	}
}

func testWayBackKeepsData(t *testing.T, m *machine.Machine) {
	t.Cleanup(func() { m.Must("rm", "-r", "/var/lib/store") })
	outdated(m, "store")
	m.Write("/var/lib/store/format", "1\n")
	m.Write("/var/lib/store/rows", "a\n")
	migrates := func(version string) machine.Package {
		return with(release("store", version), func(p *machine.Package) {
			p.Postinst = "cd /var/lib/store; echo 2 >format; mv rows rows.v2\n"
		})
	}
	m.Repo(migrates("2"))
	before := m.Print()
	patch(m, 0)
	unpatch(m, 0)
	m.Same("with nothing written since", before)

	m.Repo(migrates("3"))
	patch(m, 0)
	m.Sh("echo b >>/var/lib/store/rows.v2")
	harness.Says(t, unpatch(m, 0), "/var/lib/store stays: it holds data")
	m.Has("store=1")
	if got := m.Sh("cd /var/lib/store; grep . *"); got != "format:2\nrows.v2:a\nrows.v2:b\n" {
		t.Errorf("the data is:\n%s", got)
	}
}

func testWayBackKeepsEdits(t *testing.T, m *machine.Machine) {
	version := func(n int) machine.Package {
		p := release("tool", fmt.Sprint(n))
		p.Files["/etc/tool.conf"], p.Conffiles = fmt.Sprintf("format = %d\n\n\n\nport = 1\n", n), []string{"/etc/tool.conf"}
		return p
	}
	m.Repo(version(1))
	byHand(m, "install tool")
	m.Repo(version(2))
	patch(m, 0)
	m.Sh("sed -i s/'port = 1'/'port = 2'/ /etc/tool.conf; echo '# hot fix' >>/usr/bin/tool")
	harness.Says(t, machine.PlanSection(unpatch(m, 0), "Saved to golem backups first"), "/usr/bin/tool")
	m.Holds("/etc/tool.conf", "format = 1\n\n\n\nport = 2\n")
	m.Holds("/usr/bin/tool", "#!/bin/sh\necho 1\n")
	m.BackedUp("/usr/bin/tool", "#!/bin/sh\necho 2\n# hot fix\n")
}

func testWayBackKeepsTheBootLoader(t *testing.T, m *machine.Machine) {
	t.Cleanup(func() { m.Must("rm", "-r", "/boot/extlinux") })
	outdated(m, "tool", "grub-common", "extlinux")
	m.Write("/boot/extlinux/ldlinux.sys", "1\n")
	m.Repo(with(release("extlinux", "2"), func(p *machine.Package) { p.Postinst = "echo 2 >/boot/extlinux/ldlinux.sys\n" }))
	harness.Says(t, machine.PlanSection(patch(m, 0), "Cannot be undone"), "apt:extlinux golem rolls back no other boot loader than GRUB")
	harness.Says(t, unpatch(m, 0), "extlinux stays 2, not 1: golem rolls back no other boot loader than GRUB")
	m.Has("tool=1", "grub-common=1", "extlinux=2")
	m.Holds("/boot/extlinux/ldlinux.sys", "2\n")
	m.Holds("/usr/bin/extlinux", "#!/bin/sh\necho 2\n")
	m.Must("dpkg", "--verify", "extlinux", "tool")
}

func testPlanForeseesARefusal(t *testing.T, m *machine.Machine) {
	m.Repo(release("library", "1"))
	m.Declare(`apt "library" {}`)
	m.Apply()
	byHand(m, "purge library")
	outdated(m, "tool")
	m.Repo(with(release("tool", "2"), func(p *machine.Package) { p.Depends = "library" }))
	const why = "library would go, and the scroll"
	harness.Says(t, machine.PlanSection(patch(m, 0), "Cannot be undone"), "golem rollback --upgrade will refuse: "+why)
	harness.Says(t, unpatch(m, 1), why)
}

func testWayBackOfKernels(t *testing.T, m *machine.Machine) {
	withFile(t, m, "/etc/kernel/postrm.d/zz-menu", "#!/bin/sh\necho \"$DEB_MAINT_PARAMS $1\" >>/run/menu\n")
	m.Must("chmod", "755", "/etc/kernel/postrm.d/zz-menu")
	outdated(m, "linux-image-any")
	brings := func(version, kernel string) {
		m.Repo(machine.Package{Name: "linux-image-v" + version, Files: map[string]string{"/boot/vmlinuz-" + kernel: "kernel"}},
			with(release("linux-image-any", version), func(p *machine.Package) { p.Depends = "linux-image-v" + version }))
		patch(m, 0)
	}
	brings("2", "9.9")
	unpatch(m, 0)
	m.Has("linux-image-v2-")
	m.Holds("/run/menu", "remove 9.9\n")

	brings("3", strings.TrimSpace(m.Must("uname", "-r")))
	harness.SaysAll(t, unpatch(m, 1), "the host runs the kernel of linux-image-v3", "--reboot")
	m.Has("linux-image-v3=1.0", "linux-image-any=3")
}

func testUpgradeRetention(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	logs := func(want int) {
		t.Helper()
		if all := m.Sh("ls /var/lib/golem | grep watched || true"); strings.Count(all, "\n") != want {
			t.Errorf("want the originals of %d upgrades, have:\n%s", want, all)
		}
	}
	for _, version := range []string{"2", "3", "4", "5"} {
		m.Repo(release("tool", version))
		patch(m, 0)
	}
	logs(3)
	withFile(t, m, "/etc/golem/golem.hcl", "retention { upgrades = 2 }\n")
	m.Repo(with(release("tool", "6"), func(p *machine.Package) { p.Postinst = "exit 1\n" }))
	patch(m, 3)
	logs(3)
	m.Repo(release("tool", "7"))
	patch(m, 0)
	logs(2)
	unpatch(m, 0)
	unpatch(m, 0)
	m.Has("tool=4")
	logs(0)
	harness.Says(t, unpatch(m, 1), "retention { upgrades = N }")
}

func testWayBackOfUnits(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(daemon("old", "1", serves("old", "1")))
	byHand(m, "install old")
	m.Must("systemctl", "disable", "--quiet", "old.service") // an enabled one would have to run on
	next := daemon("next", "1", serves("next", "1"))
	next.Conflicts = "old"
	m.Repo(next, with(release("tool", "2"), func(p *machine.Package) { p.Depends = "next" }))
	runsVersion(m, "old", "1")
	patch(m, 0, withRemovals("tool")...)
	runsVersion(m, "next", "1")

	// The way back fails after it has stopped a unit.
	m.Write("/etc/systemd/system/next.service.d/freeze.conf", "[Service]\nExecStopPost=/bin/mount -o remount,bind,ro /usr/bin\n")
	m.Sh("mount --bind /usr/bin /usr/bin; systemctl daemon-reload")
	harness.SaysAll(t, unpatch(m, 3), "read-only file system", "its changes were undone")
	m.Is("next.service active")
	m.Sh("umount -l /usr/bin; rm -r /etc/systemd/system/next.service.d; systemctl daemon-reload")

	harness.SaysAll(t, unpatch(m, 0), "stop next.service it came with the upgrade", "start old.service it ran before the upgrade")
	m.Is("old.service active", "next.service inactive")
}

func TestAnUpgradeRenewsTheFilesOfUcfThatNobodyEdited(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	version := func(v string) machine.Package {
		return machine.Package{
			Name: "tool", Version: v, Depends: "ucf", Files: map[string]string{"/usr/share/tool/conf": v + "\n"},
			Postinst: "ucf /usr/share/tool/conf /etc/plain.conf\nucf /usr/share/tool/conf /etc/edited.conf\n",
		}
	}
	m.Repo(version("1"))
	byHand(m, "install tool")
	m.Write("/etc/edited.conf", "mine\n")
	m.Repo(version("2"))
	before := m.Print()
	harness.Says(t, patch(m, 0, "tool"), "/etc/edited.conf.ucf-dist")
	m.Holds("/etc/plain.conf", "2\n")
	m.Holds("/etc/edited.conf", "mine\n")
	unpatch(m, 0)
	m.Same("after the way back", before)
}
