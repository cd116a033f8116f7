package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestARemovalThatFailsStopsOnlyItsLeaf has one host for rules of scripts that fail, and of a journal's disk that is full.
func TestARemovalThatFailsStopsOnlyItsLeaf(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "APackageWithoutAFileOutlivesItsFailingScript", Test: testAPackageWithoutAFileOutlivesItsFailingScript},
		machine.Rule{Name: "AScriptThatAlwaysFailsLeavesNothingHalfInstalled", Test: testAScriptThatAlwaysFailsLeavesNothingHalfInstalled},
		machine.Rule{Name: "AVersionWithoutAFileOutlivesAFailingUpgrade", Test: testAVersionWithoutAFileOutlivesAFailingUpgrade},
		machine.Rule{Name: "AKeyStaysThatTheJournalHasNoRoomFor", Test: testAKeyStaysThatTheJournalHasNoRoomFor},
		machine.Rule{Name: "AFullDiskDoesNotStopTheUndoOfAPurge", Test: testAFullDiskDoesNotStopTheUndoOfAPurge},
		machine.Rule{Name: "AStuckUndoIsSaidOnce", Test: testAStuckUndoIsSaidOnce},
		machine.Rule{Name: "AHalfConfiguredPackageIsNamedOnce", Test: testAHalfConfiguredPackageIsNamedOnce},
	)
}

// besideAnother declares a package, and another one in a leaf that a destroy takes later.
func besideAnother(m *machine.Machine, p machine.Package) {
	m.T.Helper()
	m.Repo(p, machine.Package{Name: "other"})
	m.Declare("scroll \"b\" {\n" + aptBlock("other", false) + "}\nscroll \"a\" {\n" + aptBlock(p.Name, false) + "}\n")
	m.Apply()
}

// saysOnce wants a cause once in the progress of a run, and once in its report.
func saysOnce(t *testing.T, a harness.Answer, cause string) {
	t.Helper()
	_, run, _ := strings.Cut(a.Stdout, "\nPlan: ")
	_, run, _ = strings.Cut(run, "\n\n")
	progress, report, _ := strings.Cut(run, "\n\n")
	for _, text := range []string{progress, report + a.Stderr} {
		if n := strings.Count(strings.Join(strings.Fields(text), " "), cause); n != 1 {
			t.Errorf("%q is said %d times in:\n%s", cause, n, text)
		}
	}
}

// stopsItsLeaf destroys the scroll of besideAnother. It wants only the other package gone, and nothing left to recover.
func stopsItsLeaf(t *testing.T, m *machine.Machine, cause string) {
	t.Helper()
	before := m.Print()
	saysOnce(t, m.Golem(3, machine.DestroySite...), cause)
	m.Has("other-")
	m.Sh(`[ -z "$(dpkg --audit)" ]`)
	harness.Says(t, m.Golem(0, "recover").Stdout, "Nothing to recover")
	m.Apply()
	m.SameButTimes("after the failed destroy and an apply", before)
}

// refuses is a line of a script that fails as long as the file /run/refuse exists.
const refuses = "[ ! -e /run/refuse ] || { echo it is no good >&2; exit 1; }\n"

func testAPackageWithoutAFileOutlivesItsFailingScript(t *testing.T, m *machine.Machine) {
	p := toy{name: "signer", traits: []string{"conffile", "key", "service"}}.version(1)
	p.Files["/usr/share/signer/"+strings.Repeat("long", 40)] = "a name that plain tar has no room for\n"
	p.Postrm += `[ "$1" != remove ] || ` + refuses
	besideAnother(m, p)
	m.RepoDrop("signer", "1")
	m.Write("/run/refuse", "")
	harness.Says(t, m.Plan("--destroy"), "signer 1 could not be brought back")
	stopsItsLeaf(t, m, "it is no good")

	// dpkg still tells an edit from the package's own text.
	m.Write("/etc/signer/signer.conf", "port = 2\n")
	m.Golem(3, machine.DestroySite...)
	m.Repo(toy{name: "signer", traits: []string{"conffile", "key", "service"}}.version(2))
	byHand(m, "install signer")
	m.Holds("/etc/signer/signer.conf", "port = 2\n")
	m.Must("rm", "/run/refuse")
	m.Destroy()
	m.Has("signer-")
}

func testAScriptThatAlwaysFailsLeavesNothingHalfInstalled(t *testing.T, m *machine.Machine) {
	p := toy{name: "sealer", traits: []string{"conffile", "key"}}.version(1)
	p.Postrm += refuses
	besideAnother(m, p)
	m.Write("/run/refuse", "")
	stopsItsLeaf(t, m, "it is no good")
	m.Must("rm", "/run/refuse")
	m.Destroy()
	m.Has("sealer-")
}

