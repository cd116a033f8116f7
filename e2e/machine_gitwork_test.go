package e2e

import (
	"fmt"
	"strings"
	"testing"
)

const (
	AppCheckout = "git \"/srv/app\" { source = \"/srv/up\" }\n"
	OneAttempt  = "policy {\n  retry { max_attempts = 1 }\n}\n"
	// BesideApp has the checkout and an unrelated file in two leaves.
	BesideApp = "scroll \"app\" {\n" + AppCheckout + "}\nscroll \"other\" {\n  file \"/srv/other\" { content = \"x\" }\n}\n"
)

// GitRules tests rules on one host with git. Each finds a new repository in /srv/up, and no journal.
func GitRules(t *testing.T, all ...Rule) {
	m := Boot(t)
	m.Sh(`apt-get install -y -qq --no-install-recommends git; useradd -m dep
git config --system user.name a; git config --system user.email a@b; git config --system safe.directory '*'`)
	for _, r := range all {
		t.Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh(`rm -rf /var/lib/golem /srv/app* /srv/other /srv/up /root/.gitconfig; git init -q -b main /srv/up`)
			own.Push(`echo 1 >f; echo same >same; mkdir lib; echo 1 >lib/a; echo '*.conf' >.gitignore`)
			own.Sh(`cd /srv/up; git tag -am one v1; git branch fix`)
			own.Declare(OneAttempt + AppCheckout)
			r.Test(t, &own)
		})
	}
}

// Push commits the changes of a script to /srv/up.
func (m *Machine) Push(script string) {
	m.T.Helper()
	m.Sh("cd /srv/up; " + script + "; git add -Af; git commit -qm pushed")
}

// inApp runs a script in the checkout. Each of its commands must succeed.
func (m *Machine) inApp(script string) string {
	m.T.Helper()
	return m.Sh("set -x; cd /srv/app; " + script)
}

// ApplyFails applies the scroll, wants an exit code, and returns all output.
func (m *Machine) ApplyFails(code int) string {
	m.T.Helper()
	a := m.Golem(code, "apply", "--auto-approve", Site)
	return a.Stdout + a.Stderr
}

// applyAsReleased applies the scroll with the last golem that kept no mirror of tags, and passwords in URLs.
func (m *Machine) applyAsReleased() {
	m.T.Helper()
	m.CopyIn(ReleasedGolem(m.T, "8174dc2"), "/root/released")
	m.Sh("chmod +x /root/released; /root/released apply --auto-approve " + Site)
}

func TestACheckoutNeverCostsWork(t *testing.T) {
	t.Parallel()
	GitRules(t,
		Rule{"ACheckoutThatHoldsWorkStays", testACheckoutThatHoldsWorkStays},
		Rule{"ACheckoutOfAReleasedGolemGoesOnlyWithoutWork", testACheckoutOfAReleasedGolemGoesOnlyWithoutWork},
		Rule{"AMoveOverwritesNoLocalFile", testAMoveOverwritesNoLocalFile},
		Rule{"WorkInTheWayStopsOnlyItsLeaf", testWorkInTheWayStopsOnlyItsLeaf},
		Rule{"AnUnreadableCheckoutStopsOnlyItsLeaf", testAnUnreadableCheckoutStopsOnlyItsLeaf},
		Rule{"AFailedLeafBacksUpWork", testAFailedLeafBacksUpWork},
		Rule{"RecoverySettlesAHalfMovedCheckout", testRecoverySettlesAHalfMovedCheckout},
		Rule{"ThePlanSaysRemoveIfTheRunWill", testThePlanSaysRemoveIfTheRunWill},
	)
}

