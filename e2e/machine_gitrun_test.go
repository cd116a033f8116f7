package e2e

import (
	"strings"
	"testing"
)

func TestCheckoutsFollowTheRun(t *testing.T) {
	t.Parallel()
	gitRules(t,
		rule{"RollbackReturnsToTheCommit", testRollbackReturnsToTheCommit},
		rule{"ADeployKeyMayComeInTheSameRun", testADeployKeyMayComeInTheSameRun},
		rule{"SubmodulesFollowTheirCheckout", testSubmodulesFollowTheirCheckout},
		rule{"AFoundClonesSubmodulesComeBack", testAFoundClonesSubmodulesComeBack},
		rule{"AnUpgradeOfGolemChecksOutNoSubmodule", testAnUpgradeOfGolemChecksOutNoSubmodule},
		rule{"ANewTagOnTheSameCommitIsFetched", testANewTagOnTheSameCommitIsFetched},
		rule{"AShortCommitIDIsAVersion", testAShortCommitIDIsAVersion},
		rule{"AWholeRefIsAVersion", testAWholeRefIsAVersion},
		rule{"ThePlanNamesANewSource", testThePlanNamesANewSource},
		rule{"ASubmoduleFollowsItsNewURL", testASubmoduleFollowsItsNewURL},
		rule{"GitFindsItsSettingsWithoutHOME", testGitFindsItsSettingsWithoutHOME},
	)
}

func testRollbackReturnsToTheCommit(t *testing.T, m *machine) {
	m.apply()
	m.push("echo 2 >f")
	m.apply()
	m.golem(0, "rollback", "--auto-approve", site)
	m.inApp("grep -x 1 f")
	m.push("echo 3 >f")
	says(t, m.golem(0, "rollback", "--auto-approve", "--to", "1", site).stdout, "No changes.")
	m.destroy()
	m.golem(0, "rollback", "--auto-approve", "--to", "2", site)
	m.inApp("grep -x 2 f")
}

func testADeployKeyMayComeInTheSameRun(t *testing.T, m *machine) {
	m.write("/root/keyed", `test -e /srv/other || { echo "Permission denied (publickey)." >&2; exit 255; }; for last; do :; done; exec sh -c "$last"`)
	m.sh("git config --global core.sshCommand 'sh /root/keyed'")
	const key, checkout = "file \"/srv/other\" { content = \"key\" }\n", "git \"/srv/app\" { source = \"localhost:/srv/up\" }\n"
	m.declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n" + checkout + "}\n")
	says(t, m.golem(1, "plan", site).stderr, "Permission denied") // the file of an unrelated leaf is no reason to hope
	m.declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n  needs = [\"a\"]\n" + checkout + "}\n")
	says(t, m.plan(), "commit known during the run, after file:/srv/other")
	m.declare(key + checkout)
	m.apply()
	m.inApp("grep -x 1 f")
	m.settled()
}

// addSubmodule gives /srv/up the submodule "sub", from /srv/app-sub.
func (m *machine) addSubmodule() {
	m.t.Helper()
	m.sh("git clone -q /srv/up /srv/app-sub")
	m.push("git -c protocol.file.allow=always submodule -q add ../app-sub sub")
}

// moveSubmodule has /srv/up name a new commit of its submodule.
func (m *machine) moveSubmodule(text string) {
	m.t.Helper()
	m.push("echo " + text + " >../app-sub/f; git -C ../app-sub commit -qam more; git -C sub pull -q")
}

func testSubmodulesFollowTheirCheckout(t *testing.T, m *machine) {
	m.addSubmodule()
	m.apply()
	m.inApp(`grep -x 1 sub/f; test -z "$(git status --porcelain)"; git submodule status | grep '^ '`)
	m.settled()
	m.moveSubmodule("2")
	says(t, m.apply().stdout, "its submodules follow")
	m.inApp("grep -x 2 sub/f; git -C sub checkout -q HEAD~")
	says(t, m.apply().stdout, "the submodule sub is at another commit")
	m.inApp("grep -x 2 sub/f; echo mine >sub/f; git -C sub stash -q")
	says(t, m.plan("--destroy"), "it stays, since it holds a stash (in the submodule sub)")
	m.inApp("rm -r sub/.git sub/* sub/.gitignore")
	says(t, m.apply().stdout, "the submodule sub is not checked out")

	m.push("git rm -qf sub")
	m.apply()
	m.inApp("test ! -e sub")
	m.golem(0, "rollback", "--auto-approve", site)
	m.inApp("grep -x 2 sub/f")
	m.destroy()
	m.sh("test ! -e /srv/app")
}

