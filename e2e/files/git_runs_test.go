package files

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestCheckoutsFollowTheRun(t *testing.T) {
	t.Parallel()
	machine.GitRules(t,
		machine.Rule{Name: "APlanListsTheCommitsAndLeavesTheCheckout", Test: testAPlanListsTheCommitsAndLeavesTheCheckout},
		machine.Rule{Name: "ThePlanAndStatusNameEdits", Test: testThePlanAndStatusNameEdits},
		machine.Rule{Name: "ASubjectStaysText", Test: testASubjectStaysText},
		machine.Rule{Name: "ASlowSourceLeavesTheIDs", Test: testASlowSourceLeavesTheIDs},
		machine.Rule{Name: "ADescriptionReplacesTheCommandLine", Test: testADescriptionReplacesTheCommandLine},
		machine.Rule{Name: "OutputStaysWithItsRevision", Test: testOutputStaysWithItsRevision},
		machine.Rule{Name: "OutputReachesTheCallerAndOutlivesACrash", Test: testOutputReachesTheCallerAndOutlivesACrash},
		machine.Rule{Name: "AGigabyteOfOutputCostsNoMemory", Test: testAGigabyteOfOutputCostsNoMemory},
		machine.Rule{Name: "RollbackReturnsToTheCommit", Test: testRollbackReturnsToTheCommit},
		machine.Rule{Name: "TheTimerDoesNotBringARolledBackCommitBack", Test: testTheTimerDoesNotBringARolledBackCommitBack},
		machine.Rule{Name: "ANewCommitIsAChangeAndNoRepair", Test: testANewCommitIsAChangeAndNoRepair},
		machine.Rule{Name: "ACheckoutAndAHomeFollowAMovedDirectory", Test: testACheckoutAndAHomeFollowAMovedDirectory},
		machine.Rule{Name: "ADeployKeyMayComeInTheSameRun", Test: testADeployKeyMayComeInTheSameRun},
		machine.Rule{Name: "SubmodulesFollowTheirCheckout", Test: testSubmodulesFollowTheirCheckout},
		machine.Rule{Name: "AFoundClonesSubmodulesComeBack", Test: testAFoundClonesSubmodulesComeBack},
		machine.Rule{Name: "AnUpgradeOfGolemChecksOutNoSubmodule", Test: testAnUpgradeOfGolemChecksOutNoSubmodule},
		machine.Rule{Name: "ANewTagOnTheSameCommitIsFetched", Test: testANewTagOnTheSameCommitIsFetched},
		machine.Rule{Name: "AShortCommitIDIsAVersion", Test: testAShortCommitIDIsAVersion},
		machine.Rule{Name: "AWholeRefIsAVersion", Test: testAWholeRefIsAVersion},
		machine.Rule{Name: "ThePlanNamesANewSource", Test: testThePlanNamesANewSource},
		machine.Rule{Name: "ASubmoduleFollowsItsNewURL", Test: testASubmoduleFollowsItsNewURL},
		machine.Rule{Name: "GitFindsItsSettingsWithoutHOME", Test: testGitFindsItsSettingsWithoutHOME},
	)
}

func testThePlanAndStatusNameEdits(t *testing.T, m *machine.Machine) {
	m.Push("echo 1 >gone")
	m.Apply()
	inApp(m, "touch untracked")
	if said := m.Plan() + m.Golem(0, "status").Stdout; strings.Contains(said, "local changes") {
		t.Errorf("an untracked file counts as an edit:\n%s", said)
	}
	inApp(m, "rm untracked gone; echo mine >f")
	for _, said := range []string{m.Plan("--detailed-exitcode"), m.Apply().Stdout, m.Golem(3, "status").Stdout} {
		t.Log(said)
		harness.Says(t, said, "local changes in f, gone")
	}
	harness.Says(t, m.Golem(3, "status", "--json").Stdout, `"drift"`)
	inApp(m, "grep -x mine f; git checkout -q gone; git update-index --assume-unchanged f")
	m.Golem(0, "status")
	inApp(m, "git update-index --no-assume-unchanged f; git checkout -q .")
}

func testRollbackReturnsToTheCommit(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Push("echo 2 >f")
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	inApp(m, "grep -x 1 f")
	m.Push("echo 3 >f")
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", "--to", "1", machine.Site).Stdout, "No changes.")
	m.Destroy()
	m.Golem(0, "rollback", "--auto-approve", "--to", "2", machine.Site)
	inApp(m, "grep -x 2 f")
}

func testTheTimerDoesNotBringARolledBackCommitBack(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Push("echo 2 >f")
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	harness.Says(t, m.Golem(3, "apply", "--auto-approve", "--no-repeat", machine.Site).Stdout, "somebody rolled this version back")
	inApp(m, "grep -x 1 f")
	m.Push("echo 3 >f")
	m.Golem(0, "apply", "--auto-approve", "--no-repeat", machine.Site)
	inApp(m, "grep -x 3 f")
}

