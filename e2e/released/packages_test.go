package released

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// withUpgradesAndModules are the releases that have golem upgrade and the modules. The first one's journal does not list its logs.
var withUpgradesAndModules = []string{"245d7e80", "3ab9d3d7", "30cfcca3", "59baf30f", "914d66eb", "552d565e", "0f131158", "7aef70b4"}

// A log has dpkg's whole status, and fits only its own host. So the released golem makes each upgrade in the test.
func TestTheUpgradesOfAReleasedGolemAreRolledBack(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	for _, release := range withUpgradesAndModules {
		t.Run(release, func(t *testing.T) { rollBackUpgradesOf(t, release) })
	}
}

func rollBackUpgradesOf(t *testing.T, release string) {
	m := machine.Boot(t)
	installReleased(m, release)
	m.Repo(webd("1"), machine.Package{Name: "webd-lib"})
	m.Sh("apt-get install -y -qq webd")
	m.Repo(webd("2"))
	m.RepoDrop("webd", "1")
	found := m.Print()
	for _, rule := range []machine.Rule{
		{Name: "finished", Test: finishedUpgradeIsRolledBack},
		{Name: "and stays barred", Test: rolledBackUpgradeStaysBarred},
		{Name: "from a backup", Test: upgradeIsRolledBackFromABackup},
		{Name: "killed", Test: killedUpgradeIsRecovered},
		{Name: "with its undo owed", Test: owedUpgradeIsRecovered},
	} {
		t.Run(rule.Name, func(t *testing.T) {
			m := *m
			m.T = t
			m.Sh("rm -rf /var/lib/golem")
			rule.Test(t, &m)
			m.Has("webd=1", "webd-lib")
			m.Is("webd.service active")
			m.Same("after the rollback", found)
			m.Golem(0, "state", "check")
			m.Golem(0, "recover")
			if files := m.Must("ls", "/var/lib/golem"); strings.Contains(files, ".watched.") {
				t.Errorf("a log is left:\n%s", files)
			}
		})
	}
}

// postinstHook is a script that the next postinst of webd runs at its end.
const postinstHook = "/dev/shm/postinst"

// webd is a service with a program, a configuration file and a generated file. Version 2 brings another package.
func webd(version string) machine.Package {
	p := machine.UnitPackage("webd")
	p.Version, p.Conffiles = version, []string{"/etc/webd.conf"}
	p.Files["/usr/lib/webd/program"], p.Files["/etc/webd.conf"] = version+"\n", version+"\n"
	p.Postinst += "\necho " + version + " >/etc/webd.generated\n[ ! -e " + postinstHook + " ] || . " + postinstHook + "\n"
	if version == "2" {
		p.Depends += ", webd-lib"
	}
	return p
}

func finishedUpgradeIsRolledBack(t *testing.T, m *machine.Machine) {
	m.Must(oldGolem, "upgrade", "--auto-approve")
	m.Has("webd=2", "webd-lib=1.0")
	m.Golem(0, "state", "check")
	for _, args := range [][]string{{"state", "export"}, {"history", "--json"}} {
		releasedAnswer{Args: args, Output: m.Must(append([]string{oldGolem}, args...)...)}.compare(t, m.Golem(0, args...).Stdout)
	}
	m.Declare(`file "/etc/between" { content = "" }`) // a run clears the logs that nothing needs
	m.Apply()
	m.Destroy()
	m.Golem(0, "rollback", "--upgrade", "--auto-approve")
}

func rolledBackUpgradeStaysBarred(t *testing.T, m *machine.Machine) {
	m.Must(oldGolem, "upgrade", "--auto-approve")
	m.Must(oldGolem, "rollback", "--upgrade", "--auto-approve")
	harness.Says(t, m.Golem(1, "upgrade", "--auto-approve").Stderr, "does not repeat it")
}

func upgradeIsRolledBackFromABackup(_ *testing.T, m *machine.Machine) {
	const backup = "/srv/repo/released/backup"
	m.Must(oldGolem, "upgrade", "--auto-approve")
	m.Golem(0, "state", "backup", backup)
	m.Sh("rm -r /var/lib/golem")
	m.Golem(0, "state", "restore", backup)
	m.Golem(0, "rollback", "--upgrade", "--auto-approve")
}

// breakUpgrade has the released golem upgrade the host, while webd's postinst ends with a script.
func breakUpgrade(m *machine.Machine, script string) {
	m.T.Helper()
	m.Write(postinstHook, "rm "+postinstHook+"\n"+script+"\n")
	if a := m.Run("sh", "-c", "echo $$ >/dev/shm/golem.pid; exec "+oldGolem+" upgrade --auto-approve"); a.Code == 0 {
		m.T.Fatalf("the upgrade did not fail:\n%s", a.Stdout)
	}
	m.Holds("/usr/lib/webd/program", "2\n")
}

func killedUpgradeIsRecovered(t *testing.T, m *machine.Machine) {
	breakUpgrade(m, "kill -9 $(cat /dev/shm/golem.pid)")
	harness.Says(t, m.Golem(0, "recover").Stdout, "was interrupted")
}

func owedUpgradeIsRecovered(t *testing.T, m *machine.Machine) {
	breakUpgrade(m, "mount -n --bind -o ro /usr/lib/webd /usr/lib/webd; exit 1")
	m.Must("umount", "-n", "/usr/lib/webd")
	harness.Says(t, m.Golem(0, "recover").Stdout, "Undone now")
}
