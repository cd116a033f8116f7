package fleet

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golem/e2e/internal/harness"
)

// local is golem on a host itself, not yet started.
func (o *office) local(host string, args ...string) *exec.Cmd {
	cmd := o.on(host, args...)
	on := slices.Index(cmd.Args, "--on")
	cmd.Args, cmd.Dir = slices.Delete(cmd.Args, on, on+2), filepath.Join(o.Dir, "hosts", host)
	return cmd
}

func TestAPauseKeepsARollbackAndAnEditFromTheTimer(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	o.timer(0, "--var", "v=2")
	o.there(0, "web1", "pause", "two is broken")
	harness.Says(t, o.there(0, "web1", "rollback", "--auto-approve").Stdout, "golem pause REASON")
	harness.Says(t, o.timer(4, "--var", "v=2").Stderr, ": two is broken")
	o.has("web1", "etc/one", "1\n")
	harness.Says(t, o.there(0, "web1", "status").Stdout, "one@3 paused")

	o.Write("hosts/web1/tree/etc/one", "by hand")
	for schema, a := range map[string]harness.Answer{"report": o.timer(4, "--json"), "plan": o.there(0, "web1", "plan", "--json", "--out", "saved", o.repo)} {
		if harness.NewValidator().Fits(t, schema+".schema.json", a.Stdout)["paused"] == nil {
			t.Errorf("the %s has no pause: %s", schema, a.Stdout)
		}
	}
	o.there(4, "web1", "apply", "saved")
	o.there(4, "web1", "destroy", "--auto-approve", o.repo)
	o.has("web1", "etc/one", "by hand")
	o.status(3, "web1")
	harness.Says(t, o.there(0, "web1", "resume").Stdout, "two is broken")
	o.there(0, "web1", "apply", "saved")
	o.has("web1", "etc/one", "1\n")
}

func TestOnlyAYesBelowTheReasonPassesAPause(t *testing.T) {
	t.Parallel()
	for _, command := range []func(*office, string, ...string) *exec.Cmd{(*office).local, (*office).on} {
		o := threeTrees(t)
		cmd := command(o, "web1", "apply", o.repo)
		term := o.atTerminal(cmd)
		term.Await(harness.Prompt)
		o.there(0, "web1", "pause", "meanwhile")
		term.TypeIn("yes\n")
		term.Await("meanwhile")
		if cmd.Wait() == nil {
			t.Error("a refused run exits 0")
		}
		o.has("web1", "etc/one", absent)

		cmd = command(o, "web1", "apply", o.repo)
		term = o.atTerminal(cmd)
		term.Await(harness.Prompt)
		harness.Says(t, term.Shown(), "meanwhile")
		term.TypeIn("yes\n")
		o.Ends(cmd, 0, term.Shown)
		o.has("web1", "etc/one", "1\n")
		o.timer(4)
	}
}

func TestARolloutPassesAPausedHostExceptForThoseThatNeedIt(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("golem.hosts.hcl", `group "db" {}
group "web" { needs = ["db"] }
host "db1" { groups = ["db"] }
host "web1" { groups = ["web"] }
host "web2" {}
`)
	o.want(0, "db1", "pause", "moving data")
	a := o.apply(3, "db1,web1,web2", "--batch", "1", "--rollback-all", "--json")
	ended(t, a, "db1=locked web1=skipped web2=settled")
	harness.Says(t, a.Stdout, `"reason": "moving data"`)
	harness.Says(t, o.apply(3, "db1,web1").Stdout, "Skipped, because of the pause on db1: web1.")
	o.has("db1,web1", "etc/one", absent)
}

func TestAReasonStaysText(t *testing.T) {
	t.Parallel()
	o := appliedTree(t)
	harness.Says(t, o.there(1, "web1", "pause", " ").Stderr, "it needs a reason")
	harness.Says(t, o.there(1, "web1", "pause", "--for", "-1h", "why").Stderr, "write a duration")
	o.want(0, "web1", "pause", "--for", "3d", "a\"} 1\ngolem_forged 1\x1b[2J\xff\\")
	for _, said := range []string{
		o.timer(4).Stderr, o.there(0, "web1", "plan", o.repo).Stdout, o.there(0, "web1", "status").Stdout, o.want(0, "web1", "status").Stdout,
		o.there(0, "web1", "status", "--prometheus").Stdout, o.there(0, "web1", "pause", "another").Stderr,
	} {
		harness.Says(t, said, `\u000agolem_forged`)
		saysNot(t, said, "\x1b")
		saysNot(t, said, "\xff")
	}
}
