package kernel

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func mountOf(target, source, typ, options string) string {
	return fmt.Sprintf("mount %q {\n source = %q\n type = %q\n options = %q\n}\n", target, source, typ, options)
}

func tmpfsAt(target, options string) string { return mountOf(target, "tmpfs", "tmpfs", options) }

// TestMountsOnAHostWithAPast has one host for rules of mounts. Each finds /mnt empty, and the first /etc/fstab.
func TestMountsOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	fstab := m.Read("/etc/fstab")
	for _, r := range []machine.Rule{
		{Name: "AMountHasTheOptionsThatAreDeclared", Test: testAMountHasTheDeclaredOptions},
		{Name: "OptionsThatMeanTheSameRemountNothing", Test: testOptionsThatMeanTheSame},
		{Name: "AFoundMountGetsItsOldOptionsBack", Test: testAFoundMountGetsItsOptionsBack},
		{Name: "AFailedLeafGivesAMountItsOptionsBack", Test: testAFailedLeafRestoresOptions},
		{Name: "AnOptionThatLeavesTheScrollLeavesTheMount", Test: testADroppedOptionGoes},
		{Name: "ARemountThatChangesNothingFails", Test: testARemountIsReadBack},
		{Name: "ABindMountThatWasThereComesBackAsThat", Test: testAFoundBindComesBack},
		{Name: "AMountOfAReleasedGolemIsNotRemounted", Test: testAReleasedMountStays},
		{Name: "ATrailingSlashNamesTheSameTarget", Test: testATrailingSlash},
		{Name: "AReplacedLineKeepsItsLastTwoFields", Test: testALineKeepsItsLastFields},
		{Name: "ALineThatMayStopTheBootIsNamed", Test: testALineThatMayStopTheBoot},
		{Name: "SystemDirectoriesCanBeMountPoints", Test: testSystemDirectories},
		{Name: "ADirectoryAboveItsMountIsRefused", Test: testADirectoryAboveItsMount},
		{Name: "AnRbindGoesWithTheMountsThatItBrought", Test: testAnRbindGoesWhole},
		{Name: "WhatACommandMakesCanBeMountedInTheSameRun", Test: testACommandMakesTheSource},
		{Name: "GolemIsNoUserOfAMount", Test: testGolemIsNoUser},
		{Name: "AMountThatThePlanLeavesStays", Test: testAMountInUseStays},
		{Name: "DirectoriesOnAMountGoBeforeTheMount", Test: testDirectoriesGoFirst},
		{Name: "AKeptLeafLeavesNoLineWithoutItsMount", Test: testAKeptLeafLeavesNoLine},
		{Name: "ATargetMayHaveSeveralLines", Test: testSeveralLinesForATarget},
		{Name: "AMountBelowItsFilesIsToldToGoFirst", Test: testAMountBelowItsFiles},
		{Name: "MissingSwapSpaceIsSaidInThePlan", Test: testMissingSwapSpace},
		{Name: "NoautoAndOddSourcesAreToldTruly", Test: testNoautoAndOddSources},
	} {
		t.Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh(`cd /; findmnt -rno TARGET | grep ^/mnt/ | sort -r | xargs -r -n 1 umount -q || true; rm -rf /mnt/* /var/lib/golem`)
			own.Write("/etc/fstab", fstab)
			r.Test(t, &own)
		})
	}
}

// mountFromFstab mounts a tmpfs on /mnt/x as an administrator does.
func mountFromFstab(m *machine.Machine, options string) {
	m.T.Helper()
	m.Sh("mkdir /mnt/x; echo 'tmpfs /mnt/x tmpfs " + options + " 0 0' >>/etc/fstab; mount /mnt/x")
}

func mounted(m *machine.Machine) []string { return machine.MountLines(m.Read("/proc/1/mountinfo")) }

func sameMounts(m *machine.Machine, when string, want []string) {
	m.T.Helper()
	if diff := harness.Difference(want, mounted(m)); diff != "" {
		m.T.Errorf("%s, the mounts are not as they were:\n%s", when, diff)
	}
}

func hasOptions(m *machine.Machine, target, want string) {
	m.T.Helper()
	got := strings.TrimSpace(m.Must("findmnt", "-n", "-o", "OPTIONS", target))
	if got = strings.TrimSuffix(got, ",inode64"); got != want { // some kernels have that by default
		m.T.Errorf("%s has the options %s, want %s", target, got, want)
	}
}

