package fleet

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

func (o *office) git(dir string, args ...string) string {
	o.T.Helper()
	cmd := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=a", "-c", "user.email=a@example.org"}, args...)...)
	cmd.Dir, cmd.Env = o.Dir, []string{"HOME=" + o.Dir, "PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		o.T.Fatalf("git %s: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// commitFile adds a glyph for /etc/NAME to a clone's scroll "web", whose name is that of its directory. It returns the commit.
func (o *office) commitFile(clone, name string) string {
	o.T.Helper()
	o.Write(clone+"/web/"+name+".hcl", `file "/etc/`+name+`" { content = "x" }`)
	o.git(clone, "add", ".")
	o.git(clone, "commit", "-qm", name)
	return o.git(clone, "rev-parse", "HEAD")
}

// twoClones is an office whose repository has one commit, and a clone "bob".
func twoClones(t *testing.T) *office {
	t.Helper()
	steady.NeedPrograms(t, "git")
	o := newOffice(t, "web1")
	o.git("repo", "init", "-q")
	o.commitFile("repo", "base")
	o.git(".", "clone", "-q", "repo", "bob")
	return o
}

func TestAnOldCheckoutIsNamedAndRefusedByFFOnly(t *testing.T) {
	t.Parallel()
	for refused, golem := range map[int]func(*office, int, string, ...string) harness.Answer{1: (*office).there, 3: (*office).want} {
		o := twoClones(t)
		bob, saved := o.Dir+"/bob/web", o.Dir+"/saved"
		anns := o.commitFile("repo", "ann")
		golem(o, 0, "web1", "apply", "--auto-approve", "--ff-only", o.repo+"/web")
		o.commitFile("bob", "bob")
		lacks := "checkout lacks commit " + anns[:9] + ", which "
		said := golem(o, 0, "web1", "plan", "--out", saved, bob).Stdout
		harness.Says(t, said, lacks)
		saysNot(t, said, "two scrolls")
		harness.Says(t, golem(o, refused, "web1", "apply", "--auto-approve", "--ff-only", bob).Stderr, lacks)
		harness.Says(t, golem(o, refused, "web1", "apply", "--ff-only", saved).Stderr, lacks)
		o.has("web1", "etc/ann", "x")

		o.git("bob", "pull", "-q", "--rebase")
		saysNot(t, golem(o, 0, "web1", "plan", "--ff-only", "--out", saved, bob).Stdout, "Warnings")
		golem(o, 0, "web1", "apply", "--ff-only", saved)
		bobs := o.git("bob", "rev-parse", "HEAD")
		harness.Says(t, golem(o, 0, "web1", "history").Stdout, " at "+bobs[:9])
		harness.Says(t, golem(o, 0, "web1", "rollback", "--auto-approve").Stdout, "This rolls back commit "+bobs[:9]+", which ")
		if got := o.status(0, "web1").Commit; got != anns {
			t.Errorf("after the rollback, the commit is %q, want %s", got, anns)
		}
	}
}

func TestACommitThatFailedIsNotTheHostsCommit(t *testing.T) {
	t.Parallel()
	o := twoClones(t)
	o.there(0, "web1", "apply", "--auto-approve", o.repo+"/web")
	o.files("web/check.hcl", "policy {\n  retry { max_attempts = 1 }\n}\ncheck \"command\" { run = [\"false\"] }")
	o.commitFile("repo", "bad")
	o.there(3, "web1", "apply", "--auto-approve", o.repo+"/web")
	harness.Says(t, o.status(3, "web1").Commit, o.git("bob", "rev-parse", "HEAD"))
	o.commitFile("bob", "good")
	o.there(0, "web1", "apply", "--auto-approve", "--ff-only", o.Dir+"/bob/web")
}

func TestFFOnlyRefusesWhereGitCannotTell(t *testing.T) {
	t.Parallel()
	o := twoClones(t)
	apply := func(code int, clone string, more ...string) string {
		t.Helper()
		a := o.there(code, "web1", append([]string{"apply", "--auto-approve", o.Dir + "/" + clone + "/web"}, more...)...)
		return a.Stdout + a.Stderr
	}
	apply(0, "bob")
	o.commitFile("repo", "new")
	o.git(".", "clone", "-q", "--depth=1", "file://"+o.repo, "ci")
	harness.Says(t, apply(1, "ci", "--ff-only"), "this clone is shallow hint: run git fetch --unshallow")
	o.git("ci", "fetch", "-q", "--unshallow")
	apply(0, "ci", "--ff-only")

	o.git("ci", "reset", "-q", "--hard", "HEAD^")
	o.commitFile("ci", "rewritten")
	harness.Says(t, apply(1, "ci", "--ff-only"), "after a rewritten branch, apply once without --ff-only")
	harness.Says(t, o.there(3, "web1", "status").Stdout, "refused by --ff-only")

	o.Write("copy/web/main.hcl", `file "/etc/other" { content = "x" }`)
	harness.Says(t, apply(1, "copy", "--ff-only", "--name", "web"), "the scroll is in no git repository")
	o.git("copy", "init", "-q")
	harness.Says(t, apply(1, "copy", "--ff-only", "--name", "web"), "the repository has no commit yet")
	o.commitFile("copy", "unrelated")
	harness.Says(t, apply(1, "copy"), `the name "web" was defaulted`) // the same path in another repository
	o.has("web1", "etc/new", "x")
	harness.Says(t, apply(0, "ci", "--json"), "This checkout lacks commit")
}

func TestAScrollAtTheTopOfARepositoryKeepsItsNameInAnotherClone(t *testing.T) {
	t.Parallel()
	for _, golem := range []func(*office, int, string, ...string) harness.Answer{(*office).there, (*office).want} {
		o := twoClones(t)
		o.git(".", "clone", "-q", "repo", "project")
		declare := func(clone, path string) string {
			o.Write(clone+"/main.hcl", `file "`+path+`" { content = "`+clone+`" }`)
			o.commitFile(clone, clone)
			return o.Dir + "/" + clone
		}
		golem(o, 0, "web1", "apply", "--auto-approve", declare("repo", "/etc/top"))
		// This clone took the repository as a template.
		harness.Says(t, golem(o, 0, "web1", "plan", declare("project", "/etc/other")).Stdout, "project on web1")
		o.git("bob", "pull", "-q")
		saved := o.Dir + "/saved"
		harness.Says(t, golem(o, 0, "web1", "plan", "--out", saved, declare("bob", "/etc/top")).Stdout, "repo on web1")
		golem(o, 0, "web1", "apply", "--ff-only", saved)
		o.has("web1", "etc/top", "bob")
		golem(o, 0, "web1", "destroy", "--auto-approve", o.Dir+"/bob")
		o.has("web1", "etc/top", absent)
	}
}
