package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	backUpMail  = "golem-restic run"
	restoreMail = "golem-restic restore latest mail"
	waitsForRun = "Waiting for a run of golem"
)

// A crossedRun is a row of the table. prepare gives the command something to do, and the command passes the gate "run".
type crossedRun struct {
	command   string
	prepare   func(m *mailHost)
	isUrgent  bool
	isApplied string // a script that succeeds after the run
}

func crossedRuns() map[string]crossedRun {
	return map[string]crossedRun{
		"apply": {
			command: applySite, isApplied: "cmp /etc/motd /root/wanted",
			prepare: func(m *mailHost) {
				text := fmt.Sprint("release ", m.jobs)
				m.declare(motd(text))
				m.Write("/root/wanted", text)
			},
		},
		"rollback": {
			command: "golem rollback --auto-approve --name web", isUrgent: true, isApplied: "! grep bad /etc/motd",
			prepare: func(m *mailHost) {
				m.declare(motd(fmt.Sprint("bad ", m.jobs)))
				m.Apply()
			},
		},
		"upgrade": {
			command: "golem upgrade --auto-approve tool", isApplied: `test "$(dpkg-query -W -f '${Version}' tool)" = "$(cat /root/wanted)"`,
			prepare: func(m *mailHost) {
				version := fmt.Sprint(m.jobs + 2)
				m.Repo(machine.Package{Name: "tool", Version: version, Postinst: "/usr/local/bin/gate run"})
				m.Write("/root/wanted", version)
			},
		},
	}
}

// The table has a backup and a restore against apply, rollback, upgrade and status, in both orders. The next test has the reboot.
func TestBackupsAndRestoresTakeTurnsWithRuns(t *testing.T) {
	t.Parallel()
	m := bootMailHost(t, motd("first"))
	m.Repo(machine.Package{Name: "tool", Version: "1"})
	m.Sh("apt-get update -qq; apt-get install -y -qq tool >/dev/null")
	backUpWhole(m.Machine)

	t.Log("backup, then status, plan and a run with nothing to do")
	backup := m.beginAt("stopped", backUpMail)
	harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "a backup is running, and has stopped mail.service")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	harness.Says(t, m.Apply().Stdout, "No changes")
	m.Is("mail.service inactive")
	m.Write("/etc/motd", "by hand")
	harness.Says(t, oneLine(m.Golem(3, "status").Stdout), "web: file:/etc/motd changed on the host")
	m.openGate("stopped")
	backup.ends(0, " is whole")
	m.Apply()

	t.Log("restore, then status")
	restore := m.beginAt("stopping", restoreMail)
	harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "another golem is running")
	m.openGate("stopping")
	restore.ends(0, "mail is restored")

	for _, name := range []string{"apply", "rollback", "upgrade"} {
		for _, cross := range []func(*mailHost, crossedRun){backupThenRun, runThenBackup, restoreThenRun, runThenRestore} {
			row := crossedRuns()[name]
			row.prepare(m)
			cross(m, row)
			m.Sh(row.isApplied)
			m.Is("mail.service active")
		}
	}
	m.isSound()
	wantOutput(m.Machine, "golem-restic list | grep -c whole; golem-restic list | grep -c partial || true", "8\n0\n")
	m.Golem(0, "status")
}

func backupThenRun(m *mailHost, row crossedRun) {
	backup := m.beginAt("stopped", backUpMail)
	run := m.begin(row.command)
	if row.isUrgent {
		run.ends(0, "Interrupting a backup, which has stopped mail.service") // although the gate is closed
		m.openGate("stopped")
	} else {
		run.waits("Waiting for a backup, which has stopped mail.service")
		m.Is("mail.service inactive")
		m.openGate("stopped")
		run.ends(0)
	}
	backup.ends(0, " is whole")
}

func runThenBackup(m *mailHost, row crossedRun) {
	run := m.beginAt("run", row.command)
	before := m.PID("mail.service")
	backup := m.begin(backUpMail)
	backup.waits(waitsForRun)
	if m.PID("mail.service") != before {
		m.T.Errorf("the backup has stopped the service during %s", row.command)
	}
	m.Golem(0, "status") // the waiting backup has not ended early
	m.openGate("run")
	run.ends(0)
	backup.ends(0, " is whole")
}