func testANewCommitIsAChangeAndNoRepair(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Push("echo 2 >f")
	harness.Says(t, m.Plan("--drift"), "1 in the scroll, 0 on the host, 0 in both")
	harness.SaysAll(t, m.Apply().Stdout, "~ git:/srv/app change commit", "1 changed")
	inApp(m, "git checkout -q HEAD~")
	harness.Says(t, m.Plan(), "! git:/srv/app repair commit")
}

func testADeployKeyMayComeInTheSameRun(t *testing.T, m *machine.Machine) {
	m.Write("/root/keyed", `test -e /srv/other || { echo "Permission denied (publickey)." >&2; exit 255; }; for last; do :; done; exec sh -c "$last"`)
	m.Sh("git config --global core.sshCommand 'sh /root/keyed'")
	const key, checkout = "file \"/srv/other\" { content = \"key\" }\n", "git \"/srv/app\" { source = \"localhost:/srv/up\" }\n"
	m.Declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n" + checkout + "}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Permission denied") // the file of an unrelated leaf is no reason to hope
	m.Declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n  needs = [\"a\"]\n" + checkout + "}\n")
	harness.Says(t, m.Plan(), "commit known during the run, after file:/srv/other")
	m.Declare(key + checkout)
	m.Apply()
	inApp(m, "grep -x 1 f")
	m.Settled()
}

// addSubmodule gives /srv/up the submodule "sub", from /srv/app-sub.
func addSubmodule(m *machine.Machine) {
	m.T.Helper()
	m.Sh("git clone -q /srv/up /srv/app-sub")
	m.Push("git -c protocol.file.allow=always submodule -q add ../app-sub sub")
}

// moveSubmodule has /srv/up name a new commit of its submodule.
func moveSubmodule(m *machine.Machine, text string) {
	m.T.Helper()
	m.Push("echo " + text + " >../app-sub/f; git -C ../app-sub commit -qam more; git -C sub pull -q")
}

func testSubmodulesFollowTheirCheckout(t *testing.T, m *machine.Machine) {
	addSubmodule(m)
	m.Apply()
	inApp(m, `grep -x 1 sub/f; test -z "$(git status --porcelain)"; git submodule status | grep '^ '`)
	m.Settled()
	moveSubmodule(m, "2")
	harness.Says(t, m.Apply().Stdout, "its submodules follow")
	inApp(m, "grep -x 2 sub/f; git -C sub checkout -q HEAD~")
	harness.Says(t, m.Apply().Stdout, "the submodule sub is at another commit")
	inApp(m, "grep -x 2 sub/f; echo mine >sub/f; git -C sub stash -q")
	harness.Says(t, m.Plan("--destroy"), "it stays, since it holds a stash (in the submodule sub)")
	inApp(m, "rm -r sub/.git sub/* sub/.gitignore")
	harness.Says(t, m.Apply().Stdout, "the submodule sub is not checked out")

	m.Push("git rm -qf sub")
	m.Apply()
	inApp(m, "test ! -e sub")
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	inApp(m, "grep -x 2 sub/f")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testAFoundClonesSubmodulesComeBack(t *testing.T, m *machine.Machine) {
	addSubmodule(m)
	m.Sh("git clone -q /srv/up /srv/app")
	const state = "cat .git/config; ls -A sub"
	before := inApp(m, state)
	m.Apply()
	inApp(m, "grep -x 1 sub/f")
	m.Destroy()
	if now := inApp(m, state); now != before {
		t.Errorf("the checkout has\n%s\nwant\n%s", now, before)
	}

	inApp(m, "git -c protocol.file.allow=always submodule -q update --init; echo mine >sub/same")
	for _, text := range []string{"2", "3"} {
		moveSubmodule(m, text)
		m.Apply()
		inApp(m, "grep -x "+text+" sub/f")
	}
	m.Destroy()
	harness.Says(t, inApp(m, "git branch --show-current; cat sub/f sub/same"), "main 1 mine")
}

func testAnUpgradeOfGolemChecksOutNoSubmodule(t *testing.T, m *machine.Machine) {
	machine.NeedReleased(t)
	addSubmodule(m)
	applyAsReleased(m)
	m.Settled()
	moveSubmodule(m, "2")
	m.Apply()
	inApp(m, "grep -x 2 sub/f")
}

func testANewTagOnTheSameCommitIsFetched(t *testing.T, m *machine.Machine) {
	m.Apply()
	m.Sh("git -C /srv/up tag v2")
	m.Declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  version = \"v2\"\n}\n")
	harness.Says(t, m.Apply().Stdout, "fetches the tag v2")
	inApp(m, "git rev-parse --verify refs/tags/v2")
	m.Settled()
}

func testGitFindsItsSettingsWithoutHOME(_ *testing.T, m *machine.Machine) {
	m.Sh("git config --global url./srv/.insteadOf /short/")
	m.Declare("git \"/srv/app\" { source = \"/short/up\" }\n")
	m.Sh("env -u HOME golem apply --auto-approve " + machine.Site)
	inApp(m, "grep -x 1 f")
}