func testACheckoutThatHoldsWorkStays(t *testing.T, m *Machine) {
	const commit = "echo mine >f; git commit -qam mine; "
	m.Push(`git init -q sub; git -C sub commit -q --allow-empty -m sub`)
	m.Apply()
	m.Sh("cp -a /srv/app /srv/app.clean")
	for script, why := range map[string]string{
		"echo mine >f; git stash":                               "it holds a stash",
		commit + "git tag hotfix; git checkout origin/main":     "the tag hotfix is only here",
		"git tag -fam mine v1":                                  "the tag v1 is only here",
		"git notes add -m mine":                                 "refs/notes/commits is only here",
		commit:                                                  "the commit",
		commit + "git reset --hard origin/main":                 "the commit",
		"git update-index --skip-worktree f; echo mine >f":      "f is not as",
		"git update-index --assume-unchanged f; echo mine >f":   "f is not as",
		"echo mine >f; git add f; echo 1 >f":                    "f is not as",
		"echo mine >local.conf":                                 "local.conf is not as",
		"echo mine >sub/notes":                                  "sub/notes is not as",
		"git init --bare .git/modules/sub":                      "it holds the repository of a submodule",
		"git worktree add --detach /srv/app.linked":             "it has a linked work tree",
		"echo mine >.git/hooks/post-merge":                      ".git/hooks/post-merge was added",
		"echo mine >>.git/info/exclude":                         ".git/info/exclude was added or changed",
		"git config alias.st status":                            ".git/config sets alias.st",
		"GIT_SEQUENCE_EDITOR='echo break >' git rebase -i HEAD": "a rebase is under way",
		"mount --bind /srv/up/lib lib":                          "/srv/app/lib is a mount point",
	} {
		m.inApp(script)
		Says(t, m.Plan("--destroy"), "it stays, since "+why)
		m.Sh("! mountpoint -q /srv/app/lib || umount /srv/app/lib; rm -rf /srv/app; cp -a /srv/app.clean /srv/app")
	}
	m.Push("git tag v2; echo 2 >f")
	m.inApp("git checkout main; git pull; git fetch; git gc -q")
	Says(t, m.Plan("--destroy"), "git:/srv/app remove")
	m.inApp("echo mine >f; git stash")
	m.Destroy()
	Says(t, m.inApp("git stash show -p"), "+mine")
}

