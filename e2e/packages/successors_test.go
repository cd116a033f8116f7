package packages

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestPackagesThatAnUpgradeReplaced has one host for rules of packages that got another name or version outside golem.
func TestPackagesThatAnUpgradeReplaced(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ASuccessorKeepsTheKeyThatItUses", Test: testASuccessorKeepsTheKeyThatItUses},
		machine.Rule{Name: "APackageThatAbsorbsItsDependencyKeepsItsKey", Test: testAPackageThatAbsorbsItsDependencyKeepsItsKey},
		machine.Rule{Name: "FollowingARenameKeepsTheSuccessorsFiles", Test: testFollowingARenameKeepsTheSuccessorsFiles},
		machine.Rule{Name: "AProviderSatisfiesTheGlyphOfARenamedPackage", Test: testAProviderSatisfiesTheGlyphOfARenamedPackage},
		machine.Rule{Name: "ASuccessorGoesOrThePlanNamesIt", Test: testASuccessorGoesOrThePlanNamesIt},
		machine.Rule{Name: "AnOriginalThatNoLongerFitsComesFromTheArchive", Test: testAnOriginalThatNoLongerFitsComesFromTheArchive},
		machine.Rule{Name: "ThePlanWarnsOfAnOriginalOlderThanTheArchives", Test: testThePlanWarnsOfAnOriginalOlderThanTheArchives},
		machine.Rule{Name: "AnOvertakenPinStopsOnlyItsLeaf", Test: testAnOvertakenPinStopsOnlyItsLeaf},
		machine.Rule{Name: "ARollbackPastAnOvertakenVersionUndoesTheRest", Test: testARollbackPastAnOvertakenVersionUndoesTheRest},
	)
}

// keeper returns a toy that generates a key, a user and a line in /etc/hosts, and whose purge leaves them.
func keeper(name string) toy {
	return toy{name: name, traits: []string{"key", "account", "line"}, sloppy: true}
}

// keepsItsKey runs the upgrade of a keeper that golem installed. An apply must then leave the key, the user and the line,
// and a destroy must take them away, the key to the backups.
func keepsItsKey(t *testing.T, m *machine.Machine, name string, upgrade func()) {
	t.Helper()
	m.Declare(aptBlock(name, false))
	m.Apply()
	file := "/etc/" + name + "/key"
	key := m.Read(file)
	upgrade()
	before := m.Print()
	saysNot(t, m.Apply().Stdout, "by hand")
	m.Same("after an apply of the unchanged scroll", before)
	m.Holds(file, key)

	harness.Says(t, m.Destroy().Stdout, file)
	m.BackedUp(file, key)
	if left := m.Run("sh", "-c", "grep "+name+" /etc/hosts /etc/passwd; ls -d /etc/"+name).Stdout; left != "" {
		t.Errorf("destroy left:\n%s", left)
	}
}

func testASuccessorKeepsTheKeyThatItUses(t *testing.T, m *machine.Machine) {
	store := keeper("store")
	m.Repo(machine.Package{Name: "store", Version: "1", Depends: "store1"}, store.named("store1", 1))
	keepsItsKey(t, m, "store", func() {
		m.Repo(machine.Package{Name: "store", Version: "2", Depends: "store2"}, store.named("store2", 2, "store1"))
		byHand(m, "dist-upgrade")
		m.Has("store=2", "store2=2")
	})
	m.Has("store-", "store1-", "store2-")
}

func testAPackageThatAbsorbsItsDependencyKeepsItsKey(t *testing.T, m *machine.Machine) {
	vault := keeper("vault")
	m.Repo(machine.Package{Name: "vault", Version: "1", Depends: "vault1"}, vault.named("vault1", 1))
	keepsItsKey(t, m, "vault", func() {
		whole := vault.version(2)
		whole.Replaces = "vault1"
		m.Repo(whole)
		byHand(m, "dist-upgrade", "autoremove --purge")
		m.Has("vault=2", "vault1-")
	})
	m.Has("vault-")
}

func testFollowingARenameKeepsTheSuccessorsFiles(t *testing.T, m *machine.Machine) {
	agent := toy{name: "agent", traits: []string{"conffile", "key", "account"}}
	m.Repo(agent.named("agent4", 4), agent.named("agent5", 5, "agent4"))
	m.Declare(aptBlock("agent4", false))
	m.Apply()
	key := m.Read("/etc/agent/key")
	byHand(m, "install agent5")
	user, conffile := m.Must("id", "agent"), m.Read("/etc/agent/agent.conf")
	m.Declare(aptBlock("agent5", false))
	m.Apply()
	m.Has("agent5=5")
	m.Holds("/etc/agent/key", key)
	m.Holds("/etc/agent/agent.conf", conffile)
	harness.Says(t, m.Sh("id agent || true"), user)
}

