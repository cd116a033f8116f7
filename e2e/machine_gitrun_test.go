package e2e

import (
	"strings"
	"testing"
)

func TestCheckoutsFollowTheRun(t *testing.T) {
	t.Parallel()
	GitRules(t,
		Rule{"RollbackReturnsToTheCommit", testRollbackReturnsToTheCommit},
		Rule{"ADeployKeyMayComeInTheSameRun", testADeployKeyMayComeInTheSameRun},
		Rule{"SubmodulesFollowTheirCheckout", testSubmodulesFollowTheirCheckout},
		Rule{"AFoundClonesSubmodulesComeBack", testAFoundClonesSubmodulesComeBack},
		Rule{"AnUpgradeOfGolemChecksOutNoSubmodule", testAnUpgradeOfGolemChecksOutNoSubmodule},
		Rule{"ANewTagOnTheSameCommitIsFetched", testANewTagOnTheSameCommitIsFetched},
		Rule{"AShortCommitIDIsAVersion", testAShortCommitIDIsAVersion},
		Rule{"AWholeRefIsAVersion", testAWholeRefIsAVersion},
		Rule{"ThePlanNamesANewSource", testThePlanNamesANewSource},
		Rule{"ASubmoduleFollowsItsNewURL", testASubmoduleFollowsItsNewURL},
		Rule{"GitFindsItsSettingsWithoutHOME", testGitFindsItsSettingsWithoutHOME},
	)
}

func testRollbackReturnsToTheCommit(t *testing.T, m *Machine) {
	m.Apply()
	m.Push("echo 2 >f")
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve", Site)
	m.inApp("grep -x 1 f")
	m.Push("echo 3 >f")
	Says(t, m.Golem(0, "rollback", "--auto-approve", "--to", "1", Site).Stdout, "No changes.")
	m.Destroy()
	m.Golem(0, "rollback", "--auto-approve", "--to", "2", Site)
	m.inApp("grep -x 2 f")
}

func testADeployKeyMayComeInTheSameRun(t *testing.T, m *Machine) {
	m.Write("/root/keyed", `test -e /srv/other || { echo "Permission denied (publickey)." >&2; exit 255; }; for last; do :; done; exec sh -c "$last"`)
	m.Sh("git config --global core.sshCommand 'sh /root/keyed'")
	const key, checkout = "file \"/srv/other\" { content = \"key\" }\n", "git \"/srv/app\" { source = \"localhost:/srv/up\" }\n"
	m.Declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n" + checkout + "}\n")
	Says(t, m.Golem(1, "plan", Site).Stderr, "Permission denied") // the file of an unrelated leaf is no reason to hope
	m.Declare("scroll \"a\" {\n" + key + "}\nscroll \"b\" {\n  needs = [\"a\"]\n" + checkout + "}\n")
	Says(t, m.Plan(), "commit known during the run, after file:/srv/other")
	m.Declare(key + checkout)
	m.Apply()
	m.inApp("grep -x 1 f")
	m.Settled()
}

// addSubmodule gives /srv/up the submodule "sub", from /srv/app-sub.
func (m *Machine) addSubmodule() {
	m.T.Helper()
	m.Sh("git clone -q /srv/up /srv/app-sub")
	m.Push("git -c protocol.file.allow=always submodule -q add ../app-sub sub")
}

// moveSubmodule has /srv/up name a new commit of its submodule.
func (m *Machine) moveSubmodule(text string) {
	m.T.Helper()
	m.Push("echo " + text + " >../app-sub/f; git -C ../app-sub commit -qam more; git -C sub pull -q")
}

