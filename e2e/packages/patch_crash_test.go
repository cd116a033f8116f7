package packages

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// crashHost boots a host whose upgrade replaces, adds and drops files, brings a package, and runs tools and a trigger. Each script
// runs the line in /run/at-SCRIPT first, if there is one.
func crashHost(t *testing.T) *machine.Machine {
	m := bootForToys(t, "alder")
	old := toy{name: "alder", traits: []string{"conffile", "trigger", "alternative"}}.version(1)
	old.Files["/usr/share/alder/old/file"] = "1\n"
	next := toy{name: "alder", traits: []string{"conffile", "trigger", "alternative", "account", "line"}, depends: "birch"}.version(2)
	next.Files["/usr/share/alder/new/file"] = "2\n"
	hook := func(script string) string { return "[ ! -e /run/at-" + script + " ] || . /run/at-" + script + "\n" }
	old.Prerm, old.Postrm = hook("prerm")+old.Prerm, hook("postrm")+old.Postrm
	next.Preinst, next.Postinst = hook("preinst"), next.Postinst+hook("postinst")
	base := basePackage(1, "alder")
	base.Postinst += `[ "$1" != triggered ] || ` + hook("trigger")
	m.Repo(old, base)
	byHand(m, "install --reinstall alder base")
	m.Repo(next, toy{name: "birch", traits: []string{"key", "index"}}.version(1))
	m.RepoDrop("alder", "1")
	return m
}

// settles wants the next run to leave dpkg without work, and the host as one of some fingerprints has it.
func settles(m *machine.Machine, when string, prints ...[]string) (which int) {
	m.T.Helper()
	said := m.Golem(0, "recover").Stdout
	m.Sh(`[ -z "$(dpkg --audit)" ] && apt-get -q check`)
	if m.Exists("/var/lib/golem/planroom.db") { // the first run of a host may die before it has a journal
		m.Golem(0, "state", "check")
	}
	now := withoutKeys(m.Print())
	var diffs []string
	for _, want := range prints {
		diffs = append(diffs, harness.Difference(withoutKeys(want), now))
	}
	nearest := slices.MinFunc(diffs, func(a, b string) int { return len(a) - len(b) })
	if nearest != "" {
		m.T.Fatalf("%s, the host is neither as before nor as after:\n%s\n%s", when, nearest, said)
	}
	return slices.Index(diffs, "")
}

// withoutKeys leaves out what each upgrade makes anew: times, and the key of birch.
func withoutKeys(lines []string) []string {
	return slices.DeleteFunc(machine.WithoutTimes(lines), func(line string) bool { return strings.HasPrefix(line, `"/etc/birch/key"`) })
}

// killAt runs golem, and kills it after its n-th call that changes a name, syncs, or waits for a program. It reports false if the
// run had fewer.
func killAt(m *machine.Machine, n int, args ...string) (killed bool) {
	m.T.Helper()
	counts := []uint64{unix.SYS_RENAMEAT2, unix.SYS_RENAMEAT, unix.SYS_UNLINKAT, unix.SYS_MKDIRAT, unix.SYS_FSYNC, unix.SYS_SYNCFS, unix.SYS_WAITID}
	m.TraceUntil(append(args, "--auto-approve", "--quiet"), func(call uint64) bool {
		if slices.Contains(counts, call) {
			n--
		}
		killed = n == 0
		return killed
	})
	return killed
}

// TestAKilledUpgradeOrWayBackSettles kills golem at steps of both ways. Each round has new versions to upgrade to, since an
// unattended run does not repeat one that was taken back.
func TestAKilledUpgradeOrWayBackSettles(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"upgrade", "way back"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			m := crashHost(t)
			before := m.Print()
			patch(m, 0)
			upgraded := m.Print()
			back := func() {
				unpatch(m, 0)
				m.Sh("rm -r /var/lib/golem")
			}
			back()
			for n := range steady.Steps(t, 40, 60) {
				args := []string{"upgrade"}
				if way == "way back" {
					patch(m, 0)
					args = []string{"rollback", "--upgrade"}
				}
				killed := killAt(m, n, args...)
				if settles(m, fmt.Sprintf("after a kill at call %d", n), before, upgraded) == 1 {
					back()
				}
				m.Sh("rm -rf /var/lib/golem")
				if m.Same("after the way back", before); !killed || t.Failed() {
					return
				}
			}
		})
	}
}

