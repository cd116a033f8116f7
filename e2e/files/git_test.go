package files

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestACheckoutMovesAndGoesWithoutWhatIsNotItsOwn has golem install git, clone as a user, and move to what was pushed since.
// It refuses to move a checkout with local changes, and leaves it.
func TestACheckoutMovesAndGoesWithoutWhatIsNotItsOwn(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("useradd -m deploy")
	found := m.Print()
	m.Declare("apt \"git\" {}\ngit \"/srv/www/app\" {\n  source = \"/srv/repo/app.git\"\n  version = \"v1\"\n}\n")
	harness.Says(t, m.Plan(), "+ git:/srv/www/app create a commit of /srv/repo/app.git (v1)")
	m.Declare("apt \"git\" {}\ngit \"/srv/www/app\" {\n  source = \"/srv/repo/app.git\"\n  user   = \"deploy\"\n}\n")
	harness.Says(t, m.Plan(), "+ git:/srv/www/app create the newest commit of /srv/repo/app.git")
	m.Same("after the plan", found)
	m.Sh("apt-get install -y -qq git >/dev/null 2>&1; git config --system safe.directory '*'")
	push := func(file, text string) {
		m.Sh(`set -e
[ -d /srv/repo/app.git ] || { git init -q --bare -b main /srv/repo/app.git; git init -q -b main /srv/repo/work; }
cd /srv/repo/work; echo '` + text + `' >` + file + `; git add .; git -c user.name=a -c user.email=a@b commit -q -m '` + text + `'; git push -q /srv/repo/app.git main; chmod -R a+rX /srv/repo`)
	}
	push("index", "one")
	found = m.Print()
	m.Apply()
	if now := m.Read("/srv/www/app/index") + m.Must("stat", "-c", "%U", "/srv/www/app/index", "/srv/www/app/.git/HEAD"); now != "one\ndeploy\ndeploy\n" {
		t.Errorf("the checkout has %q", now)
	}
	harness.Says(t, m.Plan(), "No changes.")
	push("index", "two")
	plan := strings.Join(strings.Fields(m.Plan()), " ")
	if !strings.Contains(plan, "git:/srv/www/app") || !strings.Contains(plan, "→") {
		t.Errorf("the plan does not say from which commit to which: %s", plan)
	}
	m.Write("/srv/www/app/index", "by hand\n")
	harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, "Checkout has local changes")
	harness.Says(t, m.Golem(0, "destroy", "--auto-approve", machine.Site).Stdout, "it stays, since index is not as the repository has it")
	if now := m.Read("/srv/www/app/index"); now != "by hand\n" {
		t.Errorf("what was changed by hand is %q", now)
	}
	m.Sh("rm -r /srv/www")
	m.Same("after the destroy, and without what it left", found)

	// One that was there gets its old commit and its branch back.
	m.Sh("git clone -q /srv/repo/app.git /srv/mine; cd /srv/mine; git reset -q --hard HEAD~1")
	harness.Says(t, m.Golem(0, "adopt", "--print-only", "git", "/srv/mine").Stdout, "source")
	m.Declare("git \"/srv/mine\" { source = \"/srv/repo/app.git\" }\n")
	m.Apply()
	harness.Says(t, m.Read("/srv/mine/index"), "two")
	m.Destroy()
	if now := m.Must("git", "-C", "/srv/mine", "status", "--short", "--branch") + m.Read("/srv/mine/index"); !strings.HasPrefix(now, "## main...origin/main [behind 1]\none") {
		t.Errorf("the checkout is not as it was: %s", now)
	}
	m.Sh("rm -r /srv/mine")
	if steady.Soak.Runs() { // each walk applies and destroys many times
		s := machine.NewSaboteur(m, "git")
		s.Walk("apply", "git \"/srv/www/app\" { source = \"/srv/repo/app.git\" }\n")
		s.Walk("destroy", "git \"/srv/www/app\" { source = \"/srv/repo/app.git\" }\n")
	}
}
