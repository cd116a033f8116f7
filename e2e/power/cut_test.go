package power

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// sampleTree returns a tree in which every sample can be applied.
func sampleTree(t *testing.T) string {
	t.Helper()
	needDisks(t)
	m := machine.BootPodman(t)
	samples.SetUp(m, samples.All(t)...)
	return asTree(m)
}

// TestACutAfterSuccessChangesNothing runs each kind alone, so that one kind's sync cannot cover for another.
// Outside the soak it takes eight samples.
func TestACutAfterSuccessChangesNothing(t *testing.T) {
	t.Parallel()
	m := bootOnDisks(t, sampleTree(t))
	m.subtest("control", testACutLosesAnUnsyncedFile)
	all := samples.All(t)
	for _, i := range steady.Outer(t, len(all), 8) {
		s := all[i]
		m.subtest(s.Name, func(_ *testing.T, m diskMachine) {
			if samples.StartFor(m.Machine, s); s.Server != "" {
				defer m.Must("systemctl", "stop", machine.ServerUnit(s.Server))
			}
			if s.Kind == "compose" {
				defer m.Must("systemctl", "stop", "docker.socket", "docker", "containerd")
			}
			for _, version := range []int{1, 2} {
				m.Declare(samples.Scroll(version, s))
				m.survivesCut(0, s.CommandLine(machine.ApplySite...)...)
			}
			if s.Server != "" {
				m.catalogSurvivesCut(s.Server)
			}
			m.survivesCut(0, s.CommandLine(machine.DestroySite...)...)
			if s.Server != "" {
				m.catalogSurvivesCut(s.Server)
			}
		})
	}
}

// Any program on the machine that runs the tests may call sync(2), so the control has several tries.
func testACutLosesAnUnsyncedFile(t *testing.T, m diskMachine) {
	for _, at := range diskMounts {
		lost := ""
		for try := 0; try < 20 && !strings.Contains(lost, `"unsynced"`); try++ {
			m.syncDisks()
			m.Sh(fmt.Sprintf("cd %s; echo %d >>synced; sync synced .; echo %[2]d >>unsynced", at, try))
			lost = m.lostByCut()
		}
		if !strings.Contains(lost, `"unsynced"`) || strings.Contains(lost, `"synced"`) {
			t.Errorf("a cut must lose the unsynced file in %s, and keep the synced one:\n%s", at, lost)
		}
	}
}

// TestDoneMeansOnTheDisk has one host for the other ways in which golem changes files.
func TestDoneMeansOnTheDisk(t *testing.T) {
	t.Parallel()
	needDisks(t)
	m := bootOnDisks(t, asTree(machine.Boot(t)))
	m.subtest("AChangeToAMountPointIsSyncedOnTheMountedFileSystem", testMountPointIsSynced)
	m.subtest("TheRemovalOfARefusedFileIsSynced", testRefusedFileIsSynced)
	m.subtest("TheRollbackOfAFailedLeafIsSynced", testFailedLeafIsSynced)
	m.subtest("AnUndoThatFindsNothingToDoStillSyncs", testIdleUndoIsSynced)
	m.subtest("ATriggerIsSynced", testTriggerIsSynced)
	m.subtest("ATriedCommandIsSynced", testTryIsSynced)
	m.subtest("ARestoredBackupIsSynced", testRestoredBackupIsSynced)
	m.subtest("AnAutomaticRollbackIsSynced", testAutomaticRollbackIsSynced)
	m.subtest("AHungFileSystemDoesNotBlockARun", testHungFileSystem)
	m.subtest("ADiskFailsOnlyTheLeafInWhichItDies", testDyingDisk) // the last: /data stays dead
}

// writesEverywhere is a command that writes to both disks. Its file in /etc is synced, so that a lost undo shows, too.
const writesEverywhere = `command "write" {
  run  = ["sh", "-ec", "echo x >/etc/made; sync /etc/made /etc; echo x >/data/made"]
  undo = ["rm", "-f", "/etc/made", "/data/made"]
}
`

func testMountPointIsSynced(_ *testing.T, m diskMachine) {
	m.Sh("echo x >/data/bound; touch /etc/bound; mount --bind /data/bound /etc/bound")
	for _, glyph := range []string{
		"access \"/data\" {\n user = \"77\"\n perms = \"rwx\"\n}",
		`directory "/data" { mode = "0700" }`,
		"file \"/etc/bound\" {\n content = \"x\\n\"\n mode = \"0640\"\n}",
	} {
		m.Declare(glyph)
		m.survivesCut(0, machine.ApplySite...)
		m.survivesCut(0, machine.DestroySite...)
	}
	m.Sh("umount /etc/bound")
}

func testRefusedFileIsSynced(_ *testing.T, m diskMachine) {
	m.Declare("file \"/data/c\" {\n content = \"c\"\n validate = [\"/bin/false\", \"%s\"]\n}")
	m.survivesCut(3, machine.ApplySite...)
}

