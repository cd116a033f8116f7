package fleet

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A sharingPair is web1 and web2 on a cable. Both use the PostgreSQL and the git server that run on web1.
type sharingPair struct{ *bootedFleet }

const (
	sharedRepository = "git://" + webAddress + "/up"
	sharedDatabase   = "postgresql://postgres@" + webAddress + "/postgres"

	// unlockedMigration is a tool that keeps a table of its steps, and takes no lock. It waits while the table "hold" has a row.
	unlockedMigration = `sql() { psql -XqAt -v ON_ERROR_STOP=1 ` + sharedDatabase + ` -c "$1"; }
step=${1:-$(cat step)}
sql "INSERT INTO attempts VALUES ('$step')"
test "$step" != bad
test -z "$(sql "SELECT 1 FROM steps WHERE name = '$step'")" || exit 0
sleep 2
while test -n "$(sql 'SELECT 1 FROM hold')"; do sleep .2; done
sql "UPDATE orders SET price = price + 1; INSERT INTO steps VALUES ('$step')"
`
	sharingApp = `scroll "shop" {
  source     = "./modules/%s"
  name       = "%s"
  repository = "` + sharedRepository + `"
  command    = ["sleep", "infinity"]
  migrate    = [["sh", "-e", "migrate.sh"]]
  checkpoint = []
}
`
	// ownMigration is a command of the user's, with further arguments.
	ownMigration = `variable "step" {}
command "migrate" {
  run   = ["sh", "-e", "/srv/migrate.sh", var.step]
  retry = false
  %s
}
`
	plainCheckout = "git \"/srv/plain\" { source = \"" + sharedRepository + "\" }\n"
	// pushingCommand pushes a commit from any host.
	pushingCommand = "cd $(mktemp -d); git clone -q " + sharedRepository + " .; git commit -q --allow-empty -m later; git push -q"
)

func TestHostsThatShareADatabaseAndABranch(t *testing.T) {
	t.Parallel()
	web1, web2 := machine.BootDjango(t), machine.BootDjango(t)
	fleet := &bootedFleet{t: t, hosts: map[string]*machine.Machine{"web1": web1, "web2": web2}}
	fleet.Dir, fleet.Env = t.TempDir(), []string{reachable(t, fleet.hosts)}
	machine.Cable(web1, webAddress, web2, "10.0.0.12")
	for _, m := range fleet.hosts {
		m.Write("/etc/golem/golem.hcl", machine.NoWatch)
		m.Write("/srv/migrate.sh", unlockedMigration)
		m.Sh("git config --system user.name a; git config --system user.email a@b")
	}
	web1.Sh(`cd /etc/postgresql/*/main; echo "listen_addresses = '*'" >>postgresql.conf; echo 'host all all 10.0.0.0/24 trust' >>pg_hba.conf
systemctl restart ` + machine.ServerUnit("postgresql") + `
git init -q -b main /srv/up; git -C /srv/up config receive.denyCurrentBranch updateInstead
systemd-run --quiet git daemon --export-all --enable=receive-pack --base-path=/srv`)
	web1.Push("cp ../migrate.sh .; touch requirements.txt; echo first >step")
	web2.Until("git answers", func() bool { return web2.Run("git", "ls-remote", sharedRepository).Code == 0 })
	sharingPair{fleet}.sql("CREATE TABLE orders (price int); INSERT INTO orders VALUES (0); CREATE TABLE steps (name text); CREATE TABLE attempts (name text); CREATE TABLE hold ()")
	for _, rule := range []struct {
		name string
		test func(sharingPair)
	}{
		{"AMigrationWithoutALockChangesEachRowOnce", testAMigrationWithoutALockChangesEachRowOnce},
		{"AFailedMigrationSkipsTheOtherHosts", testAFailedMigrationSkipsTheOtherHosts},
		{"APushDuringARolloutReachesNoHost", testAPushDuringARolloutReachesNoHost},
		{"AReleasedPythonAppMigratesOnOneHostFirst", testAReleasedPythonAppMigratesOnOneHostFirst},
		{"AGuardThatAsksTheDatabaseMakesNoPlanStale", testAGuardThatAsksTheDatabaseMakesNoPlanStale},
		{"NoHostMigratesBesideTheRunOfAKilledJob", testNoHostMigratesBesideTheRunOfAKilledJob},
		{"APushBetweenThePlansGivesBothHostsOneCommit", testAPushBetweenThePlansGivesBothHostsOneCommit},
		{"ASavedPlanKeepsItsCommit", testASavedPlanKeepsItsCommit},
		{"AHostWithoutGitGetsTheCommitOfTheOthers", testAHostWithoutGitGetsTheCommitOfTheOthers},
		{"LocalSourcesWithOnePathStayApart", testLocalSourcesWithOnePathStayApart},
	} {
		t.Run(rule.name, func(t *testing.T) {
			own := sharingPair{&bootedFleet{Call: fleet.Call, t: t, hosts: map[string]*machine.Machine{}}}
			for name, m := range fleet.hosts {
				own.hosts[name] = new(*m)
				own.hosts[name].T = t
			}
			own.inventory("")
			own.sql("UPDATE orders SET price = 0; DELETE FROM hold")
			rule.test(own)
		})
	}
}