func testAProviderSatisfiesTheGlyphOfARenamedPackage(t *testing.T, m *machine.Machine) {
	library := toy{name: "libloop"}
	m.Repo(library.version(1))
	m.Declare(aptBlock("libloop", false))
	m.Apply()
	renamed := library.named("libloopt64", 2, "libloop")
	renamed.Provides = "libloop (= 2)"
	m.Repo(renamed)
	m.RepoDrop("libloop", "1")
	byHand(m, "install libloopt64")
	m.Apply()
	m.Settled()
	m.Has("libloopt64=2")

	said := m.Destroy().Stdout // a person installed the successor
	m.Has("libloopt64=2")
	if !saysItStays(said, "libloopt64") {
		t.Errorf("the plan does not say that libloopt64 stays:\n%s", said)
	}
}

// testASuccessorGoesOrThePlanNamesIt has packages like php-fpm, whose versions can be installed side by side.
func testASuccessorGoesOrThePlanNamesIt(t *testing.T, m *machine.Machine) {
	server := []string{"conffile", "service"}
	m.Repo(machine.Package{Name: "fpm", Version: "1", Depends: "fpm82"}, toy{name: "fpm82", traits: server}.version(1))
	m.Declare(aptBlock("fpm", false))
	m.Apply()
	m.Repo(machine.Package{Name: "fpm", Version: "2", Depends: "fpm84"}, toy{name: "fpm84", traits: server}.version(2))
	byHand(m, "dist-upgrade", "autoremove")
	m.Is("fpm84.service active")
	harness.Says(t, m.Installed("fpm82"), "config-files")
	said := m.Destroy().Stdout
	m.Has("fpm-")
	for _, name := range []string{"fpm82", "fpm84"} {
		left := m.Exists("/etc/" + name)
		named := slices.ContainsFunc(planEntries(said), func(entry string) bool { return hasWord(entry, name) })
		if !named || (left && !saysItStays(said, name)) {
			t.Errorf("%s is %q now, and the plan does not say so:\n%s", name, m.Installed(name), said)
		}
	}
}

func testAnOriginalThatNoLongerFitsComesFromTheArchive(_ *testing.T, m *machine.Machine) {
	release := func(version string) []machine.Package {
		return []machine.Package{
			{Name: "common", Version: version},
			{Name: "editor", Version: version, Depends: "common (= " + version + ")"},
			{Name: "logger", Version: version, Depends: "common (= " + version + ")"},
		}
	}
	m.Repo(append(release("1"), machine.Package{Name: "syslog", Conflicts: "logger"})...)
	byHand(m, "install common editor logger")
	m.Declare("apt \"editor\" { ensure = \"absent\" }\napt \"syslog\" { allow_removal = true }\n")
	m.Apply()
	m.Repo(release("2")...)
	for _, p := range release("1") {
		m.RepoDrop(p.Name, p.Version)
	}
	byHand(m, "dist-upgrade")
	m.Destroy()
	m.Has("common=2", "editor=2", "logger=2", "syslog-")
}

func testThePlanWarnsOfAnOriginalOlderThanTheArchives(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "pager", Version: "7.2"})
	byHand(m, "install pager")
	m.Declare("apt \"pager\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Repo(machine.Package{Name: "pager", Version: "8.4"})
	m.RepoDrop("pager", "7.2")
	harness.SaysAll(t, m.Plan("--destroy"), "7.2", "8.4")
	m.Destroy()
	m.Has("pager=7.2")
}

// overtake has the archive replace version 1.5 of a package by 2.5, as a security update does.
func overtake(m *machine.Machine, name string) {
	m.T.Helper()
	m.Repo(machine.Package{Name: name, Version: "2.5"})
	m.RepoDrop(name, "1.5")
}

// besideANote returns a scroll with a package in one leaf, and the file /etc/note in another.
func besideANote(name, version, note string) string {
	return machine.OneAttempt + strings.NewReplacer("NAME", name, "VERSION", version, "NOTE", note).Replace(`
scroll "package" {
  apt "NAME" { version = "VERSION" }
}
scroll "note" {
  file "/etc/note" { content = "NOTE" }
}
`)
}

func testAnOvertakenPinStopsOnlyItsLeaf(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "pinned", Version: "1.5"})
	m.Declare(besideANote("pinned", "1.5", "first"))
	m.Apply()
	overtake(m, "pinned")
	byHand(m, "dist-upgrade")
	m.Declare(besideANote("pinned", "1.5", "second"))
	harness.Says(t, m.ApplyFails(3), "2.5 is installed")
	m.Holds("/etc/note", "second")
	m.Has("pinned=2.5")
}

func testARollbackPastAnOvertakenVersionUndoesTheRest(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "current", Version: "1.5"})
	m.Declare(besideANote("current", "latest", "first"))
	m.Apply()
	overtake(m, "current")
	m.Declare(besideANote("current", "latest", "second"))
	m.Apply()
	a := m.Run("golem", "rollback", "--auto-approve", "--name", "web")
	if a.Code != 0 && a.Code != 3 { // the package's leaf may stop
		t.Errorf("rollback: exit %d\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	harness.Says(t, a.Stdout+a.Stderr, "current 1.5")
	saysNot(t, a.Stdout+a.Stderr, "<nil>")
	m.Holds("/etc/note", "first")
	m.Has("current=2.5")
}