// testAStuckUndoIsSaidOnce has a package that can be neither installed nor removed, in one transaction with another.
func testAStuckUndoIsSaidOnce(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "jam", Postinst: refuses, Postrm: refuses}, machine.Package{Name: "other"})
	m.Write("/run/refuse", "")
	m.Declare(aptBlock("jam", false) + aptBlock("other", false))
	for _, run := range []string{"that gets stuck", "after it"} {
		said := strings.Join(strings.Fields(m.Golem(3, machine.ApplySite...).Stdout), " ")
		for _, part := range []string{"bring packages back", "post-removal script", "undo apt:jam and apt:other:", "hint: the next run tries again"} {
			if n := strings.Count(said, part); n != 1 {
				t.Errorf("the run %s says %q %d times:\n%s", run, part, n, said)
			}
		}
	}
	m.Must("rm", "/run/refuse")
	m.Golem(0, "recover")
	m.Has("jam-", "other-")
}

func testAVersionWithoutAFileOutlivesAFailingUpgrade(_ *testing.T, m *machine.Machine) {
	y := toy{name: "tool", traits: []string{"conffile"}}
	broken := y.version(2)
	broken.Postinst += "exit 1\n"
	m.Repo(y.version(1))
	byHand(m, "install tool")
	m.Repo(broken)
	m.RepoDrop("tool", "1")
	found := m.Print()
	m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + `apt "tool" { version = "2" }`)
	m.ApplyFails(3)
	m.SameButTimes("after the failed upgrade", found)
}

// onASmallDisk gives the journal a disk of its own, until the test ends. leave fills that up to some kilobytes.
func onASmallDisk(t *testing.T, m *machine.Machine) (leave func(kB int)) {
	m.Sh("mkdir -p /var/lib/golem; mount -t tmpfs -o size=32m,mode=700 tmpfs /var/lib/golem")
	t.Cleanup(func() { m.Must("umount", "/var/lib/golem") })
	return func(kB int) {
		m.Sh(fmt.Sprintf("cd /var/lib/golem; rm -f fill; fallocate -l $(($(df --output=avail . | tail -1) - %d))K fill", kB))
	}
}

func testAKeyStaysThatTheJournalHasNoRoomFor(t *testing.T, m *machine.Machine) {
	leave := onASmallDisk(t, m)
	p := toy{name: "vault", traits: []string{"key"}}.version(1)
	p.Postinst += "[ -e /etc/vault/large.key ] || head -c 2M /dev/urandom >/etc/vault/large.key\n"
	besideAnother(m, p)
	key := m.Read("/etc/vault/large.key")
	for _, kB := range []int{1500, 3500} { // no room for it in the log, and none in the journal after that
		leave(kB)
		stopsItsLeaf(t, m, "no space left")
	}
	leave(6000)
	m.Destroy()
	m.BackedUp("/etc/vault/large.key", key)
}

// testAFullDiskDoesNotStopTheUndoOfAPurge has a script that deletes files of which no plan can know.
func testAFullDiskDoesNotStopTheUndoOfAPurge(t *testing.T, m *machine.Machine) {
	leave := onASmallDisk(t, m)
	p := toy{name: "sweeper", traits: []string{"key"}}.version(1)
	p.Postrm += `[ "$1" != purge ] || rm -r /srv/older` + "\n"
	m.Sh("mkdir /srv/older; head -c 2M /dev/urandom | split -b 64K - /srv/older/")
	besideAnother(m, p)
	for _, kB := range []int{1500, 3500} {
		leave(kB)
		stopsItsLeaf(t, m, "no space left on the journal's disk")
	}
	m.Must("rm", "/var/lib/golem/fill")
	m.Destroy()
}

func testAHalfConfiguredPackageIsNamedOnce(t *testing.T, m *machine.Machine) {
	y := toy{name: "halfd", traits: []string{"key"}}
	m.Repo(y.version(1))
	m.Declare("scroll \"b\" {\nfile \"/etc/other\" { content = \"x\" }\n}\nscroll \"a\" {\n" + aptBlock("halfd", false) + "}\n")
	m.Apply()
	key, broken := m.Read("/etc/halfd/key"), y.version(2)
	broken.Postinst += refuses
	m.Repo(broken)
	m.Sh("touch /run/refuse; ! " + aptGet + "install halfd")
	saysOnce(t, m.Golem(3, machine.DestroySite...), "half done: halfd")
	m.Holds("/etc/halfd/key", key)
	m.Sh("[ ! -e /etc/other ]; rm /run/refuse; dpkg --configure -a")
	m.Destroy()
	m.Has("halfd-")
}