// inventory writes the inventory, with further arguments for web1.
func (p sharingPair) inventory(ofWeb1 string) {
	writeFile(p.t, p.Dir+"/golem.hosts.hcl", "host \"web1\" {\n"+ofWeb1+"\n}\nhost \"web2\" {}\n")
}

func (p sharingPair) pushesAfterWeb1() {
	p.inventory(fmt.Sprintf(`after = ["ssh", "web1", %q]`, pushingCommand))
}

func (p sharingPair) sql(text string) string {
	p.t.Helper()
	return strings.TrimSpace(p.hosts["web1"].Must("psql", "-XqAt", sharedDatabase, "-c", text))
}

func (p sharingPair) selects(want, query string) {
	p.t.Helper()
	if got := p.sql(query); got != want {
		p.t.Errorf("%s gives %s, want %s", query, got, want)
	}
}

func (p sharingPair) apply(code int, args ...string) string {
	p.t.Helper()
	return p.on(code, "@all", append([]string{"apply", "--auto-approve"}, args...)...).Stdout
}

func (p sharingPair) head(host, dir string) string {
	p.t.Helper()
	return strings.TrimSpace(p.hosts[host].Must("git", "-C", dir, "rev-parse", "HEAD"))
}

// bothHave wants a commit in a checkout of both hosts.
func (p sharingPair) bothHave(commit, dir string) {
	p.t.Helper()
	for name := range p.hosts {
		if got := p.head(name, dir); got != commit {
			p.t.Errorf("%s has the commit %s, want %s", name, got, commit)
		}
	}
}

func testAMigrationWithoutALockChangesEachRowOnce(p sharingPair) {
	const announced = "The migration command:app-shop-migrate runs on web1 first, and then again on web2. If it fails on web1, the others are skipped."
	p.Must(p.t, 0, "add", "app")
	p.scroll("shop", fmt.Sprintf(sharingApp, "app", "shop"))
	said := p.apply(0, "shop.hcl")
	p.selects("1", "SELECT price FROM orders")
	harness.Says(p.t, said, announced)

	p.hosts["web1"].Push("echo second >step")
	harness.Says(p.t, p.on(0, "@all", "plan", "shop.hcl").Stdout, announced)
	p.t.Log(p.apply(0, "shop.hcl", "--batch", "2"))
	p.selects("2", "SELECT price FROM orders")
	p.selects("2", "SELECT count(*) FROM attempts WHERE name = 'second'") // each host may have a database of its own
	saysNot(p.t, p.apply(0, "shop.hcl"), "migration")
}

func testAFailedMigrationSkipsTheOtherHosts(p sharingPair) {
	old := p.head("web1", "/srv/up")
	p.hosts["web1"].Push("echo bad >step")
	said := p.apply(3, "shop.hcl")
	p.t.Log(said)
	harness.SaysAll(p.t, said, "Skipped, because web1 failed: web2.", "No further host ran the migration command:app-shop-migrate")
	p.selects("1", "SELECT count(*) FROM attempts WHERE name = 'bad'")
	p.bothHave(old, "/srv/shop")
}

func testAPushDuringARolloutReachesNoHost(p sharingPair) {
	p.hosts["web1"].Push("echo third >step")
	shown := p.head("web1", "/srv/up")
	p.pushesAfterWeb1()
	harness.SaysAll(p.t, p.apply(0, "shop.hcl", "--batch", "1"), shown[:8], "All done: 2 hosts.")
	p.selects("1", "SELECT price FROM orders")
	p.bothHave(shown, "/srv/shop")
	harness.Says(p.t, p.hosts["web2"].Must("readlink", "/opt/app/shop/current"), shown[:7])
	harness.Says(p.t, p.on(2, "@all", "plan", "--detailed-exitcode", "shop.hcl").Stdout, p.head("web1", "/srv/up")[:8])
}

func testAReleasedPythonAppMigratesOnOneHostFirst(p sharingPair) {
	const released = "3ab9d3d7"
	machine.NeedCommit(p.t, released)
	archive := p.t.TempDir() + "/module.tar"
	harness.NoError(p.t, harness.Quiet(machine.OfHistory("archive", "--prefix=modules/python-app/", "--output="+archive, machine.ModulesOf(released)+"/python-app")))
	harness.NoError(p.t, harness.Quiet(exec.Command("tar", "-xf", archive, "-C", p.Dir)))
	p.scroll("blog", strings.Replace(fmt.Sprintf(sharingApp, "python-app", "blog"), "checkpoint = []", "requirements = null", 1))
	p.hosts["web1"].Push("echo blog >step")
	harness.Says(p.t, p.apply(0, "blog.hcl"), "The migration command:python-app-blog-migrate runs on web1 first")
	p.selects("1", "SELECT price FROM orders")
}