func testSubmodulesFollowTheirCheckout(t *testing.T, m *Machine) {
	m.addSubmodule()
	m.Apply()
	m.inApp(`grep -x 1 sub/f; test -z "$(git status --porcelain)"; git submodule status | grep '^ '`)
	m.Settled()
	m.moveSubmodule("2")
	Says(t, m.Apply().Stdout, "its submodules follow")
	m.inApp("grep -x 2 sub/f; git -C sub checkout -q HEAD~")
	Says(t, m.Apply().Stdout, "the submodule sub is at another commit")
	m.inApp("grep -x 2 sub/f; echo mine >sub/f; git -C sub stash -q")
	Says(t, m.Plan("--destroy"), "it stays, since it holds a stash (in the submodule sub)")
	m.inApp("rm -r sub/.git sub/* sub/.gitignore")
	Says(t, m.Apply().Stdout, "the submodule sub is not checked out")

	m.Push("git rm -qf sub")
	m.Apply()
	m.inApp("test ! -e sub")
	m.Golem(0, "rollback", "--auto-approve", Site)
	m.inApp("grep -x 2 sub/f")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testAFoundClonesSubmodulesComeBack(t *testing.T, m *Machine) {
	m.addSubmodule()
	m.Sh("git clone -q /srv/up /srv/app")
	const state = "cat .git/config; ls -A sub"
	before := m.inApp(state)
	m.Apply()
	m.inApp("grep -x 1 sub/f")
	m.Destroy()
	if now := m.inApp(state); now != before {
		t.Errorf("the checkout has\n%s\nwant\n%s", now, before)
	}

	m.inApp("git -c protocol.file.allow=always submodule -q update --init; echo mine >sub/same")
	for _, text := range []string{"2", "3"} {
		m.moveSubmodule(text)
		m.Apply()
		m.inApp("grep -x " + text + " sub/f")
	}
	m.Destroy()
	Says(t, m.inApp("git branch --show-current; cat sub/f sub/same"), "main 1 mine")
}

func testAnUpgradeOfGolemChecksOutNoSubmodule(_ *testing.T, m *Machine) {
	m.addSubmodule()
	m.applyAsReleased()
	m.Settled()
	m.moveSubmodule("2")
	m.Apply()
	m.inApp("grep -x 2 sub/f")
}

func testANewTagOnTheSameCommitIsFetched(t *testing.T, m *Machine) {
	m.Apply()
	m.Sh("git -C /srv/up tag v2")
	m.Declare("git \"/srv/app\" {\n  source = \"/srv/up\"\n  version = \"v2\"\n}\n")
	Says(t, m.Apply().Stdout, "fetches the tag v2")
	m.inApp("git rev-parse --verify refs/tags/v2")
	m.Settled()
}

func testGitFindsItsSettingsWithoutHOME(_ *testing.T, m *Machine) {
	m.Sh("git config --global url./srv/.insteadOf /short/")
	m.Declare("git \"/srv/app\" { source = \"/short/up\" }\n")
	m.Sh("env -u HOME golem apply --auto-approve " + Site)
	m.inApp("grep -x 1 f")
}

func (m *Machine) declareVersion(version string) {
	m.T.Helper()
	m.Declare(OneAttempt + "git \"/srv/app\" {\n  source = \"file:///srv/up\"\n  version = \"" + strings.TrimSpace(version) + "\"\n}\n")
}

func testAShortCommitIDIsAVersion(t *testing.T, m *Machine) {
	for _, text := range []string{"2", "3"} { // a clone, then a move to a commit that it lacks
		m.Push("echo " + text + " >f")
		m.declareVersion(m.Sh("git -C /srv/up rev-parse --short=7 HEAD"))
		m.Push("echo newer >f")
		Says(t, m.Apply().Stdout, "the run looks for the commit")
		m.inApp("grep -x " + text + " f")
	}
	m.Sh("mv /srv/up /srv/app-away")
	Says(t, m.Plan(), "No changes.")
	m.Sh("mv /srv/app-away /srv/up")
	m.Golem(0, "rollback", "--auto-approve", Site)
	m.inApp("grep -x 2 f")

	m.declareVersion("abcdef0")
	Says(t, m.ApplyFails(3), "write the whole commit id")
	m.declareVersion("abcde")
	Says(t, m.ApplyFails(1), "A commit id needs at least 7 digits")
	m.Sh("git -C /srv/up branch abcdef0 v1")
	m.declareVersion("abcdef0")
	m.Apply()
	m.inApp("grep -x 1 f")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testAWholeRefIsAVersion(t *testing.T, m *Machine) {
	m.Push("git checkout -q --detach; echo pull >f")
	m.Push("git update-ref refs/pull/7/head HEAD; git checkout -q main; echo 2 >f")
	m.Sh("git -C /srv/up branch v1")
	for _, c := range [][2]string{{"HEAD", "2"}, {"refs/tags/v1", "1"}, {"v1", "2"}, {"refs/pull/7/head", "pull"}} {
		m.declareVersion(c[0])
		m.Apply()
		m.inApp("grep -x " + c[1] + " f")
	}
	m.declareVersion("origin/main")
	Says(t, m.ApplyFails(1), `as the repository itself does: "main"`)
	m.Destroy()
	m.Sh("test ! -e /srv/app; git init -q /srv/app-empty")
	m.Declare("git \"/srv/app\" { source = \"/srv/app-empty\" }\n")
	Says(t, m.ApplyFails(1), "has no default branch")
}

func testThePlanNamesANewSource(t *testing.T, m *Machine) {
	m.Sh("git clone -q /srv/up /srv/app-old; git clone -q /srv/app-old /srv/app")
	m.Apply()
	Says(t, m.Destroy().Stdout, "restore its original branch and source")
	m.Push("echo 2 >f")
	Says(t, m.Plan(), "; comes from /srv/up now")
}

func testASubmoduleFollowsItsNewURL(t *testing.T, m *Machine) {
	m.addSubmodule()
	m.Apply()
	m.Sh("mv /srv/app-sub /srv/app-moved; cd /srv/app-moved; echo 2 >f; git commit -qam more")
	m.Push("git submodule -q set-url sub ../app-moved; git -C sub pull -q")
	m.Apply()
	Says(t, m.inApp("cat sub/f; git -C sub remote get-url origin"), "2 /srv/app-moved")
	m.Golem(0, "rollback", "--auto-approve", Site)
	Says(t, m.inApp("cat sub/f; git -C sub remote get-url origin"), "1 /srv/app-sub")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}
