package fleet

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const pair = "web1,web2"

// releaseScroll has two leaves. The release "fails" fails its check.
const releaseScroll = `name = "web"
variable "v" { default = "" }
policy {
  retry { max_attempts = 1 }
}
scroll "app" {
  file "/etc/app/release" { content = "${file("app")}${var.v}" }
  check "command" { run = ["sh", "-c", "! grep -q fails tree/etc/app/release"] }
}
scroll "keys" {
  file "/etc/keys" { content = file("keys") }
}
`

// releasedPair is an office in which web1 and web2 have the release "good". web3 has nothing.
func releasedPair(t *testing.T) *office {
	t.Helper()
	t.Parallel()
	steady.NeedPrograms(t, "git")
	o := newOffice(t, "web1", "web2", "web3")
	o.git("repo", "init", "-qb", "main")
	o.commit("main.hcl", releaseScroll, "app", "good", "keys", "0",
		"golem.hosts.hcl", "group \"all\" { scroll = \".\" }\nhost \"web1\" {}\nhost \"web2\" {}\nhost \"web3\" {}\n")
	o.apply(0, pair)
	return o
}

// commit commits files, given as names and texts, and returns the commit.
func (o *office) commit(pairs ...string) string {
	o.T.Helper()
	o.files(pairs...)
	o.git("repo", "add", ".")
	o.git("repo", "commit", "-qm", "change")
	return o.git("repo", "rev-parse", "HEAD")
}

// pull applies the repository on a host itself.
func (o *office) pull(code int, host string, args ...string) {
	o.T.Helper()
	o.there(code, host, append([]string{"apply", "--auto-approve", o.repo}, args...)...)
}

func (o *office) rollBack(code int, hosts string) string {
	o.T.Helper()
	return o.want(code, hosts, "rollback", "--auto-approve").Stdout
}

func (o *office) runs(hosts, release string) { o.T.Helper(); o.has(hosts, "etc/app/release", release) }

func (o *office) matches(host, commit string) {
	o.T.Helper()
	if got := o.status(0, host).MatchesCommit; got != commit {
		o.T.Errorf("%s matches %q, want %q", host, got, commit)
	}
}

func TestRollbackSkipsRepairs(t *testing.T) {
	o := releasedPair(t)
	bad := o.commit("app", "bad")
	o.apply(0, pair)
	o.commit("README", "")
	for _, host := range []string{"web1", "web2"} {
		o.Must(os.RemoveAll(o.Dir + "/hosts/" + host + "/tree/etc/app"))
		o.pull(0, host)
	}
	o.atTerminal(o.local("web1", "history")).Await("The newest release is web@2.")
	harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve").Stdout, "This rolls back commit "+bad[:9])
	o.rollBack(0, pair)
	o.runs(pair, "good")
}

func TestRollbackAfterAFailedRunGoesFurtherOnlyAtATerminal(t *testing.T) {
	o := releasedPair(t)
	o.commit("app", "bad")
	o.apply(0, pair)
	o.commit("app", "fails")
	o.apply(3, pair, "--batch", "100%")
	o.Write("hosts/web1/tree/etc/keys", "drift")
	for range 2 {
		harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve").Stdout, "golem rollback --name web --to 1")
		harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve", "--quiet").Stderr, "--to 1")
		harness.SaysAll(t, o.rollBack(0, pair), "golem --on web1,web2", "rollback --name web --to 1")
	}
	o.runs(pair, "bad")
	harness.Says(t, o.want(3, pair, "status").Stdout, "web1, web2 (web): the last apply failed")

	for _, cmd := range []*exec.Cmd{o.local("web1", "rollback"), o.on("web2", "rollback")} {
		term := o.atTerminal(cmd)
		term.Await("Apply these changes")
		term.TypeIn("yes\n")
		o.Ends(cmd, 0, term.Shown)
		harness.Says(t, term.Shown(), "This plan goes further back")
	}
	o.runs(pair, "good")
	o.commit("app", "bad", "keys", "1")
	o.apply(3, pair, "--no-repeat")
	o.runs(pair, "good")
}