func testAGuardThatAsksTheDatabaseMakesNoPlanStale(p sharingPair) {
	guard := `unless = ["sh", "-c", "psql -XAt ` + sharedDatabase + ` -c 'TABLE steps' | grep -qx ${var.step}"]`
	follower := `command "follow" {
  run          = ["true"]
  undo         = ["true"]
  triggered_by = ["command:migrate"]
}`
	p.scroll("guarded", fmt.Sprintf(ownMigration, guard)+follower)
	p.apply(0, "guarded.hcl", "--var", "step=guarded")
	p.selects("1", "SELECT count(*) FROM attempts WHERE name = 'guarded'")

	p.sql("DELETE FROM steps WHERE name = 'guarded'")
	p.on(0, "@all", "plan", "--out", "guarded.plan", "--var", "step=guarded", "guarded.hcl")
	p.on(0, "@all", "apply", "guarded.plan")
	p.selects("2", "SELECT price FROM orders")
	p.on(0, "@all", "destroy", "--auto-approve", "--name", "guarded")
}

func testNoHostMigratesBesideTheRunOfAKilledJob(p sharingPair) {
	p.scroll("killed", fmt.Sprintf(ownMigration, ""))
	p.sql("INSERT INTO hold DEFAULT VALUES")
	p.on(0, "@all", "plan", "--out", "killed.plan", "--var", "step=killed", "killed.hcl")
	job, _ := p.atTerminal("@all", "apply", "--auto-approve", "--var", "step=killed", "killed.hcl")
	p.eventually("the migration runs", func() bool { return p.sql("SELECT 1 FROM attempts WHERE name = 'killed'") != "" })
	harness.NoError(p.t, job.Process.Kill())

	said := p.apply(3, "killed.hcl", "--var", "step=killed")
	p.t.Log(said)
	harness.Says(p.t, said, "Another run on web1 may be running the migration command:migrate, so golem skips web2.")
	harness.Says(p.t, p.on(3, "@all", "apply", "killed.plan").Stdout, "No further host ran the migration command:migrate, because web1 may still be running it.")
	p.sql("DELETE FROM hold")
	p.apply(0, "killed.hcl", "--var", "step=killed", "--lock-timeout", "5m")
	p.selects("1", "SELECT price FROM orders")
}

func testAPushBetweenThePlansGivesBothHostsOneCommit(p sharingPair) {
	p.scroll("plain", plainCheckout)
	p.apply(0, "plain.hcl")
	// The branch moves before each answer to web2, so asking again does not help.
	const wrapper = "/usr/local/bin/git"
	p.hosts["web2"].Write(wrapper, "#!/bin/sh\ncase \"$*\" in *ls-remote*) env -i PATH=/usr/bin sh -ec '"+pushingCommand+"' ;; esac\nexec /usr/bin/git \"$@\"\n")
	p.hosts["web2"].Must("chmod", "+x", wrapper)
	defer p.hosts["web2"].Must("rm", wrapper)
	old := p.head("web1", "/srv/plain")
	said := p.apply(0, "plain.hcl", "--parallel", "1")
	commit := p.head("web2", "/srv/plain")
	harness.SaysAll(p.t, said, "== web1, web2", old[:8]+" → "+commit[:8])
	p.bothHave(commit, "/srv/plain")

	p.on(0, "@all", "plan", "--out", "moving.plan", "plain.hcl")
	p.on(0, "@all", "apply", "moving.plan")
	p.bothHave(p.head("web2", "/srv/plain"), "/srv/plain")
}

func testASavedPlanKeepsItsCommit(p sharingPair) {
	p.hosts["web1"].Sh(pushingCommand)
	shown := p.head("web1", "/srv/up")
	p.on(0, "@all", "plan", "--out", "plain.plan", "plain.hcl")
	p.hosts["web1"].Sh(pushingCommand)
	p.on(0, "@all", "apply", "plain.plan")
	p.bothHave(shown, "/srv/plain")
}

func testAHostWithoutGitGetsTheCommitOfTheOthers(p sharingPair) {
	p.hosts["web2"].Must("mv", "/usr/bin/git", "/root/git")
	p.scroll("joining", `command "install" {
  run  = ["sh", "-c", "test -e /usr/bin/git || mv /root/git /usr/bin"]
  undo = ["true"]
}
`+strings.Replace(plainCheckout, "plain", "joining", 1))
	shown := p.head("web1", "/srv/up")
	p.pushesAfterWeb1()
	harness.Says(p.t, p.apply(0, "joining.hcl", "--batch", "1"), "the newest commit")
	p.bothHave(shown, "/srv/joining")
}

func testLocalSourcesWithOnePathStayApart(p sharingPair) {
	p.hosts["web2"].Must("git", "init", "-q", "/srv/up")
	p.hosts["web2"].Push("echo other >step")
	p.scroll("local", machine.AppCheckout)
	harness.Says(p.t, p.apply(0, "local.hcl"), "The source of git:/srv/app names different commits on different hosts")
	for name := range p.hosts {
		if p.head(name, "/srv/app") != p.head(name, "/srv/up") {
			p.t.Errorf("%s lacks the commit of its own source", name)
		}
	}
}