func declareVersion(m *machine.Machine, version string) {
	m.T.Helper()
	m.Declare(machine.OneAttempt + "git \"/srv/app\" {\n  source = \"file:///srv/up\"\n  version = \"" + strings.TrimSpace(version) + "\"\n}\n")
}

func testAShortCommitIDIsAVersion(t *testing.T, m *machine.Machine) {
	for _, text := range []string{"2", "3"} { // a clone, then a move to a commit that it lacks
		m.Push("echo " + text + " >f")
		declareVersion(m, m.Sh("git -C /srv/up rev-parse --short=7 HEAD"))
		m.Push("echo newer >f")
		harness.Says(t, m.Apply().Stdout, "the run looks for the commit")
		inApp(m, "grep -x "+text+" f")
	}
	m.Sh("mv /srv/up /srv/app-away")
	harness.Says(t, m.Plan(), "No changes.")
	m.Sh("mv /srv/app-away /srv/up")
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	inApp(m, "grep -x 2 f")

	declareVersion(m, "abcdef0")
	harness.Says(t, m.ApplyFails(3), "write the whole commit id")
	declareVersion(m, "abcde")
	harness.Says(t, m.ApplyFails(1), "A commit id needs at least 7 digits")
	m.Sh("git -C /srv/up branch abcdef0 v1")
	declareVersion(m, "abcdef0")
	m.Apply()
	inApp(m, "grep -x 1 f")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testAWholeRefIsAVersion(t *testing.T, m *machine.Machine) {
	m.Push("git checkout -q --detach; echo pull >f")
	m.Push("git update-ref refs/pull/7/head HEAD; git checkout -q main; echo 2 >f")
	m.Sh("git -C /srv/up branch v1")
	for _, c := range [][2]string{{"HEAD", "2"}, {"refs/tags/v1", "1"}, {"v1", "2"}, {"refs/pull/7/head", "pull"}} {
		declareVersion(m, c[0])
		m.Apply()
		inApp(m, "grep -x "+c[1]+" f")
	}
	declareVersion(m, "origin/main")
	harness.Says(t, m.ApplyFails(1), `as the repository itself does: "main"`)
	m.Destroy()
	m.Sh("test ! -e /srv/app; git init -q /srv/app-empty")
	m.Declare("git \"/srv/app\" { source = \"/srv/app-empty\" }\n")
	harness.Says(t, m.ApplyFails(1), "has no default branch")
}

func testThePlanNamesANewSource(t *testing.T, m *machine.Machine) {
	m.Sh("git clone -q /srv/up /srv/app-old; git clone -q /srv/app-old /srv/app")
	m.Apply()
	harness.Says(t, m.Destroy().Stdout, "restore its original branch and source")
	m.Push("echo 2 >f")
	harness.Says(t, m.Plan(), "; comes from /srv/up now")
}

func testASubmoduleFollowsItsNewURL(t *testing.T, m *machine.Machine) {
	addSubmodule(m)
	m.Apply()
	m.Sh("mv /srv/app-sub /srv/app-moved; cd /srv/app-moved; echo 2 >f; git commit -qam more")
	m.Push("git submodule -q set-url sub ../app-moved; git -C sub pull -q")
	m.Apply()
	harness.Says(t, inApp(m, "cat sub/f; git -C sub remote get-url origin"), "2 /srv/app-moved")
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	harness.Says(t, inApp(m, "cat sub/f; git -C sub remote get-url origin"), "1 /srv/app-sub")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testACheckoutAndAHomeFollowAMovedDirectory(t *testing.T, m *machine.Machine) {
	m.Declare(machine.AppCheckout + `user "ops" {}
git "/home/dep/src/app" { source = "/srv/up" }
line "path" {
  path = "/home/ops/.profile"
  line = "PATH=/opt/bin"
}
`)
	m.Apply()
	m.Sh("mkdir /data; mount -t tmpfs -o mode=755 disk /data; mv /home /srv/app /data; ln -s /data/home /home; ln -s /data/app /srv/app")
	defer m.Sh("rm /home; mv /data/home /home; umount /data; rmdir /data")
	m.Push("echo 2 >f")
	harness.Says(t, m.Apply().Stdout, "/home has moved to /data/home")
	m.Settled()
	m.Sh("grep -x 2 /data/app/f; grep -x 2 /data/home/dep/src/app/f")
	harness.Says(t, m.Destroy().Stdout, "the link /srv/app leads to it")
	m.Sh(`test -L /srv/app; test -d /srv/app; test -z "$(ls -A /srv/app/)"; test ! -e /home/dep/src; test ! -e /home/ops; ! id ops`)
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	m.Sh("grep -x 2 /data/app/f; grep -x 2 /data/home/dep/src/app/f")
	m.Destroy()
	m.Golem(0, "state", "check")
}