func restoreThenRun(m *mailHost, row crossedRun) {
	restore := m.beginAt("stopping", restoreMail)
	m.begin(row.command).ends(4, "golem restic restore is running")
	run := m.begin(row.command + " --lock-timeout 10m")
	run.waits("Waiting for golem restic restore")
	m.openGate("stopping")
	restore.ends(0, "mail is restored")
	run.ends(0)
}

func runThenRestore(m *mailHost, row crossedRun) {
	m.Write("/srv/mail/letter", "damaged\n")
	run := m.beginAt("run", row.command)
	restore := m.begin(restoreMail)
	restore.waits(waitsForRun)
	m.Holds("/srv/mail/letter", "damaged\n")
	m.openGate("run")
	run.ends(0)
	restore.ends(0, "mail is restored")
	m.Holds("/srv/mail/letter", "saved\n")
}

func TestBackupsAndRestoresTakeTurnsWithAReboot(t *testing.T) {
	t.Parallel()
	m := bootMailHost(t, motd("first"))
	backUpWhole(m.Machine)
	prepare := func(text string) string {
		m.declare(motd(text))
		m.Write("/run/reboot-required", "")
		return applySite + " --reboot --lock-timeout 10m"
	}
	staysAfterTheBoot := func(text string) {
		t.Helper()
		m.ComeBack()
		m.Until("the checks and the backup have ended", func() bool {
			return m.Run("sh", "-c", "ls /etc/systemd/system/golem-reboot-* || test -e /var/lib/golem-restic/running").Code != 0
		})
		m.Until("the timer's service has ended", func() bool { return m.Active("golem-restic.service") == "inactive" })
		m.Holds("/etc/motd", text)
		m.Golem(0, "status")
		m.isSound()
	}

	t.Log("backup, then reboot")
	command := prepare("second")
	m.beginAt("stopped", backUpMail)
	m.begin(command).waits("Waiting for a backup")
	m.openGate("stopped")
	staysAfterTheBoot("second")

	t.Log("reboot, then backup: the reboot ends the waiting backup, and golem makes up for it")
	before := len(snapshotList(m.Machine))
	m.beginAt("run", prepare("third"))
	m.begin(backUpMail).waits(waitsForRun)
	m.openGate("run")
	staysAfterTheBoot("third")
	if after := len(snapshotList(m.Machine)); after != before+1 {
		t.Errorf("%d snapshots before the reboot, and %d after it", before, after)
	}

	t.Log("restore, then reboot")
	command = prepare("fourth")
	m.Write("/srv/mail/letter", "damaged\n")
	restore := m.beginAt("stopping", restoreMail)
	m.begin(command).waits("Waiting for golem restic restore")
	m.openGate("stopping")
	staysAfterTheBoot("fourth")
	harness.Says(t, restore.said(), "mail is restored")
	m.Holds("/srv/mail/letter", "saved\n")

	t.Log("reboot, then restore: the restore does not begin while the host shuts down")
	m.Write("/srv/mail/letter", "newer\n")
	m.beginAt("run", prepare("fifth"))
	m.begin(restoreMail).waits(waitsForRun)
	m.openGate("run")
	staysAfterTheBoot("fifth")
	m.Holds("/srv/mail/letter", "newer\n")
}

func snapshotList(m *machine.Machine) []string {
	m.T.Helper()
	return strings.Split(strings.TrimSpace(m.Must("golem-restic", "list")), "\n")
}

// stepLeaf is a leaf with a command that first passes the gate "run".
func stepLeaf(command string) string {
	return fmt.Sprintf("scroll \"step\" {\ncommand \"step\" {\nrun = [\"sh\", \"-c\", \"gate run && %s\"]\nundo = [\"true\"]\n}\n}\n", command)
}

