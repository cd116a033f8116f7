package fleet

import (
	"os"
	"testing"

	"golem/e2e/internal/harness"
)

// crashes is a hook that notes each host on which the release "bad" is in place, and fails there.
const crashes = `if grep -q bad tree/etc/one; then basename "$PWD" >>../../down; exit 1; fi`

func TestAReleaseThatCrashesReachesOneHostOfAGroupOfThree(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2", "web3", "db1", "db2")
	o.files("main.hcl", oneScroll, "golem.hosts.hcl", `group "all" { scroll = "." }
host "away" { groups = ["web"] }
host "web1" { groups = ["web"] }
host "web2" { groups = ["web"] }
host "web3" { groups = ["web"] }
host "db1" { groups = ["db"] }
host "db2" { groups = ["db"] }
`)
	const note = "One host of each group changes first: web1, db1. If it fails, golem skips the rest of its group."
	harness.Says(t, o.want(0, "@all,!away", "plan").Stdout, note)
	harness.Says(t, o.apply(0, "@all,!away").Stdout, note)

	t.Log("a run with nothing to do logs in once to each host")
	o.logins()
	saysNot(t, o.apply(0, "@all,!away").Stdout, "changes first")
	if got := o.logins(); got != "db1 db2 web1 web2 web3" {
		t.Errorf("golem logs in to %s", got)
	}

	for _, host := range []string{"web1", "web2", "web3"} {
		o.Write("hosts/"+host+"/hook", crashes)
	}
	wasDown := func(want string) {
		t.Helper()
		if got := o.Read("down"); got != want {
			t.Errorf("the release was on %q, want %q", got, want)
		}
		o.Write("down", "")
	}
	a := o.apply(3, "@all", "--var", "v=bad", "--json")
	ended(t, a, "away=not_reached web1=rolled_back web2=skipped web3=skipped db1=settled db2=settled")
	harness.Says(t, a.Stdout, note)
	wasDown("web1\n")

	t.Log("a paused host passes its turn on")
	o.want(0, "web1", "pause", "by hand")
	ended(t, o.apply(3, "@web,!away", "--var", "v=bad", "--json"), "web1=locked web2=rolled_back web3=skipped")
	wasDown("web2\n")

	t.Log("a written --batch decides alone")
	ended(t, o.apply(3, "web2,web3", "--var", "v=bad", "--batch", "100%", "--json"), "web2=rolled_back web3=rolled_back")
}

// locallyAndWithOn runs a test for both ways to reach web1. refused is the exit code of a run that changes nothing.
func locallyAndWithOn(t *testing.T, test func(o *office, golem func(code int, args ...string) harness.Answer, refused int)) {
	t.Parallel()
	for refused, golem := range map[int]func(*office, int, string, ...string) harness.Answer{1: (*office).there, 3: (*office).want} {
		o := twoClones(t)
		test(o, func(code int, args ...string) harness.Answer { t.Helper(); return golem(o, code, "web1", args...) }, refused)
	}
}

func TestAnUnattendedApplyRefusesAnAncestorOfTheAppliedCommit(t *testing.T) {
	locallyAndWithOn(t, func(o *office, golem func(int, ...string) harness.Answer, refused int) {
		bob := o.Dir + "/bob/web"
		anns := o.commitFile("repo", "ann")
		golem(0, "apply", yes, o.repo+"/web")
		older := "this checkout is older than commit " + anns[:9]
		harness.SaysAll(t, golem(refused, "apply", yes, bob).Stderr, older, "--ff-only=false") // bob has not even fetched
		o.has("web1", "etc/ann", "x")
		golem(0, "plan", bob)

		t.Log("after a rollback, only the clone knows the ancestors")
		o.commitFile("repo", "cid")
		golem(0, "apply", yes, o.repo+"/web")
		golem(0, "rollback", yes)
		o.git("bob", "fetch", "-q")
		harness.Says(t, golem(refused, "apply", yes, bob).Stderr, older)

		golem(0, "apply", yes, "--ff-only=false", bob)
		o.has("web1", "etc/ann", absent)

		t.Log("another branch is no ancestor")
		golem(0, "apply", yes, "--again", o.repo+"/web")
		o.commitFile("bob", "bob")
		harness.Says(t, golem(0, "apply", yes, bob).Stdout, "This checkout lacks commit")
	})
}

