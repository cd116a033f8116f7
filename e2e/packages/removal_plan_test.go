package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestThePlanOfARemovalIsTrue has one host for rules of what a plan says will stay, and of accounts that others came to use.
func TestThePlanOfARemovalIsTrue(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AGroupWithMembersOfOthersStays", Test: testAGroupWithMembersOfOthersStays},
		machine.Rule{Name: "AUserThatACronJobNamesStays", Test: testAUserThatACronJobNamesStays},
		machine.Rule{Name: "ADirectoryThatAScriptEmptiesIsNotSaidToStay", Test: testADirectoryThatAScriptEmptiesIsNotSaidToStay},
		machine.Rule{Name: "ADirectoryWithAManagedConffileIsNotSaidToStay", Test: testADirectoryWithAManagedConffileIsNotSaidToStay},
		machine.Rule{Name: "EachNoteStandsAtItsPackage", Test: testEachNoteStandsAtItsPackage},
		machine.Rule{Name: "NoBackupIsPromisedOfARestoredTemplate", Test: testNoBackupIsPromisedOfARestoredTemplate},
		machine.Rule{Name: "CannotBeUndoneHasOnlyWhatWillStay", Test: testCannotBeUndoneHasOnlyWhatWillStay},
		machine.Rule{Name: "AnEditedFileThatAScriptDeletesIsNotSaidToStay", Test: testAnEditedFileThatAScriptDeletes},
		machine.Rule{Name: "APackageThatLosesItsArchiveIsNamed", Test: testAPackageThatLosesItsArchive},
	)
}

func testAGroupWithMembersOfOthersStays(t *testing.T, m *machine.Machine) {
	p := toy{name: "grpd", traits: []string{"account"}, sloppy: true}.version(1)
	p.Postinst += "getent group shared >/dev/null || addgroup --quiet --system shared\n"
	m.Repo(p)
	m.Declare(aptBlock("grpd", false))
	m.Apply()
	group := m.Sh("useradd joiner; usermod -aG shared joiner; getent group shared")
	said := m.Destroy().Stdout
	harness.Says(t, m.Sh("getent group shared || true"), group)
	if !saysItStays(said, "shared") {
		t.Errorf("the plan does not say that the group shared stays:\n%s", said)
	}
	if m.Run("id", "grpd").Code == 0 {
		t.Errorf("the user grpd, which nothing uses, stayed:\n%s", said)
	}
}

func testAUserThatACronJobNamesStays(t *testing.T, m *machine.Machine) {
	m.Repo(toy{name: "jobd", traits: []string{"account"}, sloppy: true}.version(1))
	m.Declare(aptBlock("jobd", false))
	m.Apply()
	m.Write("/etc/cron.d/mine", "17 * * * * jobd /bin/true\n")
	user := m.Must("id", "jobd")
	said := m.Destroy().Stdout
	harness.Says(t, m.Sh("id jobd || true"), user)
	saysNot(t, said, "jobd goes")
	if !saysItStays(said, "/etc/cron.d/mine") {
		t.Errorf("the plan does not say that jobd stays for its cron job:\n%s", said)
	}
}

// goesUnannounced destroys, and wants a directory gone of which the plan did not say that it stays. "may stay" is true.
func goesUnannounced(t *testing.T, m *machine.Machine, dir string) {
	t.Helper()
	said := m.Destroy().Stdout
	if m.Exists(dir) {
		t.Errorf("%s stayed:\n%s", dir, said)
	}
	saysNot(t, said, dir+" stays")
}

// testADirectoryThatAScriptEmptiesIsNotSaidToStay has a package like molly-guard, which diverts a program into its own directory.
func testADirectoryThatAScriptEmptiesIsNotSaidToStay(t *testing.T, m *machine.Machine) {
	const divert = "dpkg-divert --package guard --divert /usr/lib/guard/stop --rename "
	m.Repo(
		machine.Package{Name: "stop", Files: map[string]string{"/usr/sbin/stop": "#!/bin/sh\necho stopped\n"}},
		machine.Package{
			Name:    "guard",
			Files:   map[string]string{"/usr/sbin/stop": "#!/bin/sh\necho sure?\n", "/usr/lib/guard/guard": "#!/bin/sh\n"},
			Preinst: "mkdir -p /usr/lib/guard\n" + divert + "--add /usr/sbin/stop\n",
			Postrm:  "[ \"$1\" != remove ] || " + divert + "--remove /usr/sbin/stop\n",
		},
	)
	byHand(m, "install stop")
	m.Declare(aptBlock("guard", false))
	m.Apply()
	goesUnannounced(t, m, "/usr/lib/guard")
	harness.Says(t, m.Must("stop"), "stopped")
}