func testACheckoutOfAReleasedGolemGoesOnlyWithoutWork(t *testing.T, m *Machine) {
	m.applyAsReleased()
	Says(t, m.Plan(), "No changes.")
	m.inApp("git tag hotfix")
	Says(t, m.Plan("--destroy"), "the tag hotfix is only here")
	m.inApp("git tag -d hotfix; rm -r /srv/up")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testAMoveOverwritesNoLocalFile(t *testing.T, m *Machine) {
	m.Apply()
	for _, c := range []struct{ file, local, pushed string }{
		{"a.conf", "true", "echo theirs >a.conf"},
		{"b.conf", "true", "mkdir b.conf; echo theirs >b.conf/x"},
		{"lib/c.conf", "true", "rm -r lib; echo theirs >lib"},
		{"f", "git update-index --assume-unchanged f", "echo theirs >f"},
	} {
		m.inApp(c.local + "; echo mine >" + c.file)
		m.Push(c.pushed)
		Says(t, m.ApplyFails(3), "would overwrite "+c.file)
		Says(t, m.Golem(1, "plan", Site).Stderr, "would overwrite "+c.file) // the commit is fetched by now
		m.inApp("grep mine " + c.file + "; rm " + c.file)
		m.Apply()
	}
}

func testWorkInTheWayStopsOnlyItsLeaf(t *testing.T, m *Machine) {
	m.Declare(BesideApp)
	m.Apply()
	m.Push("echo 2 >f")
	for _, c := range []struct{ work, why, undo string }{
		{"echo mine >same", "same is not as the repository has it", "grep mine same; git checkout same"},
		{"git commit --allow-empty -m mine", "is only here", "git checkout HEAD~"},
		{"git bisect start", "a bisect is under way", "git bisect reset"},
		{"touch .git/index.lock", "remove /srv/app/.git/index.lock", "rm .git/index.lock"},
	} {
		m.inApp("rm /srv/other; " + c.work)
		Says(t, m.ApplyFails(3), c.why)
		m.inApp("test -e /srv/other; grep 1 f; " + c.undo)
	}
}

func testAnUnreadableCheckoutStopsOnlyItsLeaf(t *testing.T, m *Machine) {
	m.Declare(BesideApp)
	for _, damage := range []string{": >.git/index", ": >.git/HEAD", "find .git/objects -type f -exec truncate -s 0 {} +"} {
		m.Apply()
		m.inApp(damage)
		SaysAll(t, m.Golem(1, "plan", Site).Stderr, "git:/srv/app", "or move it away")
		a := m.Golem(3, "destroy", "--auto-approve", Site)
		SaysAll(t, a.Stdout+a.Stderr, "git:/srv/app", "or move it away")
		m.inApp("test ! -e /srv/other; grep 1 f; rm -r /srv/app")
	}
}

func testAFailedLeafBacksUpWork(t *testing.T, m *Machine) {
	failAfter := func(script string) {
		m.Declare(OneAttempt + AppCheckout + fmt.Sprintf("command \"build\" { run = [\"sh\", \"-c\", %q] }\n", "cd /srv/app; "+script+"; false"))
		m.ApplyFails(3)
	}
	failAfter("echo built >out.conf")
	Says(t, m.Sh("test ! -e /srv/app && golem backups show 1"), "built")
	failAfter("echo stashed >f; git stash")
	Says(t, m.Sh("cd /srv; test ! -e app; golem backups restore 2; tar xf app.tar; git -C app stash show -p; rm -r app"), "+stashed")

	m.Declare(AppCheckout)
	m.Apply()
	m.Push("echo 2 >f; rm lib/a")
	failAfter("git commit --allow-empty -m hotfix; echo edited >f; mkdir lib; echo new >lib/a; echo mine >same")
	Says(t, m.inApp("cat f lib/a same; golem backups show 3; golem backups show 4; git log -1 --format=%s --branches"), "1 1 mine edited new hotfix")
}

// A filter that git runs for the last file kills git and golem, when the other files are those of the new commit.
func testRecoverySettlesAHalfMovedCheckout(t *testing.T, m *Machine) {
	m.Push("echo 'z filter=cut' >.gitattributes; echo 1 >z")
	m.Apply()
	m.Push("echo 2 >f; echo 2 >z; rm -r lib; echo 2 >lib; mkdir new; echo 2 >new/b")
	m.Write("/root/cut", "kill -9 $(ps -o ppid= -p $PPID) $PPID\n")
	for _, damage := range []string{"true", "truncate -s 0 .git/index .git/HEAD f lib", "echo mine >f; echo mine >same"} {
		m.Sh("git config --global filter.cut.smudge '. /root/cut'")
		m.Run("golem", "apply", "--auto-approve", Site)
		m.inApp("rm /root/.gitconfig; test -e .git/index.lock; grep 2 f; " + damage)
		Says(t, m.Plan(), "was interrupted")
		if out := m.Golem(0, "recover").Stdout; strings.Contains(out, "1 backup") != strings.Contains(damage, "mine") {
			t.Errorf("after %q, recovery says: %s", damage, out)
		}
		Says(t, m.inApp(`test ! -e new; test -z "$(git status -s -- . :^same)"; cat f lib/a z`), "1 1 1")
	}
	Says(t, m.inApp("golem backups show 1; cat same; git checkout -q same"), "mine mine")
	m.Apply()
	Says(t, m.inApp("cat f lib new/b z"), "2 2 2 2")
	m.Destroy()
	m.Sh("test ! -e /srv/app")
}

func testThePlanSaysRemoveIfTheRunWill(t *testing.T, m *Machine) {
	for _, glyph := range []string{
		`file "/srv/app/deep/.env" { content = "A=1" }`,
		`file "/srv/app/same" { content = "golem's" }`,
		`file "/srv/app/.git/hooks/pre-push" { content = "x" }`,
		"command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  undo = [\"rm\", \"/srv/app/out\"]\n}",
		"command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  capture = true\n}",
	} {
		m.Declare(AppCheckout + glyph + "\n")
		m.Apply()
		m.Push("echo more >>f")
		m.Apply() // golem's own files are no local changes
		Says(t, m.Plan(), "No changes.")
		Says(t, m.Destroy().Stdout, "git:/srv/app remove")
		m.Sh("test ! -e /srv/app")
	}
	m.Declare("user \"ada\" {}\ngit \"/home/ada/app\" {\n  source = \"/srv/up\"\n  user = \"ada\"\n}\n")
	m.Apply()
	if out := m.Destroy().Stdout; strings.Contains(out, "stays") || m.Exists("/home/ada") {
		t.Errorf("a home that held only the checkout stays:\n%s", out)
	}
	m.Declare(AppCheckout + "command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  undo = [\"true\"]\n}\n")
	m.Apply()
	out := m.Destroy().Stdout
	Says(t, out, "it stays if the undo of a command leaves local changes, like out")
	m.inApp("test -e out")
}
