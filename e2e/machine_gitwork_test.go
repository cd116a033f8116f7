package e2e

import (
	"fmt"
	"strings"
	"testing"
)

const (
	appCheckout = "git \"/srv/app\" { source = \"/srv/up\" }\n"
	oneAttempt  = "policy {\n  retry { max_attempts = 1 }\n}\n"
	// besideApp has the checkout and an unrelated file in two leaves.
	besideApp = "scroll \"app\" {\n" + appCheckout + "}\nscroll \"other\" {\n  file \"/srv/other\" { content = \"x\" }\n}\n"
)

// gitRules tests rules on one host with git. Each finds a new repository in /srv/up, and no journal.
func gitRules(t *testing.T, all ...rule) {
	m := boot(t)
	m.sh(`apt-get install -y -qq --no-install-recommends git; useradd -m dep
git config --system user.name a; git config --system user.email a@b; git config --system safe.directory '*'`)
	for _, r := range all {
		t.Run(r.name, func(t *testing.T) {
			own := *m
			own.t = t
			own.sh(`rm -rf /var/lib/golem /srv/app* /srv/other /srv/up /root/.gitconfig; git init -q -b main /srv/up`)
			own.push(`echo 1 >f; echo same >same; mkdir lib; echo 1 >lib/a; echo '*.conf' >.gitignore`)
			own.sh(`cd /srv/up; git tag -am one v1; git branch fix`)
			own.declare(oneAttempt + appCheckout)
			r.test(t, &own)
		})
	}
}

// push commits the changes of a script to /srv/up.
func (m *machine) push(script string) {
	m.t.Helper()
	m.sh("cd /srv/up; " + script + "; git add -Af; git commit -qm pushed")
}

// inApp runs a script in the checkout. Each of its commands must succeed.
func (m *machine) inApp(script string) string {
	m.t.Helper()
	return m.sh("set -x; cd /srv/app; " + script)
}

// applyFails applies the scroll, wants an exit code, and returns all output.
func (m *machine) applyFails(code int) string {
	m.t.Helper()
	a := m.golem(code, "apply", "--auto-approve", site)
	return a.stdout + a.stderr
}

// applyAsReleased applies the scroll with the last golem that kept no mirror of tags, and passwords in URLs.
func (m *machine) applyAsReleased() {
	m.t.Helper()
	m.copyIn(releasedGolem(m.t, "8174dc2"), "/root/released")
	m.sh("chmod +x /root/released; /root/released apply --auto-approve " + site)
}

func TestACheckoutNeverCostsWork(t *testing.T) {
	t.Parallel()
	gitRules(t,
		rule{"ACheckoutThatHoldsWorkStays", testACheckoutThatHoldsWorkStays},
		rule{"ACheckoutOfAReleasedGolemGoesOnlyWithoutWork", testACheckoutOfAReleasedGolemGoesOnlyWithoutWork},
		rule{"AMoveOverwritesNoLocalFile", testAMoveOverwritesNoLocalFile},
		rule{"WorkInTheWayStopsOnlyItsLeaf", testWorkInTheWayStopsOnlyItsLeaf},
		rule{"AnUnreadableCheckoutStopsOnlyItsLeaf", testAnUnreadableCheckoutStopsOnlyItsLeaf},
		rule{"AFailedLeafBacksUpWork", testAFailedLeafBacksUpWork},
		rule{"RecoverySettlesAHalfMovedCheckout", testRecoverySettlesAHalfMovedCheckout},
		rule{"ThePlanSaysRemoveIfTheRunWill", testThePlanSaysRemoveIfTheRunWill},
	)
}

func testACheckoutThatHoldsWorkStays(t *testing.T, m *machine) {
	const commit = "echo mine >f; git commit -qam mine; "
	m.push(`git init -q sub; git -C sub commit -q --allow-empty -m sub`)
	m.apply()
	m.sh("cp -a /srv/app /srv/app.clean")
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
		says(t, m.plan("--destroy"), "it stays, since "+why)
		m.sh("! mountpoint -q /srv/app/lib || umount /srv/app/lib; rm -rf /srv/app; cp -a /srv/app.clean /srv/app")
	}
	m.push("git tag v2; echo 2 >f")
	m.inApp("git checkout main; git pull; git fetch; git gc -q")
	says(t, m.plan("--destroy"), "git:/srv/app remove")
	m.inApp("echo mine >f; git stash")
	m.destroy()
	says(t, m.inApp("git stash show -p"), "+mine")
}

func testACheckoutOfAReleasedGolemGoesOnlyWithoutWork(t *testing.T, m *machine) {
	m.applyAsReleased()
	says(t, m.plan(), "No changes.")
	m.inApp("git tag hotfix")
	says(t, m.plan("--destroy"), "the tag hotfix is only here")
	m.inApp("git tag -d hotfix; rm -r /srv/up")
	m.destroy()
	m.sh("test ! -e /srv/app")
}

func testAMoveOverwritesNoLocalFile(t *testing.T, m *machine) {
	m.apply()
	for _, c := range []struct{ file, local, pushed string }{
		{"a.conf", "true", "echo theirs >a.conf"},
		{"b.conf", "true", "mkdir b.conf; echo theirs >b.conf/x"},
		{"lib/c.conf", "true", "rm -r lib; echo theirs >lib"},
		{"f", "git update-index --assume-unchanged f", "echo theirs >f"},
	} {
		m.inApp(c.local + "; echo mine >" + c.file)
		m.push(c.pushed)
		says(t, m.applyFails(3), "would overwrite "+c.file)
		says(t, m.golem(1, "plan", site).stderr, "would overwrite "+c.file) // the commit is fetched by now
		m.inApp("grep mine " + c.file + "; rm " + c.file)
		m.apply()
	}
}