func TestRollbackAfterRollbackAllKeepsTheGoodRelease(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, pair)
	o.apply(0, pair, "--var", "v=2")
	o.Write("hosts/web2/broken", "")
	o.apply(3, pair, "--batch", "1", "--rollback-all", "--var", "v=3")
	o.rollBack(0, pair)
	o.has(pair, "etc/one", "2\n")
}

func TestRunsOfOneCommitAreOneReleaseUnlessVariablesDiffer(t *testing.T) {
	o := releasedPair(t)
	o.commit("app", "bad", "keys", "1")
	o.apply(0, "web1", "--target", "app")
	o.pull(0, "web1")
	o.pull(0, "web2")
	o.pull(0, "web3")
	o.apply(0, "web1", "--var", "v=!")
	o.rollBack(0, "@all")
	o.runs(pair+",web3", "bad")
	harness.SaysAll(t, o.rollBack(3, "@all,gone"), "Not reached: gone.", "a newer release")
	o.runs(pair, "good")
	o.has(pair, "etc/keys", "0")
	o.runs("web3", absent)
}

func TestACanarysBranchAndItsSquashMergeAreOneRelease(t *testing.T) {
	o := releasedPair(t)
	o.git("repo", "checkout", "-qb", "canary")
	o.commit("app", "bad")
	o.apply(0, "web1")
	o.git("repo", "checkout", "-q", "main")
	o.commit("app", "bad", "README", "squashed")
	o.apply(0, pair)
	o.rollBack(0, pair)
	o.runs(pair, "good")
}

func TestARevertIsNotTheReleaseThatItRestores(t *testing.T) {
	o := releasedPair(t)
	for _, release := range [][2]string{{"two", pair}, {"three", "web1"}, {"two", pair}} {
		o.commit("app", release[0])
		o.apply(0, release[1])
	}
	o.rollBack(0, pair)
	o.runs("web1", "three")
	o.runs("web2", "two")
}

func TestRollbackDoesNotJoinRunsWithUncommittedChanges(t *testing.T) {
	o := releasedPair(t)
	for _, host := range []string{"web1", "web2"} {
		o.files("app", host)
		o.apply(0, host)
	}
	harness.Says(t, o.rollBack(0, pair), "cannot tell whether another run brought it to web1")
	o.runs("web1", "web1")
	o.runs("web2", "good")
	harness.Says(t, o.want(3, "web1", "status", "--expect", "HEAD").Stdout, "with uncommitted changes")
}

func TestRollbackUndoesOnePartlyDoneReleaseAndNamesEachCommit(t *testing.T) {
	o := releasedPair(t)
	o.commit("app", "bad")
	o.apply(0, pair)
	o.rollBack(0, pair)
	var commits []string
	for _, keys := range []string{"1", "2", "3"} {
		commits = append(commits, o.commit("keys", keys)[:9])
		o.apply(3, pair, "--no-repeat", "--batch", "1")
		o.has(pair, "etc/keys", keys) // a blocked leaf stops no rollout
	}
	harness.Says(t, o.rollBack(0, pair), commits[2])
	o.commit("main.hcl", releaseScroll+`scroll "more" {`+"\n"+`file "/etc/more" { content = "" }`+"\n}\n")
	o.apply(3, pair, "--no-repeat")
	o.has(pair, "etc/keys", "2")
	said := o.there(0, "web1", "rollback", "--auto-approve", "--to", "1").Stdout
	harness.SaysAll(t, said, commits[0], commits[1])
	saysNot(t, said, commits[2])
}