func testAMountHasTheDeclaredOptions(t *testing.T, m *machine.Machine) {
	mountFromFstab(m, "size=8m,noexec")
	m.Declare(tmpfsAt("/mnt/x", "rw,size=32m,exec"))
	harness.Says(t, m.Apply().Stdout, "its options change to rw,size=32m,exec; the files stay")
	hasOptions(m, "/mnt/x", "rw,relatime,size=32768k")
	for _, drift := range []string{"ro", "bind,ro", "noexec", "size=1024k"} {
		m.Must("mount", "-o", "remount,"+drift, "/mnt/x")
		harness.Says(t, m.Apply().Stdout, "! mount:/mnt/x repair it has "+strings.TrimPrefix(drift, "bind,"))
		hasOptions(m, "/mnt/x", "rw,relatime,size=32768k")
	}
	harness.Says(t, m.Plan(), "No changes.")
}

func testOptionsThatMeanTheSame(t *testing.T, m *machine.Machine) {
	for found, declared := range map[string]string{
		"size=1g,mode=750,nosuid":  "nofail,mode=0750,size=1048576k,x-mine=1",
		"defaults":                 "size=50%,rw,exec",
		"size=10%,nr_inodes=1k":    "nr_inodes=1024,size=10%",
		"noexec,nosuid,nodev":      "users",
		"noatime,nodiratime,ro":    "ro,noatime,relatime",
		"size=4097,strictatime,ro": "size=8k,strictatime",
	} {
		mountFromFstab(m, found)
		m.Declare(tmpfsAt("/mnt/x", declared))
		harness.Says(t, m.Plan(), "mount:/mnt/x record already mounted")
		m.Sh(`umount /mnt/x; rmdir /mnt/x; sed -i '\,/mnt/x,d' /etc/fstab`)
	}
}

func testAFoundMountGetsItsOptionsBack(t *testing.T, m *machine.Machine) {
	for _, options := range []string{"size=8m,noexec", "defaults", "ro,noatime"} {
		mountFromFstab(m, options)
		found := mounted(m)
		m.Declare(tmpfsAt("/mnt/x", "rw,size=32m,nr_inodes=99,noexec,nosuid,nodev,strictatime,sync"))
		m.Apply()
		hasOptions(m, "/mnt/x", "rw,nosuid,nodev,noexec,sync,size=32768k,nr_inodes=99")
		m.Destroy()
		sameMounts(m, "after destroy", found)
		m.Sh(`umount /mnt/x; rmdir /mnt/x; sed -i '\,/mnt/x,d' /etc/fstab`)
	}
}

func testAFailedLeafRestoresOptions(_ *testing.T, m *machine.Machine) {
	m.Declare(tmpfsAt("/mnt/x", "size=8m"))
	m.Apply()
	before := mounted(m)
	m.Declare(tmpfsAt("/mnt/x", "size=2m,ro,nodev") + machine.FailsLast)
	m.ApplyFails(3)
	sameMounts(m, "after the rollback", before)
}

func testADroppedOptionGoes(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /mnt/from")
	declare := func(options string) {
		m.Declare(tmpfsAt("/mnt/x", "defaults"+options) + mountOf("/mnt/b", "/mnt/from", "none", "bind"+options))
		m.Apply()
	}
	declare("")
	plain := mounted(m)
	declare(",ro,noexec,noatime,size=1m")
	harness.Says(t, m.Must("findmnt", "-no", "VFS-OPTIONS", "/mnt/b"), "ro,noexec,noatime")
	m.Sh("touch /mnt/from/writable")
	declare("")
	sameMounts(m, "without the options", plain)
	m.Declare(tmpfsAt("/mnt/x", "mode=700"))
	harness.Says(t, m.Plan(), "golem cannot check mode=700 on a mounted file system")
}

func testARemountIsReadBack(t *testing.T, m *machine.Machine) {
	mountFromFstab(m, "size=8m")
	m.Sh("ln -s /bin/true /usr/local/sbin/mount")
	defer m.Sh("rm /usr/local/sbin/mount")
	m.Declare(tmpfsAt("/mnt/x", "size=4m"))
	harness.Says(t, m.ApplyFails(3), "it has size=8192k in place of size=4096k")
}

func testAFoundBindComesBack(t *testing.T, m *machine.Machine) {
	m.Sh("cd /mnt; mkdir share b other; mount -t tmpfs tmpfs share; mkdir share/a; echo data >share/a/f; mount --bind share/a b")
	found := mounted(m)
	for _, sources := range [][]string{{"/mnt/share/a"}, {"/mnt/share/a", "/mnt/other"}} {
		for _, source := range sources {
			m.Declare(mountOf("/mnt/b", source, "none", "bind,noexec"))
			m.Apply()
			harness.Says(t, m.Must("findmnt", "-no", "VFS-OPTIONS", "/mnt/b"), "noexec")
		}
		m.Destroy()
		sameMounts(m, "after destroy", found)
		harness.Says(t, m.Read("/mnt/b/f"), "data")
	}
}