func testADirectoryWithAManagedConffileIsNotSaidToStay(t *testing.T, m *machine.Machine) {
	web := toy{name: "webd", traits: []string{"conffile"}}
	m.Repo(web.version(1))
	m.Declare(aptBlock("webd", false) + "file \"/etc/webd/webd.conf\" { content = \"port = 2\\n\" }\n")
	m.Apply()
	m.Repo(web.version(2))
	byHand(m, "dist-upgrade")
	goesUnannounced(t, m, "/etc/webd")
}

func testEachNoteStandsAtItsPackage(t *testing.T, m *machine.Machine) {
	names := []string{"queued", "proxyd"}
	scroll := ""
	for _, name := range names {
		m.Repo(keeper(name).version(1))
		scroll += aptBlock(name, false)
	}
	m.Declare(scroll)
	m.Apply()
	plan := m.Plan("--destroy")
	for i, name := range names {
		own := ""
		for _, entry := range planEntries(plan) {
			if strings.HasPrefix(entry, "- apt:"+name+" ") {
				own = entry
			}
		}
		harness.Says(t, own, "the user "+name+" goes")
		saysNot(t, own, names[1-i])
	}
}

func testCannotBeUndoneHasOnlyWhatWillStay(t *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(aptBlock("nginx-light", false))
	m.Apply()
	plan := strings.Join(planEntries(m.Destroy().Stdout), "\n")
	m.Same("after destroy", found)
	saysNot(t, strings.ToLower(plan), "cannot be undone")
	saysNot(t, plan, "Data that stays")
	if n := strings.Count(plan, "/var/lib/nginx"); n > 1 {
		t.Errorf("the plan speaks of /var/lib/nginx %d times:\n%s", n, plan)
	}
}

func testAnEditedFileThatAScriptDeletes(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name: "wall", Postinst: "echo default >/etc/user.rules\n",
		Postrm: "DIR=\"/etc\"\nif [ $1 = purge ]; then\n  rm -f $DIR/user.rules\nfi\n",
	})
	m.Declare(aptBlock("wall", false))
	m.Apply()
	m.Sh("echo mine >>/etc/user.rules")
	said := m.Destroy().Stdout
	saysNot(t, said, "may stay")
	harness.Says(t, said, "deletes go to the backups: /etc/user.rules")
	m.BackedUp("/etc/user.rules", "default\nmine\n")
}

func testAPackageThatLosesItsArchive(t *testing.T, m *machine.Machine) {
	key, _ := m.SignedRepo("/srv/repo/vendor", machine.Package{Name: "far", Depends: "farther"}, machine.Package{Name: "farther"},
		machine.Package{Name: "extra"}, machine.Package{Name: "common"})
	m.Repo(machine.Package{Name: "common"})
	m.Write(machine.Site+"/vendor.asc", key)
	m.Declare(`repository "vendor" {
  url    = "file:///srv/repo/vendor/"
  suites = ["./"]
  key    = file("vendor.asc")
}
apt "far" {}`)
	m.Apply()
	saysNot(t, m.Plan("--destroy"), "updates")
	byHand(m, "install extra common")
	a := m.Destroy()
	harness.Says(t, a.Stdout+a.Stderr, "get no more updates: extra.")
}

func testNoBackupIsPromisedOfARestoredTemplate(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name: "copier", Files: map[string]string{"/usr/share/copier/template": "level=low\n"},
		Postinst: "cp /usr/share/copier/template /etc/copier.conf; echo key >/etc/copier.key\n",
	})
	m.Declare(aptBlock("copier", false) + "line \"more\" {\n path = \"/etc/copier.conf\"\n line = \"more=1\"\n}\n")
	m.Apply()
	promised := machine.PlanSection(m.Destroy().Stdout, "Saved to golem backups first")
	saysNot(t, promised, "/etc/copier.conf")
	harness.Says(t, promised, "/etc/copier.key")
	m.BackedUp("/etc/copier.key", "key\n")
}