func TestABlockedReleaseReachesNoOtherHost(t *testing.T) {
	o := releasedPair(t)
	o.commit("app", "bad")
	o.apply(0, "web2")
	o.rollBack(0, "web2")
	harness.Says(t, o.apply(3, pair, "--no-repeat", "--batch", "1").Stdout, "on web2, somebody rolled this version back")
	o.want(0, "web2", "pause", "bad release")
	o.commit("keys", "1")
	o.apply(3, pair, "--no-repeat", "--batch", "1")
	o.runs(pair, "good")
	o.has("web1", "etc/keys", "1")
	o.want(0, "web2", "resume")
	o.apply(0, pair, "--no-repeat", "--again")
	o.runs(pair, "bad")

	o.commit("app", "fails")
	for range 2 {
		o.apply(3, pair, "--no-repeat", "--batch", "1")
	}
	saysNot(t, o.there(0, "web2", "history").Stdout, "rolled back")
}

func TestStatusShowsAHostThatMissedARelease(t *testing.T) {
	o := releasedPair(t)
	o.git(".", "clone", "-q", "repo", "old")
	newest := o.commit("app", "new")
	o.want(3, pair, "status", "--expect", "HEAD")
	o.apply(0, "web1")
	said := o.want(0, "@all", "status").Stdout
	harness.SaysAll(t, said, "web1 web@2 ok", "web2 web@1 behind", "web3 - not applied", "Not in sync: 2 of 3 hosts.")
	saysNot(t, said, "OK")
	harness.SaysAll(t, o.want(0, "@all", "status", "--prometheus").Stdout, `golem_behind{host="web2",scroll="web"} 1`, `golem_not_applied{host="web3"} 1`)
	for i, h := range hostResults(t, o.want(3, "@all", "status", "--json", "--expect", "HEAD")) {
		harness.NewValidator().Fits(t, "status.schema.json", string(h.Result))
		if (h.ExitCode == 0) != (i == 0) {
			t.Errorf("%s has the exit code %d", h.Host, h.ExitCode)
		}
	}
	o.there(0, "web1", "status", "--expect", newest[:7])
	o.there(3, "web2", "status", "--expect", newest)
	harness.Says(t, o.there(1, "web1", "status", "--expect", "HEAD").Stderr, `find the commit "HEAD"`)
	o.want(1, pair, "status", "--expect", "")

	o.Write("other/main.hcl", oneScroll)
	o.apply(0, "web3", o.Dir+"/other")
	o.repo = o.Dir + "/old" // this clone lacks the newest commit
	harness.SaysAll(t, o.want(0, "@all", "status").Stdout, "web2 web@1 behind", "web3 one@1 not applied")
}

func TestStatusIsNotOKForCommitsThatAShallowCloneCannotOrder(t *testing.T) {
	o := releasedPair(t)
	o.commit("app", "new")
	o.git(".", "clone", "-q", "--depth=1", "file://"+o.repo, "shallow")
	o.repo = o.Dir + "/shallow"
	o.apply(0, "web1")
	said := o.want(0, pair, "status").Stdout
	harness.SaysAll(t, said, "cannot tell whether commit", "Not in sync")
	saysNot(t, said, "OK")
}

func TestARunWithNothingToDoRecordsItsCommitButNoAncestor(t *testing.T) {
	o := releasedPair(t)
	first := o.git("repo", "rev-parse", "HEAD")
	o.git(".", "clone", "-q", "repo", "old")
	for _, text := range []string{"1", "2", "3"} { // the last is answered from the cache
		newest := o.commit("docs/README", text)
		o.pull(0, "web1")
		o.apply(0, "web2")
		o.there(0, "web1", "apply", "--auto-approve", o.Dir+"/old")
		o.apply(0, "web2", o.Dir+"/old")
		o.matches("web1", newest)
		o.matches("web2", newest)
	}
	o.commit("docs/README", "saved")
	o.want(0, pair, "plan", "--out", o.Dir+"/saved")
	o.want(0, pair, "apply", o.Dir+"/saved")
	o.want(0, pair, "status", "--expect", "HEAD")
	if s := o.status(0, "web1"); s.Revision != 1 || s.Commit != first {
		t.Errorf("the journal has changed: %+v", s)
	}
}