func testAReleasedMountStays(t *testing.T, m *machine.Machine) {
	machine.NeedReleased(t)
	mountFromFstab(m, "size=8m")
	m.Sh("cd /mnt; mkdir from b; mount --bind from b")
	found := mounted(m)
	m.Declare(tmpfsAt("/mnt/x", "size=8m,nodev") + tmpfsAt("/mnt/own", "size=10%,mode=0700,nofail") + mountOf("/mnt/b", "/mnt/from", "none", "bind,noexec"))
	m.ApplyAsRelease("8174dc2")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	sameMounts(m, "after destroy", found)
}

func testATrailingSlash(t *testing.T, m *machine.Machine) {
	m.Write("/etc/fstab", "tmpfs /mnt/x/ tmpfs size=1m 0 0\ntmpfs /mnt/y/ tmpfs noauto 0 0\n")
	m.Declare(tmpfsAt("/mnt/x", "size=9m,noexec") + tmpfsAt("/mnt/y", "noauto"))
	m.Apply()
	if got := m.Read("/etc/fstab"); got != "tmpfs /mnt/x tmpfs size=9m,noexec 0 0\ntmpfs /mnt/y/ tmpfs noauto 0 0\n" {
		t.Errorf("the table is:\n%s", got)
	}
}

func fstabOf(target, source, typ, options string) string {
	return strings.Replace(mountOf(target, source, typ, options), "mount", "fstab", 1)
}

func testALineKeepsItsLastFields(t *testing.T, m *machine.Machine) {
	const found = "UUID=0a / ext4 errors=remount-ro 0 1\nUUID=0b /mnt/a ext4 noauto 1 0\nUUID=0c /mnt/b ext4 noauto\nUUID=0d /mnt/c ext4 noauto 0 2\n"
	m.Write("/etc/fstab", found)
	m.Declare(fstabOf("/", "UUID=0a", "ext4", "noatime") + fstabOf("/mnt/a", "LABEL=a", "ext4", "noauto,ro") +
		fstabOf("/mnt/b", "UUID=0c", "ext4", "noauto,ro") + fstabOf("/mnt/c", "tmpfs", "tmpfs", "noauto"))
	m.Apply()
	harness.Says(t, m.Read("/etc/fstab"), "UUID=0a / ext4 noatime 0 1 LABEL=a /mnt/a ext4 noauto,ro 1 0 UUID=0c /mnt/b ext4 noauto,ro 0 0 tmpfs /mnt/c tmpfs noauto 0 0")
	m.Sh("echo '# later' >>/etc/fstab")
	m.Destroy()
	if got := m.Read("/etc/fstab"); got != found+"# later\n" {
		t.Errorf("after destroy, the table is:\n%s", got)
	}
}

func testALineThatMayStopTheBoot(t *testing.T, m *machine.Machine) {
	m.Declare(fstabOf("/mnt/a", "tmpfs", "tmpfs", "noatim") + fstabOf("/mnt/b", "LABEL=dtaa", "ext4", "defaults") +
		fstabOf("/mnt/c", "LABEL=dtaa", "ext4", "nofail") + tmpfsAt("/mnt/d", "defaults"))
	warnings := machine.PlanSection(m.Plan(), "Warnings")
	harness.SaysAll(t, warnings, "fstab:/mnt/a golem has not tried this line", "fstab:/mnt/b There is no LABEL=dtaa on this host now", "emergency mode")
	if strings.Contains(warnings, "/mnt/c") || strings.Contains(warnings, "/mnt/d") {
		t.Errorf("it warns of a line that is optional or tried: %s", warnings)
	}
}

func testSystemDirectories(t *testing.T, m *machine.Machine) {
	m.Sh("mount -t tmpfs -o size=1m disk /home")
	defer m.Sh("umount /home")
	found := mounted(m)
	m.Declare(mountOf("/dev/shm", "shm", "tmpfs", "nodev,nosuid,noexec") + mountOf("/proc", "proc", "proc", "hidepid=2") +
		mountOf("/home", "disk", "tmpfs", "noexec") + tmpfsAt("/opt", "size=1m"))
	m.Apply()
	harness.SaysAll(t, strings.Join(mounted(m), "\n"), "/dev/shm rw,nosuid,nodev,noexec", "hidepid=", "/home rw,noexec", "mount /opt")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	sameMounts(m, "after destroy", found)
	m.Declare(tmpfsAt("/var/log", "defaults"))
	harness.SaysAll(t, m.ApplyFails(1), "the mount would hide that from the running system", "Declare a fstab")
}

