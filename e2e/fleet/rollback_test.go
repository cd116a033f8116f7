package fleet

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// release commits a version of the leaf "app", applies it to the hosts, and returns the commit.
func (o *office) release(hosts, version string) string {
	o.T.Helper()
	commit := o.commit("app", version)
	o.apply(0, hosts)
	return commit
}

// disconnect makes ssh fail for a host until the returned function is called.
func (o *office) disconnect(host string) (reconnect func()) {
	o.Write("hosts/"+host+"/ssh", "echo 'ssh: connect to host: No route to host' >&2; exit 255\n")
	return func() { o.Must(os.Remove(o.Dir + "/hosts/" + host + "/ssh")) }
}

// elsewhere is the same office, seen from a machine that has none of the user's notes.
func (o *office) elsewhere() *office {
	box := *o.Box
	box.Env = []string{"XDG_STATE_HOME=" + o.T.TempDir()}
	return &office{&box, o.repo}
}

// A golemFunc runs golem for web1, wants an exit code, and returns all output.
type golemFunc func(code int, args ...string) string

// hereAndOn runs a test on web1 itself, and again with --on.
func hereAndOn(t *testing.T, test func(t *testing.T, o *office, golem golemFunc)) {
	t.Parallel()
	for _, way := range []string{"here", "on"} {
		t.Run(way, func(t *testing.T) {
			o := releasedPair(t)
			test(t, o, func(code int, args ...string) string {
				t.Helper()
				run := o.there
				if way == "on" {
					run = o.want
				}
				a := run(code, "web1", append(args, "--auto-approve")...)
				return a.Stdout + a.Stderr
			})
		})
	}
}

func TestRollbackAfterAnApplyWithoutARevisionChangesNothing(t *testing.T) {
	o := releasedPair(t)
	o.release(pair, "better")
	o.Write("broken/main.hcl", "file {")
	stays := func(code, codeWithOn int, args ...string) {
		t.Helper()
		o.there(code, "web1", append([]string{"apply", "--auto-approve"}, args...)...)
		o.apply(codeWithOn, "web1", args...)
		harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve").Stdout, "golem rollback --name web --to 1")
		harness.SaysAll(t, o.rollBack(0, pair), "golem --on web1,web2", "rollback --name web --to 1")
		o.runs(pair, "better")
	}
	succeed := func() { t.Helper(); o.pull(0, "web1"); o.apply(0, pair) }

	stays(1, 3, o.Dir+"/broken")
	o.there(0, "web1", "rollback", "--auto-approve", o.Dir+"/broken")
	o.want(0, pair, "rollback", "--auto-approve", o.Dir+"/broken")
	harness.ReportOf(t, harness.NewValidator(), o.there(0, "web1", "rollback", "--auto-approve", "--json").Stdout)
	harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve", "--quiet").Stderr, "--to 1")
	succeed()
	stays(1, 1, "--no-such-flag")
	succeed()
	stays(1, 1, o.Dir+"/missing.plan")
	succeed()
	_, unlock := harness.LockHolder(t, o.Dir+"/hosts/web1/state/planroom.db")
	stays(4, 3, o.repo, "--var", "v=!")
	unlock()
	o.want(0, pair, "status")
	succeed()
	o.there(0, "web1", "rollback", "--auto-approve")
	o.rollBack(0, "web2")
	o.runs(pair, "good")
}

func TestRollbackAfterAnApplyWithoutARevisionOffersThePlanAtATerminal(t *testing.T) {
	o := releasedPair(t)
	o.release(pair, "bad")
	o.want(0, pair, "pause", "bad release")
	o.pull(4, "web1")
	o.apply(3, "web2")
	o.atTerminal(o.local("web1", "rollback")).Await("Apply these changes")
	term := o.atTerminal(o.on("web2", "rollback"))
	term.Await("Apply these changes")
	harness.Says(t, term.Shown(), "This plan goes further back")
}

func TestRollbackSparesTheOthersIfTheOnlyChangedHostIsLost(t *testing.T) {
	o := releasedPair(t)
	o.release(pair, "better")
	o.commit("app", "fails", "keys", "1")
	o.apply(3, pair, "--batch", "1")
	reconnect := o.disconnect("web1")
	o.rollBack(3, pair)
	reconnect()
	o.rollBack(0, pair)
	o.runs(pair, "better")
	o.has(pair, "etc/keys", "0")
}