func TestFFOnlyPassesAfterASquashMergeWasApplied(t *testing.T) {
	o := releasedPair(t)
	o.git("repo", "checkout", "-qb", "fix")
	o.commit("app", "fixed")
	o.apply(0, pair)
	o.git("repo", "checkout", "-q", "main")
	o.commit("app", "fixed", "README", "squashed")
	o.apply(0, pair)
	o.commit("keys", "1")
	o.pull(0, "web1", "--ff-only")
	o.apply(0, "web2", "--ff-only")
}

func TestARunWithTargetClaimsNoCommit(t *testing.T) {
	o := releasedPair(t)
	first := o.git("repo", "rev-parse", "HEAD")
	o.commit("app", "new")
	o.apply(0, "web1", "--target", "keys")
	o.matches("web1", first)
	o.commit("keys", "1")
	o.apply(0, "web1", "--target", "keys")
	o.matches("web1", "")
	o.want(3, "web1", "status", "--expect", "HEAD")
	o.apply(0, "web1")
	o.want(0, "web1", "rollback", "--auto-approve", "--target", "keys")
	o.matches("web1", "")
	o.rollBack(0, "web1")
	o.matches("web1", first)
}

func TestStatusShowsAScrollThatDidNotLoadUnderOn(t *testing.T) {
	o := releasedPair(t)
	o.commit("main.hcl", "file {")
	o.want(1, pair, "plan")
	o.want(0, pair, "status")
	o.apply(3, pair)
	harness.SaysAll(t, o.want(3, pair, "status").Stdout, "the last apply failed", "main.hcl")
	o.commit("main.hcl", releaseScroll)
	o.apply(0, pair)
	o.want(0, pair, "status", "--expect", "HEAD")
}

func TestReleasesOnBootedHosts(t *testing.T) {
	testReleasesOnBootedHosts(t, "golem")
}

func TestReleasesInJournalsOfAnOlderGolem(t *testing.T) {
	machine.NeedReleased(t)
	testReleasesOnBootedHosts(t, machine.ReleasedGolem(t, "3ab9d3d7"))
}

// testReleasesOnBootedHosts lets the golem at the path writer apply the releases, and today's golem roll them back.
func testReleasesOnBootedHosts(t *testing.T, writer string) {
	w := newTeam(t)
	w.join("web1")
	w.join("web2")
	apply := func(hosts string) { t.Helper(); w.sh(0, "ada", writer+" --on "+hosts+" apply --auto-approve") }
	rollBack := func() { t.Helper(); w.sh(0, "ada", "golem --on @all rollback --auto-approve") }
	w.sh(0, "ada", `printf %s "$SCROLL" >main.hcl; git commit -q --allow-empty -m app; git push -q origin HEAD:refs/heads/app`, `SCROLL=name = "web"
file "/etc/release" { content = file("release") }
process "app" { command = ["/bin/sleep", "infinity"] }
git "/srv/app" {
  source  = "/srv/origin"
  version = "app"
}
`)
	w.merge("one")
	apply("@all")
	w.merge("two")
	apply("web1")
	harness.Says(t, w.sh(3, "ada", "golem --on @all status --expect HEAD"), "web2 web@1 behind")
	harness.Says(t, w.sh(0, "ada", "golem --on @all status"), "web2 web@1 behind")
	apply("@all")
	w.hosts["web2"].Sh("systemctl stop app")
	apply("@all")

	t.Log("a new commit of the application is a release of its own")
	commits := strings.Fields(w.sh(0, "ada", "git rev-parse origin/app HEAD; git push -q origin HEAD:app"))
	apply("web1")
	harness.SaysAll(t, w.sh(0, "ada", "golem --on @all status"), "/srv/app "+commits[0][:9]+" web2", "/srv/app "+commits[1][:9]+" web1")
	rollBack()
	harness.Says(t, w.sh(0, "ada", "golem --on @all status --expect HEAD"), "/srv/app "+commits[0][:9]+" web1, web2")
	rollBack()
	w.isTrue(0, "one", "one")
}