func TestAnUnattendedApplySkipsACommitThatAPersonRolledBack(t *testing.T) {
	locallyAndWithOn(t, func(o *office, golem func(int, ...string) harness.Answer, _ int) {
		apply := func(code int, flags ...string) string {
			t.Helper()
			return golem(code, append([]string{"apply", yes, o.repo + "/web"}, flags...)...).Stdout
		}
		o.files("web/main.hcl", "name = \"web\"\nvariable \"v\" { default = \"1\" }\nfile \"/etc/v\" { content = var.v }\n")
		o.commitFile("repo", "good")
		apply(0)
		o.commitFile("repo", "bad")
		apply(0)
		golem(0, "rollback", yes)
		said := apply(3)
		harness.SaysAll(t, said, "somebody rolled this version back", "--again")
		saysNot(t, said, "--no-repeat")
		o.has("web1", "etc/bad", absent)
		apply(0, "--again")
		o.has("web1", "etc/bad", "x")

		t.Log("another value of a variable is another release")
		apply(0, "--var", "v=2")
		golem(0, "rollback", yes)
		apply(3, "--var", "v=2")
		apply(0, "--var", "v=3")

		t.Log("only --no-repeat also holds the change back in later commits")
		golem(0, "rollback", yes)
		o.files("README", "unrelated")
		o.git("repo", "add", ".")
		o.git("repo", "commit", "-qm", "unrelated")
		apply(3, "--var", "v=3", "--no-repeat")
		apply(0, "--var", "v=3")

		t.Log("without git, an apply converges")
		o.Must(os.RemoveAll(o.repo + "/.git"))
		apply(0, "--var", "v=4")
		golem(0, "rollback", yes)
		apply(0, "--var", "v=4")
		o.has("web1", "etc/v", "4")
	})
}

func TestACommitThatAPersonRolledBackReachesNoOtherHost(t *testing.T) {
	t.Parallel()
	o := twoClones(t)
	o.Write("hosts/web2/tree/etc/hostname", "web2\n")
	o.apply(0, "web1,web2", "web")
	o.commitFile("repo", "bad")
	o.apply(0, "web1", "web")
	o.want(0, "web1", "rollback", yes)
	harness.Says(t, o.apply(3, "web1,web2", "web").Stdout, "on web1, somebody rolled this version back")
	o.want(0, "web1", "pause", "after the rollback")
	o.apply(3, "web1,web2", "web")
	o.has("web1,web2", "etc/bad", absent)
}

func TestThePlanSaysWhereNoLoginCanConfirmARun(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("main.hcl", "name = \"pam\"\nvariable \"v\" { default = 1 }\n"+`file "/etc/pam.d/extra" { content = "# ${var.v}\n" }`)
	const note = "This run touches PAM. golem cannot confirm it by a new login, so a lock-out would stay: this is a file tree"
	harness.Says(t, o.want(0, "web1", "plan").Stdout, note)
	harness.Says(t, o.want(0, "web1", "plan", "--json").Stdout, note)
	harness.Says(t, o.apply(0, "web1").Stdout, note)
	saysNot(t, o.apply(0, "web1", "--var", "v=2", "--confirm-within", "0").Stdout, "touches PAM")
	saysNot(t, o.there(0, "web1", "apply", yes, "--var", "v=3", "--confirm-within", "0", o.repo).Stdout, "confirm")
	o.has("web1", "etc/pam.d/extra", "# 3\n")
}