func testWorkInTheWayStopsOnlyItsLeaf(t *testing.T, m *machine) {
	m.declare(besideApp)
	m.apply()
	m.push("echo 2 >f")
	for _, c := range []struct{ work, why, undo string }{
		{"echo mine >same", "same is not as the repository has it", "grep mine same; git checkout same"},
		{"git commit --allow-empty -m mine", "is only here", "git checkout HEAD~"},
		{"git bisect start", "a bisect is under way", "git bisect reset"},
		{"touch .git/index.lock", "remove /srv/app/.git/index.lock", "rm .git/index.lock"},
	} {
		m.inApp("rm /srv/other; " + c.work)
		says(t, m.applyFails(3), c.why)
		m.inApp("test -e /srv/other; grep 1 f; " + c.undo)
	}
}

func testAnUnreadableCheckoutStopsOnlyItsLeaf(t *testing.T, m *machine) {
	m.declare(besideApp)
	for _, damage := range []string{": >.git/index", ": >.git/HEAD", "find .git/objects -type f -exec truncate -s 0 {} +"} {
		m.apply()
		m.inApp(damage)
		saysAll(t, m.golem(1, "plan", site).stderr, "git:/srv/app", "or move it away")
		a := m.golem(3, "destroy", "--auto-approve", site)
		saysAll(t, a.stdout+a.stderr, "git:/srv/app", "or move it away")
		m.inApp("test ! -e /srv/other; grep 1 f; rm -r /srv/app")
	}
}

func testAFailedLeafBacksUpWork(t *testing.T, m *machine) {
	failAfter := func(script string) {
		m.declare(oneAttempt + appCheckout + fmt.Sprintf("command \"build\" { run = [\"sh\", \"-c\", %q] }\n", "cd /srv/app; "+script+"; false"))
		m.applyFails(3)
	}
	failAfter("echo built >out.conf")
	says(t, m.sh("test ! -e /srv/app && golem backups show 1"), "built")
	failAfter("echo stashed >f; git stash")
	says(t, m.sh("cd /srv; test ! -e app; golem backups restore 2; tar xf app.tar; git -C app stash show -p; rm -r app"), "+stashed")

	m.declare(appCheckout)
	m.apply()
	m.push("echo 2 >f; rm lib/a")
	failAfter("git commit --allow-empty -m hotfix; echo edited >f; mkdir lib; echo new >lib/a; echo mine >same")
	says(t, m.inApp("cat f lib/a same; golem backups show 3; golem backups show 4; git log -1 --format=%s --branches"), "1 1 mine edited new hotfix")
}

// A filter that git runs for the last file kills git and golem, when the other files are those of the new commit.
func testRecoverySettlesAHalfMovedCheckout(t *testing.T, m *machine) {
	m.push("echo 'z filter=cut' >.gitattributes; echo 1 >z")
	m.apply()
	m.push("echo 2 >f; echo 2 >z; rm -r lib; echo 2 >lib; mkdir new; echo 2 >new/b")
	m.write("/root/cut", "kill -9 $(ps -o ppid= -p $PPID) $PPID\n")
	for _, damage := range []string{"true", "truncate -s 0 .git/index .git/HEAD f lib", "echo mine >f; echo mine >same"} {
		m.sh("git config --global filter.cut.smudge '. /root/cut'")
		m.run("golem", "apply", "--auto-approve", site)
		m.inApp("rm /root/.gitconfig; test -e .git/index.lock; grep 2 f; " + damage)
		says(t, m.plan(), "was interrupted")
		if out := m.golem(0, "recover").stdout; strings.Contains(out, "1 backup") != strings.Contains(damage, "mine") {
			t.Errorf("after %q, recovery says: %s", damage, out)
		}
		says(t, m.inApp(`test ! -e new; test -z "$(git status -s -- . :^same)"; cat f lib/a z`), "1 1 1")
	}
	says(t, m.inApp("golem backups show 1; cat same; git checkout -q same"), "mine mine")
	m.apply()
	says(t, m.inApp("cat f lib new/b z"), "2 2 2 2")
	m.destroy()
	m.sh("test ! -e /srv/app")
}

func testThePlanSaysRemoveIfTheRunWill(t *testing.T, m *machine) {
	for _, glyph := range []string{
		`file "/srv/app/deep/.env" { content = "A=1" }`,
		`file "/srv/app/same" { content = "golem's" }`,
		`file "/srv/app/.git/hooks/pre-push" { content = "x" }`,
		"command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  undo = [\"rm\", \"/srv/app/out\"]\n}",
		"command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  capture = true\n}",
	} {
		m.declare(appCheckout + glyph + "\n")
		m.apply()
		m.push("echo more >>f")
		m.apply() // golem's own files are no local changes
		says(t, m.plan(), "No changes.")
		says(t, m.destroy().stdout, "git:/srv/app remove")
		m.sh("test ! -e /srv/app")
	}
	m.declare("user \"ada\" {}\ngit \"/home/ada/app\" {\n  source = \"/srv/up\"\n  user = \"ada\"\n}\n")
	m.apply()
	if out := m.destroy().stdout; strings.Contains(out, "stays") || m.exists("/home/ada") {
		t.Errorf("a home that held only the checkout stays:\n%s", out)
	}
	m.declare(appCheckout + "command \"build\" {\n  run = [\"touch\", \"/srv/app/out\"]\n  undo = [\"true\"]\n}\n")
	m.apply()
	out := m.destroy().stdout
	says(t, out, "it stays if the undo of a command leaves local changes, like out")
	m.inApp("test -e out")
}