func testAFoundClonesSubmodulesComeBack(t *testing.T, m *machine) {
	m.addSubmodule()
	m.sh("git clone -q /srv/up /srv/app")
	const state = "cat .git/config; ls -A sub"
	before := m.inApp(state)
	m.apply()
	m.inApp("grep -x 1 sub/f")
	m.destroy()
	if now := m.inApp(state); now != before {
		t.Errorf("the checkout has\n%s\nwant\n%s", now, before)
	}

	m.inApp("git -c protocol.file.allow=always submodule -q update --init; echo mine >sub/same")
	for _, text := range []string{"2", "3"} {
		m.moveSubmodule(text)
		m.apply()
		m.inApp("grep -x " + text + " sub/f")
	}
	m.destroy()
	says(t, m.inApp("git branch --show-current; cat sub/f sub/same"), "main 1 mine")
}

func testAnUpgradeOfGolemChecksOutNoSubmodule(_ *testing.T, m *machine) {
	m.addSubmodule()
	m.applyAsReleased()
	m.settled()
	m.moveSubmodule("2")
	m.apply()
	m.inApp("grep -x 2 sub/f")
}

func testANewTagOnTheSameCommitIsFetched(t *testing.T, m *machine) {
	m.apply()
	m.sh("git -C /srv/up tag v2")
	m.declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  version = \"v2\"\n}\n")
	says(t, m.apply().stdout, "fetches the tag v2")
	m.inApp("git rev-parse --verify refs/tags/v2")
	m.settled()
}

func testGitFindsItsSettingsWithoutHOME(_ *testing.T, m *machine) {
	m.sh("git config --global url./srv/.insteadOf /short/")
	m.declare("git \"/srv/app\" { source = \"/short/up\" }\n")
	m.sh("env -u HOME golem apply --auto-approve " + site)
	m.inApp("grep -x 1 f")
}

func (m *machine) declareVersion(version string) {
	m.t.Helper()
	m.declare(oneAttempt + "git \"/srv/app\" {\n  source = \"file:///srv/up\"\n  version = \"" + strings.TrimSpace(version) + "\"\n}\n")
}

func testAShortCommitIDIsAVersion(t *testing.T, m *machine) {
	for _, text := range []string{"2", "3"} { // a clone, then a move to a commit that it lacks
		m.push("echo " + text + " >f")
		m.declareVersion(m.sh("git -C /srv/up rev-parse --short=7 HEAD"))
		m.push("echo newer >f")
		says(t, m.apply().stdout, "the run looks for the commit")
		m.inApp("grep -x " + text + " f")
	}
	m.sh("mv /srv/up /srv/app-away")
	says(t, m.plan(), "No changes.")
	m.sh("mv /srv/app-away /srv/up")
	m.golem(0, "rollback", "--auto-approve", site)
	m.inApp("grep -x 2 f")

	m.declareVersion("abcdef0")
	says(t, m.applyFails(3), "write the whole commit id")
	m.declareVersion("abcde")
	says(t, m.applyFails(1), "A commit id needs at least 7 digits")
	m.sh("git -C /srv/up branch abcdef0 v1")
	m.declareVersion("abcdef0")
	m.apply()
	m.inApp("grep -x 1 f")
	m.destroy()
	m.sh("test ! -e /srv/app")
}

func testAWholeRefIsAVersion(t *testing.T, m *machine) {
	m.push("git checkout -q --detach; echo pull >f")
	m.push("git update-ref refs/pull/7/head HEAD; git checkout -q main; echo 2 >f")
	m.sh("git -C /srv/up branch v1")
	for _, c := range [][2]string{{"HEAD", "2"}, {"refs/tags/v1", "1"}, {"v1", "2"}, {"refs/pull/7/head", "pull"}} {
		m.declareVersion(c[0])
		m.apply()
		m.inApp("grep -x " + c[1] + " f")
	}
	m.declareVersion("origin/main")
	says(t, m.applyFails(1), `as the repository itself does: "main"`)
	m.destroy()
	m.sh("test ! -e /srv/app; git init -q /srv/app-empty")
	m.declare("git \"/srv/app\" { source = \"/srv/app-empty\" }\n")
	says(t, m.applyFails(1), "has no default branch")
}

func testThePlanNamesANewSource(t *testing.T, m *machine) {
	m.sh("git clone -q /srv/up /srv/app-old; git clone -q /srv/app-old /srv/app")
	m.apply()
	says(t, m.destroy().stdout, "restore its original branch and source")
	m.push("echo 2 >f")
	says(t, m.plan(), "; comes from /srv/up now")
}

func testASubmoduleFollowsItsNewURL(t *testing.T, m *machine) {
	m.addSubmodule()
	m.apply()
	m.sh("mv /srv/app-sub /srv/app-moved; cd /srv/app-moved; echo 2 >f; git commit -qam more")
	m.push("git submodule -q set-url sub ../app-moved; git -C sub pull -q")
	m.apply()
	says(t, m.inApp("cat sub/f; git -C sub remote get-url origin"), "2 /srv/app-moved")
	m.golem(0, "rollback", "--auto-approve", site)
	says(t, m.inApp("cat sub/f; git -C sub remote get-url origin"), "1 /srv/app-sub")
	m.destroy()
	m.sh("test ! -e /srv/app")
}