func testFailedLeafIsSynced(_ *testing.T, m diskMachine) {
	for _, onExhaust := range []string{"rollback", "keep"} {
		m.Declare(fmt.Sprintf("policy {\n on_exhaust = %q\n retry { max_attempts = 1 }\n}\n", onExhaust) + writesEverywhere +
			"command \"fails\" {\n run = [\"false\"]\n undo = [\"true\"]\n}")
		m.survivesCut(3, machine.ApplySite...)
	}
	m.survivesCut(0, machine.DestroySite...)
}

func testIdleUndoIsSynced(t *testing.T, m diskMachine) {
	m.Sh("echo original >/data/a; cp -p /data/a /data/original")
	m.Declare("file \"/data/a\" { content = \"new\" }\n" +
		"file \"/data/b\" {\n content = \"new\"\n validate = [\"sh\", \"-c\", \"rm $0; kill -9 $PPID\", \"%s\"]\n}")
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	harness.Says(t, m.Read("/data/a"), "new")
	m.syncDisks()
	m.Sh("mv /data/original /data/a") // as a recovery does that is killed before its sync
	harness.Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if lost := m.lostByCut(); lost != "" {
		t.Errorf("a power cut after the recovery changes files:\n%s", lost)
	}
}

// The file stands in a later leaf, so the trigger fires at the very end of the run.
func testTriggerIsSynced(t *testing.T, m diskMachine) {
	m.Unit("copies.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=-/bin/cp /etc/watched /data/copy\n")
	for _, content := range []string{"one", "two"} {
		m.Declare("scroll \"a\" {\n service \"copies.service\" {\n state = \"running\"\n reload_on = [\"file:/etc/watched\"]\n}\n}\n" +
			fmt.Sprintf("scroll \"b\" {\n file \"/etc/watched\" { content = %q }\n}\n", content))
		m.survivesCut(0, machine.ApplySite...)
	}
	harness.Says(t, m.Read("/data/copy"), "two")
	m.survivesCut(0, machine.DestroySite...)
}

func testTryIsSynced(_ *testing.T, m diskMachine) {
	m.Sh("mkdir /data/dir; echo x >/data/dir/f; ln -s /srv /data/link")
	for _, script := range []string{
		"mkdir /data/new /opt/new; seq 50000 | tee /data/new/f >/opt/new/f",
		"rm -r /data/dir; ln -s /srv /data/dir",
		"rm /data/link; mkdir /data/link; echo x >/data/link/f",
	} {
		m.survivesCut(0, "try", "--auto-approve", "--name", "tried", "--", "sh", "-ec", script)
		m.survivesCut(0, "destroy", "--auto-approve", "--name", "tried")
	}
}

func testRestoredBackupIsSynced(t *testing.T, m diskMachine) {
	const own = "--state=/var/lib/golem/tree/planroom.db" // in which this is the first backup
	m.Declare(`file "/etc/edited" { content = "golem's" }`)
	m.Apply(own)
	m.Write("/etc/edited", "by hand")
	m.Destroy(own)
	m.survivesCut(0, "backups", "restore", "1", "--to", "/data/restored", own)
	harness.Says(t, m.Read("/data/restored"), "by hand")
}

func testAutomaticRollbackIsSynced(_ *testing.T, m diskMachine) {
	m.Declare(writesEverywhere)
	for _, end := range [][]string{{"recover", "--unconfirmed"}, {"confirm"}} {
		m.survivesCut(0, "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
		m.survivesCut(0, end...)
	}
	m.Destroy()
}

// A FUSE mount whose daemon never answers hangs like NFS without its server. It covers a mount of a local disk, too.
func testHungFileSystem(t *testing.T, m diskMachine) {
	m.Declare(writesEverywhere)
	fuse, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	m.Check(err)
	defer fuse.Close()
	cmd := m.Command("unshare", "--mount", "sh", "-ec", `mkdir -p /run/hung/disk; mount --bind /data /run/hung/disk
mount -i -c -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung /run/hung
timeout -s KILL 0.2 ls /run/hung || echo "ls ended with $?"
timeout -s KILL 300 golem "$@"`, "sh", "apply", "--auto-approve", machine.Site)
	cmd.ExtraFiles = []*os.File{fuse}
	a := m.Finish(cmd)
	harness.SaysAll(t, a.Stdout+a.Stderr, "ls ended with 137", "Applied as revision")
	m.Destroy()
}

func testDyingDisk(t *testing.T, m diskMachine) {
	m.Declare(`command "write" {
  run  = ["sh", "-ec", "seq 9999 >/data/doomed; echo >/run/gate; cat /run/go"]
  undo = ["true"]
}`)
	m.Sh("mkfifo /run/gate /run/go")
	run := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Must("timeout", "300", "cat", "/run/gate")
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, on the test's own loop disk
	m.Check(unix.IoctlSetPointerInt(int(m.disks[2].root.Fd()), shutdown, noLogFlush))
	m.Sh("echo >/run/go")
	if err := run.Wait(); run.ProcessState.ExitCode() != 3 {
		t.Errorf("the run ended with %v, want exit 3", err)
	}
	said := fmt.Sprint(run.Stdout, run.Stderr)
	harness.SaysAll(t, said, "sync the file system of /data: input/output error", "dmesg", "rolled back web")
	m.Declare(`group "afterwards" {}`)
	m.Apply()
}