// TestAKillWhileOriginalsAreSavedTakesNoFile kills golem when the log has some of the packages' files, and apt has not begun.
func TestAKillWhileOriginalsAreSavedTakesNoFile(t *testing.T) {
	t.Parallel()
	m := crashHost(t)
	before := m.Print()
	killed := false
	m.TraceUntil([]string{"upgrade", "--auto-approve", "--quiet"}, func(call uint64) bool {
		killed = call == unix.SYS_PWRITE64 && m.Sh(`grep -ls '"/var/lib/dpkg/info/alder.list"' /var/lib/golem/*.watched.* || true`) != ""
		return killed
	})
	if !killed {
		t.Fatal("golem saved no originals")
	}
	settles(m, "after the kill", before)
}

func TestTheBackupOfDpkgsStatusIsSavedOnce(t *testing.T) {
	t.Parallel()
	m := crashHost(t)
	const backup = "/var/lib/dpkg/status-old"
	before := m.Read(backup)
	m.Golem(0, "upgrade", "--auto-approve")
	if entries := m.Sh(`grep -acF '"` + backup + `"' /var/lib/golem/*.watched.*`); entries != "2\n" {
		t.Errorf("the log has %q entries of it, want an original and a result", entries)
	}
	m.Golem(0, "rollback", "--upgrade", "--auto-approve")
	m.Holds(backup, before)
}

func TestAKilledUndoStillTakesAKernelOutOfTheMenu(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	outdated(m, "linux-image-any")
	m.Repo(with(release("linux-image-any", "2"), func(p *machine.Package) { p.Files["/boot/vmlinuz-9.9"], p.Postinst = "kernel", "exit 1\n" }))
	m.Write("/etc/kernel/postrm.d/zz-menu", "#!/bin/sh\nif mkdir /run/once; then pkill -KILL -x golem; else echo \"$DEB_MAINT_PARAMS $1\" >>/run/menu; fi\n")
	m.Sh("chmod 755 /etc/kernel/postrm.d/zz-menu; golem upgrade --auto-approve >/dev/null 2>&1 || [ $? = 137 ]")
	m.Golem(0, "recover")
	m.Has("linux-image-any=1")
	m.Holds("/run/menu", "remove 9.9\n")
}

// TestAnUpgradeThatDiesWithDpkgSettles ends golem, apt, dpkg and the listener at once, in each script.
func TestAnUpgradeThatDiesWithDpkgSettles(t *testing.T) {
	t.Parallel()
	m := crashHost(t)
	before := m.Print()
	scripts := []string{"postrm", "trigger", "prerm", "preinst", "postinst"}
	for _, i := range steady.First(t, 2*len(scripts), 2) {
		script, byHandFirst := scripts[i%len(scripts)], i%2 == 1
		m.Write("/run/at-"+script, "touch /run/there; sleep infinity\n")
		m.Must("systemd-run", "--quiet", "--collect", "--unit=patch", "golem", "upgrade", "--auto-approve")
		m.Until("dpkg runs the "+script, func() bool { return m.Exists("/run/there") })
		m.Sh("systemctl kill --signal=KILL patch; rm /run/there /run/at-" + script)
		m.Until("all are dead", func() bool { return m.Active("patch.service") == "inactive" })
		if byHandFirst { // as a person does who finds dpkg interrupted
			m.Sh("DEBIAN_FRONTEND=noninteractive dpkg --configure -a || true")
		}
		harness.Says(t, m.Golem(0, "plan", "--upgrade").Stdout, "was interrupted")
		when := fmt.Sprintf("after a kill in the %s (finished by hand: %t)", script, byHandFirst)
		if !byHandFirst {
			harness.Says(t, unpatch(m, 0), "Recovered")
		}
		settles(m, when, before)
	}
	patch(m, 0) // an interrupted upgrade is repeated
	m.Has("alder=2", "birch=1")
}

func TestAnUpgradeThatFailsAfterItsRebootGoesBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(daemon("app", "1", serves("app", "1")))
	byHand(m, "install app")
	next := daemon("app", "2", "[ -e /run/reboot-required ] || exit 1\n"+serves("app", "2"))
	next.Postinst = "touch /run/reboot-required\n" + next.Postinst
	m.Repo(next)
	m.Reboot()
	runsVersion(m, "app", "1")
	before := m.Print()
	m.Start("golem", "upgrade", "--auto-approve", "--reboot")
	m.ComeBackTwice()
	m.Until("the checks are over", func() bool {
		return m.Sh("{ ls /etc/systemd/system; systemctl list-units --all; } | grep golem-reboot || true") == ""
	})
	runsVersion(m, "app", "1")
	m.SameButTimes("after the second reboot", before)
	harness.Says(t, patch(m, 1, "--reboot"), "does not repeat it")
}