func TestABackupOrRestoreThatARunStartsWaitsNeitherForItNorForAWaitingBackup(t *testing.T) {
	t.Parallel()
	m := bootMailHost(t, "")
	m.Unit("before-release.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'systemctl start golem-restic'\n")
	backUpWhole(m.Machine)
	for _, step := range []struct {
		command string
		backups int // those of the step and of the timer
	}{
		{backUpMail, 2},
		{restoreMail, 1},
		{"systemctl start before-release", 1}, // this joins the timer's job
		{"systemd-run --wait " + backUpMail, 2},
	} {
		before, waited := len(snapshotList(m.Machine)), strings.Count(m.Must("journalctl", "-u", "golem-restic"), waitsForRun)
		m.declare(stepLeaf(step.command))
		run := m.beginAt("run", applySite)
		m.Must("systemctl", "start", "--no-block", "golem-restic")
		m.AwaitLog("golem-restic", waitsForRun, waited+1)
		m.openGate("run")
		run.ends(0)
		m.Until("the timer's backup has ended", func() bool { return m.Active("golem-restic.service") == "inactive" })
		if made := len(snapshotList(m.Machine)) - before; made != step.backups {
			t.Errorf("%s: %d backups, want %d", step.command, made, step.backups)
		}
	}
	m.isSound()
	m.Golem(0, "status")
}

func TestAnAutomaticRollbackInterruptsADumpAndATimersRunWaits(t *testing.T) {
	t.Parallel()
	const rows = "scroll \"rows\" {\ndataset \"rows\" {\ndump = [\"sh\", \"-c\", \"gate dump; cat /etc/motd\"]\nload = [\"true\"]\n}\n}\n"
	m := bootMailHost(t, motd("first")+rows)
	backUpWhole(m.Machine)

	t.Log("a run does not wait for the first pass")
	backup := m.beginAt("first", backUpMail)
	m.declare(motd("second") + rows)
	m.Apply()
	m.openGate("first")
	backup.ends(0, " is whole")

	t.Log("a run by --on waits, too")
	m.Sh(`mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
systemctl start ssh; echo StrictHostKeyChecking accept-new >config`)
	m.Write("/etc/motd", "by hand")
	backup = m.beginAt("dump", backUpMail)
	run := m.begin("golem --on root@localhost apply --auto-approve " + machine.Site)
	run.waits("localhost: Waiting for a backup, which is dumping")
	m.openGate("dump")
	run.ends(0)
	backup.ends(0, " is whole")
	m.Holds("/etc/motd", "second")

	t.Log("the wait of a timer's run counts against neither its --lock-timeout nor its --confirm-within")
	m.Unit("golem.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'golem apply --auto-approve --quiet --lock-timeout 1ms --confirm-within 1h "+machine.Site+"'\n")
	m.declare(motd("third") + rows)
	backup = m.beginAt("dump", backUpMail)
	m.Must("systemctl", "start", "--no-block", "golem")
	if log := m.AwaitLog("golem", "Waiting for a backup, which is dumping", 1); strings.Contains(log, "interrupts") {
		t.Errorf("the timer's run would interrupt the backup:\n%s", log)
	}
	if m.Run("sh", "-c", "ls /etc/systemd/system/golem-return-*").Code == 0 {
		t.Error("the time for the confirmation runs during the wait")
	}
	m.openGate("dump")
	backup.ends(0, " is whole")
	m.Until("the timer's run has ended", func() bool { return m.Active("golem.service") == "inactive" })
	m.Holds("/etc/motd", "third")

	t.Log("recover interrupts the dump, and the backup dumps again after it")
	backup = m.beginAt("dump", backUpMail)
	harness.Says(t, m.Golem(0, "recover", "--unconfirmed").Stderr, "Interrupting a backup, which is dumping")
	m.openGate("dump")
	backup.ends(0, " is whole")
	wantOutput(m.Machine, "golem-restic restic dump latest /var/lib/golem-restic/stage/rows.dump", "second")

	t.Log("the automatic rollback interrupts a stop")
	const waits = "/bin/sh -c 'case %n in *-test.service) ;; *) gate return ;; esac'" // the test of golem's copy gets the drop-in, too
	m.Write("/etc/systemd/system/golem-return-.service.d/gate.conf", "[Service]\nExecStartPre="+waits+"\nTimeoutStartSec=infinity\n")
	m.closeGate("return")
	m.declare(motd("fourth") + rows)
	m.Apply("--confirm-within", "1s")
	m.awaitGate("return")
	backup = m.beginAt("stopped", backUpMail)
	m.openGate("return")
	m.Until("the run is rolled back", func() bool { return m.Read("/etc/motd") == "second" })
	m.openGate("stopped")
	backup.ends(0, " is whole")
	m.isSound()
}