func TestRollbackOfACommitUndoesOnlyItsReleaseAndCanBeRepeated(t *testing.T) {
	hereAndOn(t, func(t *testing.T, o *office, golem golemFunc) {
		better, bad := o.release(pair, "better"), o.release("web1", "bad")
		harness.SaysAll(t, golem(1, "rollback", "--commit", better), "a newer release", "--commit "+bad[:9])
		o.want(1, pair, "rollback", "--auto-approve", "--commit", better)
		golem(0, "rollback", "--commit", "HEAD", o.repo)
		harness.Says(t, golem(0, "rollback", "--commit", bad[:7]), "nothing to roll back")
		o.runs(pair, "better")

		again := o.release(pair, "again")
		o.apply(0, "web1", "--var", "v=!")
		for range 2 {
			golem(0, "rollback", "--commit", again)
			o.runs(pair, "again")
		}
	})
}

func TestRollbackOfADestroyInACheckoutRestoresTheLastRelease(t *testing.T) {
	hereAndOn(t, func(t *testing.T, o *office, golem golemFunc) {
		better := o.release(pair, "better")
		golem(0, "destroy", o.repo)
		harness.Says(t, golem(1, "rollback", "--commit", better), "a newer release")
		saysNot(t, golem(0, "rollback"), "rolls back commit")
		o.runs(pair, "better")
		saysNot(t, o.want(0, pair, "status").Stdout, "rolled back")

		golem(0, "destroy", o.repo)
		o.rollBack(0, pair)
		o.runs(pair, "better")
		golem(0, "rollback", "--commit", better)
		o.runs("web1", "good")
	})
}

func TestRollbackOfACommitThatNoHostHasNamesTheNextStep(t *testing.T) {
	hereAndOn(t, func(t *testing.T, o *office, golem golemFunc) {
		o.release(pair, "better")
		said := golem(1, "rollback", "--commit", o.commit("app", "never applied"))
		harness.SaysAll(t, said, "no host has a release of it", "history lists")
		if strings.Count(said, "golem: ") != 1 {
			t.Errorf("want one message:\n%s", said)
		}
		harness.Says(t, golem(1, "rollback", "--commit", "nonsense"), `find the commit "nonsense"`)
		harness.Says(t, golem(1, "rollback", "--commit", ""), "--commit needs a commit")
		harness.Says(t, golem(1, "rollback", "--commit", "HEAD", "--to", "1"), "--commit does not go with --to")
		o.runs(pair, "better")
	})
}

func TestARollbackThatMissedAHostIsFinishedByTheNext(t *testing.T) {
	o := releasedPair(t)
	o.release(pair, "better")
	bad := o.release(pair, "bad")
	reconnect := o.disconnect("web2")
	o.rollBack(3, pair)
	harness.Says(t, o.elsewhere().rollBack(3, pair), "An earlier rollback missed web2")
	reconnect()

	said := o.want(0, pair, "status").Stdout
	harness.SaysAll(t, said, "web1 web@4 rolled back", "web2 web@3 missed a rollback", "rollback --name web --commit "+bad[:9], "Not in sync")
	saysNot(t, said+o.want(3, pair, "status", "--expect", "HEAD").Stdout, " plan\n")
	results := hostResults(t, o.want(0, pair, "status", "--json"))
	harness.SaysAll(t, string(results[0].Result), `"kind": "behind"`, `"state": "rolled_back"`)
	harness.SaysAll(t, string(results[1].Result), `"problems": []`, `"state": "missed_a_rollback"`)
	harness.NewValidator().Fits(t, "status.schema.json", string(results[1].Result))
	harness.Says(t, o.want(0, "web1", "plan").Stdout, "was rolled back on this host")

	o.rollBack(0, pair)
	o.runs(pair, "better")
	o.release(pair, "better") // a revert
	saysNot(t, o.want(0, pair, "status").Stdout, "rolled back")
	o.rollBack(0, pair)
	o.runs(pair, "good")
}

func TestAHostThatMissedAReleaseAndItsRollbackKeepsItsOwn(t *testing.T) {
	o := releasedPair(t)
	o.release(pair, "better")
	o.release("web1", "bad")
	reconnect := o.disconnect("web2")
	o.rollBack(3, pair)
	reconnect()
	o.rollBack(0, "web2")
	o.runs(pair, "better")
}

