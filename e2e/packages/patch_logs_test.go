package packages

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestTheJournalOwnsItsLogs has one host for the rules of the logs that hold originals.
func TestTheJournalOwnsItsLogs(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnUpgradeIsRolledBackFromARestoredBackup", Test: testRollbackFromABackup},
		machine.Rule{Name: "ALostOrDamagedLogIsNamedAndReadingNeverChangesIt", Test: testDamagedLog},
		machine.Rule{Name: "ARunWithRebootKeepsTheOriginalsOfAnOwedUndo", Test: testOwedUndoKeepsItsLog},
		machine.Rule{Name: "ARecoveryWithoutItsLogIsNotDoneAndCanBeGivenUp", Test: testRecoveryWithoutItsLog},
		machine.Rule{Name: "ARunThatWaitsAndHasLostItsLogCanBeConfirmed", Test: testPendingRunWithoutItsLog},
	)
}

const listLogs = "find /var/lib/golem -name '*.watched.*'"

// withEachDamage damages the host's only log in several ways. Each time, refuse runs a golem that must name the log and leave
// it alone. The log is missing afterwards.
func withEachDamage(t *testing.T, m *machine.Machine, refuse func() string) (log string) {
	t.Helper()
	log = strings.TrimSpace(m.Sh(listLogs))
	m.Must("flock", log, "cp", log, "/dev/shm/whole") // once the listener has ended it
	for _, damage := range []string{`sed -i '0,/{"path"/s//X"path"/'`, "sed -i 's/^echo 1$/echo 7/'", "truncate -s 100", "rm"} {
		m.Sh("cp /dev/shm/whole " + log + "; " + damage + " " + log)
		left := m.Sh(listLogs + " -exec cksum {} +")
		harness.Says(t, refuse(), log)
		harness.Says(t, m.Golem(1, "state", "check").Stdout, log)
		if now := m.Sh(listLogs + " -exec cksum {} +"); now != left {
			t.Errorf("after %s, golem has changed the log from %q to %q", damage, left, now)
		}
	}
	return log
}

// giveUp runs the command that golem names for a lost log, and wants the journal whole.
func giveUp(t *testing.T, m *machine.Machine, said string) {
	t.Helper()
	command := regexp.MustCompile(`golem\s+state\s+forget\s+\S+`).FindString(said)
	if command == "" {
		t.Fatalf("no way on in:\n%s", said)
	}
	m.Must(strings.Fields(command)...)
	m.Golem(0, "state", "check")
	m.Golem(0, "show")
	m.Golem(0, "recover")
}

func testRollbackFromABackup(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	before := m.Print()
	patch(m, 0)
	m.Sh("golem state backup /dev/shm/backup; rm -r /var/lib/golem; golem state restore /dev/shm/backup")
	m.Sh("golem state rebind; golem state prune --keep 1s; golem state check")
	unpatch(m, 0)
	m.Same("after the rollback", before)
	if left := m.Sh(listLogs); left != "" {
		t.Errorf("logs are left: %s", left)
	}
}

func testDamagedLog(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	patch(m, 0)
	upgraded := m.Print()
	m.Golem(0, "state", "backup", "/dev/shm/backup")
	log := withEachDamage(t, m, func() string { return unpatch(m, 1) })
	m.Same("after the refused rollbacks", upgraded)
	harness.Says(t, m.Golem(1, "state", "backup", "/dev/shm/backup").Stderr, log)
	m.Sh("tar -xf /dev/shm/backup -C /var/lib/golem $(basename " + log + ")")
	unpatch(m, 0)
	m.Has("tool=1")

	m.Repo(release("tool", "3"))
	patch(m, 0)
	m.Sh(listLogs + " -delete")
	giveUp(t, m, unpatch(m, 1))
	m.Repo(release("tool", "4"))
	patch(m, 0)
	unpatch(m, 0)
	m.Has("tool=3")
}

func testOwedUndoKeepsItsLog(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(with(release("tool", "3"), func(p *machine.Package) { p.Postinst = "mount --bind -o ro /usr/bin /usr/bin; exit 1\n" }))
	patch(m, 3)
	m.Declare(`directory "/srv/other" {}`)
	m.Apply("--reboot")
	m.Must("umount", "--lazy", "/usr/bin")
	m.Golem(0, "recover")
	m.Has("tool=1")
	if left := m.Sh(listLogs); left != "" {
		t.Errorf("logs are left: %s", left)
	}
}

func testPendingRunWithoutItsLog(t *testing.T, m *machine.Machine) {
	m.Repo(release("tool", "1"))
	m.Declare(`apt "tool" {}`)
	m.Apply("--confirm-within", "1h")
	m.Sh(listLogs + " -delete")
	harness.SaysAll(t, m.Golem(1, "state", "check").Stdout, "is missing", "golem confirm")
	m.Has("tool=1")
	m.Golem(0, "confirm")
	m.Golem(0, "state", "check")
}

func testRecoveryWithoutItsLog(t *testing.T, m *machine.Machine) {
	const killsGolem = "echo 'echo 2' >/srv/edited; kill -KILL $(cat /run/golem.pid)\n"
	outdated(m, "tool")
	m.Repo(
		with(release("tool", "3"), func(p *machine.Package) { p.Postinst = killsGolem }),
		with(release("other", "1"), func(p *machine.Package) { p.Postinst = killsGolem }),
	)
	m.Write("/run/other.hcl", `apt "other" {}`)
	m.Write("/run/kills", killsGolem)
	for _, command := range []string{"upgrade --auto-approve", "apply --auto-approve /run/other.hcl", "try --live --auto-approve -- sh /run/kills"} {
		withFile(t, m, "/srv/edited", "echo 1\n")
		m.Sh(`cd /run; sh -c 'echo $$ >/run/golem.pid; exec golem ` + command + `' >/run/said 2>&1 || [ $? = 137 ] || { cat /run/said; exit 1; }`)
		refuse := func() string { return m.Golem(3, "recover").Stderr }
		withEachDamage(t, m, refuse)
		giveUp(t, m, refuse())
	}
}
