package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"

	"golang.org/x/sys/unix"
)

var (
	applySite   = []string{"apply", "--auto-approve", site}
	destroySite = []string{"destroy", "--auto-approve", "--name", "web"}
)

// sampleTree returns a tree in which every sample can be applied.
func sampleTree(t *testing.T) string {
	t.Helper()
	needDisks(t)
	m := bootPodman(t)
	m.setUpSamples(kindSamples(t)...)
	return m.asTree()
}

// commandLine returns golem's arguments for a command on the sample.
func (s kindSample) commandLine(args ...string) []string {
	if s.needs == needsTree {
		return slices.Concat(args, sampleTreeArgs)
	}
	return args
}

// TestACutAfterSuccessChangesNothing runs each kind alone, so that one kind's sync cannot cover for another.
func TestACutAfterSuccessChangesNothing(t *testing.T) {
	t.Parallel()
	m := bootOnDisks(t, sampleTree(t))
	m.subtest("control", testACutLosesAnUnsyncedFile)
	for _, s := range kindSamples(t) {
		m.subtest(s.name, func(_ *testing.T, m diskMachine) {
			if m.startFor(s); s.server != "" {
				defer m.must("systemctl", "stop", serverUnit(s.server))
			}
			for _, version := range []int{1, 2} {
				m.declare(sampleScroll(version, s))
				m.survivesCut(0, s.commandLine(applySite...)...)
			}
			if s.server != "" && (s.kind == "database_user" || withMariaDB) { // each time boots a host and a server
				m.catalogSurvivesCut(s.server)
			}
			m.survivesCut(0, s.commandLine(destroySite...)...)
			if s.server != "" && steady.Soaking {
				m.catalogSurvivesCut(s.server)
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
			m.sh(fmt.Sprintf("cd %s; echo %d >>synced; sync synced .; echo %[2]d >>unsynced", at, try))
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
	m := bootOnDisks(t, boot(t).asTree())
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
	m.sh("echo x >/data/bound; touch /etc/bound; mount --bind /data/bound /etc/bound")
	for _, glyph := range []string{
		"access \"/data\" {\n user = \"77\"\n perms = \"rwx\"\n}",
		`directory "/data" { mode = "0700" }`,
		"file \"/etc/bound\" {\n content = \"x\\n\"\n mode = \"0640\"\n}",
	} {
		m.declare(glyph)
		m.survivesCut(0, applySite...)
		m.survivesCut(0, destroySite...)
	}
	m.sh("umount /etc/bound")
}

func testRefusedFileIsSynced(_ *testing.T, m diskMachine) {
	m.declare("file \"/data/c\" {\n content = \"c\"\n validate = [\"/bin/false\", \"%s\"]\n}")
	m.survivesCut(3, applySite...)
}

func testFailedLeafIsSynced(_ *testing.T, m diskMachine) {
	for _, onExhaust := range []string{"rollback", "keep"} {
		m.declare(fmt.Sprintf("policy {\n on_exhaust = %q\n retry { max_attempts = 1 }\n}\n", onExhaust) + writesEverywhere +
			"command \"fails\" {\n run = [\"false\"]\n undo = [\"true\"]\n}")
		m.survivesCut(3, applySite...)
	}
	m.survivesCut(0, destroySite...)
}

func testIdleUndoIsSynced(t *testing.T, m diskMachine) {
	m.sh("echo original >/data/a; cp -p /data/a /data/original")
	m.declare("file \"/data/a\" { content = \"new\" }\n" +
		"file \"/data/b\" {\n content = \"new\"\n validate = [\"sh\", \"-c\", \"rm $0; kill -9 $PPID\", \"%s\"]\n}")
	m.run(append([]string{"golem"}, applySite...)...)
	says(t, m.read("/data/a"), "new")
	m.syncDisks()
	m.sh("mv /data/original /data/a") // as a recovery does that is killed before its sync
	says(t, m.golem(0, "recover").stdout, "Recovered")
	if lost := m.lostByCut(); lost != "" {
		t.Errorf("a power cut after the recovery changes files:\n%s", lost)
	}
}

// The file stands in a later leaf, so the trigger fires at the very end of the run.
func testTriggerIsSynced(t *testing.T, m diskMachine) {
	m.unit("copies.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=-/bin/cp /etc/watched /data/copy\n")
	for _, content := range []string{"one", "two"} {
		m.declare("scroll \"a\" {\n service \"copies.service\" {\n state = \"running\"\n reload_on = [\"file:/etc/watched\"]\n}\n}\n" +
			fmt.Sprintf("scroll \"b\" {\n file \"/etc/watched\" { content = %q }\n}\n", content))
		m.survivesCut(0, applySite...)
	}
	says(t, m.read("/data/copy"), "two")
	m.survivesCut(0, destroySite...)
}

func testTryIsSynced(_ *testing.T, m diskMachine) {
	m.sh("mkdir /data/dir; echo x >/data/dir/f; ln -s /srv /data/link")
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
	m.declare(`file "/etc/edited" { content = "golem's" }`)
	m.apply(own)
	m.write("/etc/edited", "by hand")
	m.destroy(own)
	m.survivesCut(0, "backups", "restore", "1", "--to", "/data/restored", own)
	says(t, m.read("/data/restored"), "by hand")
}

func testAutomaticRollbackIsSynced(_ *testing.T, m diskMachine) {
	m.declare(writesEverywhere)
	for _, end := range [][]string{{"recover", "--unconfirmed"}, {"confirm"}} {
		m.survivesCut(0, "apply", "--auto-approve", "--confirm-within", "1h", site)
		m.survivesCut(0, end...)
	}
	m.destroy()
}

// A FUSE mount whose daemon never answers hangs like NFS without its server. It covers a mount of a local disk, too.
func testHungFileSystem(t *testing.T, m diskMachine) {
	m.declare(writesEverywhere)
	fuse, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	m.check(err)
	defer fuse.Close()
	cmd := m.command("unshare", "--mount", "sh", "-ec", `mkdir -p /run/hung/disk; mount --bind /data /run/hung/disk
mount -i -c -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung /run/hung
timeout -s KILL 0.2 ls /run/hung || echo "ls ended with $?"
timeout -s KILL 300 golem "$@"`, "sh", "apply", "--auto-approve", site)
	cmd.ExtraFiles = []*os.File{fuse}
	a := m.finish(cmd)
	saysAll(t, a.stdout+a.stderr, "ls ended with 137", "Applied as revision")
	m.destroy()
}

func testDyingDisk(t *testing.T, m diskMachine) {
	m.declare(`command "write" {
  run  = ["sh", "-ec", "seq 9999 >/data/doomed; echo >/run/gate; cat /run/go"]
  undo = ["true"]
}`)
	m.sh("mkfifo /run/gate /run/go")
	run := m.start(append([]string{"golem"}, applySite...)...)
	m.must("timeout", "300", "cat", "/run/gate")
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, on the test's own loop disk
	m.check(unix.IoctlSetPointerInt(int(m.disks[2].root.Fd()), shutdown, noLogFlush))
	m.sh("echo >/run/go")
	if err := run.Wait(); run.ProcessState.ExitCode() != 3 {
		t.Errorf("the run ended with %v, want exit 3", err)
	}
	said := fmt.Sprint(run.Stdout, run.Stderr)
	saysAll(t, said, "sync the file system of /data: input/output error", "dmesg", "rolled back web")
	m.declare(`group "afterwards" {}`)
	m.apply()
}