func TestRollbackWithTargetUndoesTheNewestReleaseOfThatTarget(t *testing.T) {
	hereAndOn(t, func(t *testing.T, o *office, golem golemFunc) {
		releaseKeys := func(keys string) string {
			commit := o.commit("keys", keys)
			o.apply(0, "web1")
			return commit
		}
		has := func(app, keys string) { t.Helper(); o.runs("web1", app); o.has("web1", "etc/keys", keys) }
		o.release("web1", "better")
		bad := o.release("web1", "bad")
		older := releaseKeys("1")
		newest := releaseKeys("2")
		said := golem(0, "rollback", "--target", "app")
		harness.Says(t, said, bad[:9])
		saysNot(t, said, newest[:9])
		has("better", "2")
		golem(0, "rollback") // the revision before the newest release has the bad app
		has("better", "1")
		golem(0, "rollback", "--target", "file:/etc/app/*")
		has("good", "1")
		said = golem(0, "rollback")
		harness.Says(t, said, older[:9])
		saysNot(t, said, newest[:9]) // undone already
		has("good", "0")
	})
}

func TestRollbackWithTargetFollowsEachCheckoutsOwnCommits(t *testing.T) {
	t.Parallel()
	w := newTeam(t)
	w.join("web1")
	w.sh(0, "ada", `printf %s "$SCROLL" >main.hcl`, `SCROLL=name = "web"
scroll "app" {
  for_each = toset(["chat", "shop"])
  git "code" {
    path    = "/srv/${each.key}"
    source  = "/srv/origin"
    version = each.key
  }
}
`)
	const apply = "; golem --on web1 apply --auto-approve"
	w.merge("one")
	w.sh(0, "ada", "git push -q origin HEAD:refs/heads/chat HEAD:refs/heads/shop"+apply)
	w.merge("two")
	w.sh(0, "ada", "git push -q origin HEAD:chat"+apply+"; git push -q origin HEAD:shop"+apply)
	for _, step := range []struct{ flags, shop string }{{`--target 'app["chat"]'`, "two\n"}, {"", "one\n"}} {
		w.sh(0, "ada", "golem --on web1 rollback --auto-approve "+step.flags)
		w.hosts["web1"].Holds("/srv/chat/release", "one\n")
		w.hosts["web1"].Holds("/srv/shop/release", step.shop)
	}
}

func TestRollbackNamesTheHostsThatStillHaveAnUndoneCheckout(t *testing.T) {
	t.Parallel()
	w := newTeam(t)
	w.join("web1")
	w.join("web2")
	w.sh(0, ".", `mkdir plain; echo 'git "/srv/shop" { source = "/srv/origin" }' >plain/main.hcl`)
	release := func(name, groupOfWeb1 string) {
		w.sh(0, "plain", `printf 'group "all" { scroll = "." }\nhost "web1" { groups = ["%s"] }\nhost "web2" { groups = ["web"] }\n' `+groupOfWeb1+` >golem.hosts.hcl`)
		w.merge(name)
		w.sh(0, "plain", "golem --on web1 apply --auto-approve; sleep 1; golem --on @all apply --auto-approve")
	}
	release("one", "web")
	release("two", "web")
	said := w.sh(3, "plain", "golem --on @all rollback --auto-approve")
	t.Log(said)
	harness.SaysAll(t, said, "/srv/shop still has commit", "golem --on web1 rollback --name plain")
	w.sh(0, "plain", "golem --on web1 rollback --name plain --auto-approve")
	w.hosts["web1"].Holds("/srv/shop/release", "one\n")

	release("three", "canary")
	harness.Says(t, w.sh(0, "plain", "golem --on @all rollback --auto-approve"), "On web1, /srv/shop still has commit")
}

func TestOnlyAFileThatTheLoadReadsMakesACommitDirty(t *testing.T) {
	hereAndOn(t, func(t *testing.T, o *office, golem golemFunc) {
		commit := o.commit("app", "new", "README", "", "old.hcl", "# old\n", "glob.hcl", `output "all" { value = fileset(".", "**/*.conf") }`)
		o.files("apply.log", "", "logs/first log", "")
		o.Must(os.Remove(o.repo + "/README"))
		saysNot(t, golem(0, "apply", o.repo), "dirty")
		o.matches("web1", commit)

		o.files("app", "edited", "logs/a b.conf", "")
		o.Must(os.Remove(o.repo + "/old.hcl"))
		harness.Says(t, golem(0, "apply", o.repo), "Not committed: app, logs/a b.conf, old.hcl.")
		o.matches("web1", commit+"-dirty")
		harness.Says(t, golem(1, "rollback", "--commit", commit), "a newer release")
	})
}