func testADirectoryAboveItsMount(t *testing.T, m *machine.Machine) {
	const directory = "directory \"/mnt/x\" {\n owner = \"www-data\"\n mode = \"0750\"\n}\n"
	m.Declare(directory + tmpfsAt("/mnt/x", "size=8m"))
	harness.Says(t, m.ApplyFails(1), "Put the mount first")
	m.Declare(tmpfsAt("/mnt/x", "size=8m") + directory)
	m.Apply()
	harness.Says(t, m.Must("stat", "-c", "%U %a", "/mnt/x"), "www-data 750")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Sh("test ! -e /mnt/x")
}

func testAnRbindGoesWhole(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir -p /mnt/a/sub; mount -t tmpfs tmpfs /mnt/a/sub; echo data >/mnt/a/sub/f")
	found := mounted(m)
	for _, options := range []string{"rbind,rslave", "rbind"} {
		m.Declare(mountOf("/mnt/x", "/mnt/a", "none", options))
		m.Apply()
		harness.Says(t, m.Read("/mnt/x/sub/f"), "data")
		harness.Says(t, m.Destroy().Stdout, "mount:/mnt/x remove unmounted")
		sameMounts(m, "after destroy", found)
	}
}

func testACommandMakesTheSource(t *testing.T, m *machine.Machine) {
	bind := mountOf("/mnt/x", "/mnt/made", "none", "bind")
	for _, maker := range []string{
		"command \"make\" {\n run = [\"mkdir\", \"/mnt/made\"]\n undo = [\"rmdir\", \"/mnt/made\"]\n}\n",
		"directory \"/mnt/made\" {}\n",
	} {
		m.Declare(maker + bind)
		m.Apply()
		m.Must("mountpoint", "/mnt/x")
		m.Destroy()
	}
	m.Declare(machine.OneAttempt + "command \"make\" {\n run = [\"true\"]\n undo = [\"true\"]\n}\n" + bind)
	harness.SaysAll(t, m.ApplyFails(3), "known during the run", "there is no /mnt/made on this host")
}

func testGolemIsNoUser(t *testing.T, m *machine.Machine) {
	m.Declare(tmpfsAt("/mnt/t", "size=1m") + `file "/mnt/t/x/f" { content = "x" }`)
	m.Apply()
	for range 8 { // it depended on which directories the plan had open at that moment
		harness.Says(t, m.Plan("--destroy"), "mount:/mnt/t remove unmounted")
	}
}

func testAMountInUseStays(t *testing.T, m *machine.Machine) {
	m.Declare(tmpfsAt("/mnt/t", "size=1m"))
	m.Apply()
	out := m.Sh("cd /mnt/t; golem destroy --auto-approve --name web")
	harness.Says(t, out, "it stays mounted, since process")
	m.Must("mountpoint", "/mnt/t")
}

func testDirectoriesGoFirst(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /mnt/disk; echo found >/mnt/disk/found")
	scroll := mountOf("/mnt/data", "/mnt/disk", "none", "bind") + `directory "/mnt/data/www" {}
file "/mnt/data/www/deep/i" { content = "x" }
`
	m.Declare(scroll)
	m.Apply()
	m.Declare(machine.FailsLast)
	m.ApplyFails(3)
	m.Declare(scroll)
	harness.Says(t, m.Plan(), "No changes.")
	out := m.Destroy().Stdout
	harness.SaysAll(t, out, "directory:/mnt/data/www remove", "mount:/mnt/data remove unmounted", "1 to remove: /mnt/data")
	if left := m.Sh("cd /mnt; find . | sort"); left != ".\n./disk\n./disk/found\n" || strings.Contains(out, "forgotten") || strings.Contains(out, "left as it is") {
		t.Errorf("after\n%s\nthere is\n%s", out, left)
	}
}

func testNoautoAndOddSources(t *testing.T, m *machine.Machine) {
	m.Declare(tmpfsAt("/mnt/x", "noauto") + mountOf("/mnt/y", "--version", "tmpfs", "defaults"))
	harness.Says(t, m.Apply().Stdout, "mount:/mnt/x record only its line, because of noauto")
	m.Must("mountpoint", "/mnt/y")
}
