package fleet

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const pairInventory = `group "db" { scroll = "./db" }
group "web" {
  scroll = "./web"
  needs  = ["db"]
}
host "db1" { groups = ["db"] }
host "web1" { groups = ["web"] }
`

// coupledWeb has a leaf app, whose check wants the same password on db1, and a leaf staging, which fails for a typo.
const coupledWeb = `name = "web"
policy {
  retry { max_attempts = 1 }
}
scroll "app" {
  file "/etc/password" { content = file("../password") }
  check "command" { run = ["sh", "-c", "test -e lenient || cmp tree/etc/password ../db1/tree/etc/password"] }
}
scroll "staging" {
  file "/etc/staging" { content = file("staging") }
  check "command" { run = ["sh", "-c", "! grep -q typo tree/etc/staging"] }
}
`

// coupledPair has a web host and a database host that share the password "old".
func coupledPair(t *testing.T) *office {
	t.Helper()
	t.Parallel()
	steady.NeedPrograms(t, "git")
	o := newOffice(t, "web1", "db1")
	o.git("repo", "init", "-qb", "main")
	o.commit("golem.hosts.hcl", pairInventory, "password", "old", "web/staging", "good", "web/main.hcl", coupledWeb,
		"db/main.hcl", "name = \"db\"\n"+`file "/etc/password" { content = file("../password") }`+"\n")
	o.apply(0, "@all")
	return o
}

// merge applies with all flags for an unattended rollout.
func (o *office) merge(code int, flags ...string) harness.Answer {
	o.T.Helper()
	return o.apply(code, "@all", append([]string{"--ff-only", "--no-repeat", "--batch", "1", "--rollback-all"}, flags...)...)
}

// printedCommands returns the arguments of the golem commands that stand below a sentence of a report.
func printedCommands(t testing.TB, report, sentence string) (commands [][]string) {
	t.Helper()
	_, rest, _ := strings.Cut(report, "\n"+sentence)
	paragraph, _, _ := strings.Cut(rest, "\n\n")
	for line := range strings.Lines(paragraph) {
		if args, isCommand := strings.CutPrefix(line, "  golem "); isCommand {
			commands = append(commands, strings.Fields(args))
		}
	}
	if len(commands) == 0 {
		t.Fatalf("no command stands below %q in:\n%s", sentence, report)
	}
	return commands
}

// runPrinted runs the commands below a sentence as they are printed, and approves their plans.
func (o *office) runPrinted(report, sentence string) {
	o.T.Helper()
	for _, args := range printedCommands(o.T, report, sentence) {
		cmd := o.on("")
		cmd.Args = append(append(cmd.Args[:1], args...), "--auto-approve")
		if a := o.Finish(cmd); a.Code != 0 {
			o.T.Fatalf("%s: exit %d\n%s%s", cmd.Args, a.Code, a.Stdout, a.Stderr)
		}
	}
}

func TestRollbackAllLeavesAHostWhileOneThatNeedsItStays(t *testing.T) {
	o := coupledPair(t)
	o.commit("password", "new", "web/staging", "typo")
	said := o.merge(3).Stdout
	harness.Says(t, said, "Not rolled back, because the undo failed on web1: db1.")
	o.has("db1,web1", "etc/password", "new")
	o.runPrinted(said, "To roll back")
	o.has("db1,web1", "etc/password", "old")

	o.commit("password", "newer", "web/staging", "another typo")
	var doc struct {
		Hosts []struct {
			StaysFor []string `json:"stays_for"`
		}
		ToRollBack []string `json:"to_roll_back"`
		ToGoOn     string   `json:"to_go_on"`
	}
	o.Must(json.Unmarshal([]byte(o.merge(3, "--json").Stdout), &doc))
	if strings.Join(doc.Hosts[0].StaysFor, " ") != "web1" || len(doc.ToRollBack) != 2 {
		t.Errorf("the JSON has %+v", doc)
	}
	harness.Says(t, doc.ToGoOn, "apply --ff-only --again --batch 1 --rollback-all")
	o.commit("web/staging", "mended")
	o.merge(0)
	o.has("db1,web1", "etc/password", "newer")
	o.has("web1", "etc/staging", "mended")
}

func TestARollbackThatStopsHalfWayPrintsBothWays(t *testing.T) {
	o := coupledPair(t)
	o.commit("password", "new")
	o.merge(0)
	said := o.rollBack(3, "@all")
	harness.Says(t, said, "Skipped, because web1 failed: db1.")
	o.runPrinted(said, "To go on")
	o.has("db1,web1", "etc/password", "new")
	o.runPrinted(said, "To roll back")
	o.has("db1,web1", "etc/password", "old")
}

func TestTheCommandsForAHostThatARollbackMissedNameItsCommit(t *testing.T) {
	o := coupledPair(t)
	commit := o.commit("password", "new")
	o.merge(0)
	o.Write("hosts/web1/ssh", "exit 255")
	said := o.want(3, "@all", "rollback", "--auto-approve", "--commit", "HEAD").Stdout
	harness.Says(t, said, "rollback --commit "+commit)
	o.has("db1,web1", "etc/password", "new")
	o.Must(os.Remove(o.Dir + "/hosts/web1/ssh"))
	o.runPrinted(said, "To roll back")
	o.has("db1,web1", "etc/password", "old")
}

func TestAHostThatWasUndoneForAnotherIsBarredForThatCommitAlone(t *testing.T) {
	o := coupledPair(t)
	o.Write("hosts/web1/lenient", "")
	o.commit("password", "new", "web/staging", "typo")
	said := o.merge(3).Stdout
	harness.Says(t, said, "Rolled back, because web1 failed: db1, web1.")
	saysNot(t, said, "To roll back")
	harness.Says(t, o.merge(3).Stdout, "for another host's sake")
	harness.Says(t, o.there(3, "db1", "apply", "--auto-approve", "--no-repeat", o.repo+"/db").Stdout, "waits for a new commit")
	o.has("db1,web1", "etc/password", "old")

	o.Must(os.Remove(o.Dir + "/hosts/web1/lenient"))
	o.commit("web/staging", "mended")
	o.merge(0)
	o.has("db1,web1", "etc/password", "new")
}

func TestAnUnrelatedCommitChangesNoHostBeneathOneThatIsStillBarred(t *testing.T) {
	o := coupledPair(t)
	o.Write("hosts/web1/lenient", "")
	o.commit("password", "new", "web/staging", "typo")
	o.merge(3)
	o.commit("README", "unrelated")
	harness.Says(t, o.merge(3).Stdout, "the new commit corrects nothing on this host or on web1")
	o.has("db1,web1", "etc/password", "old")
	o.commit("web/staging", "good") // reverts only the typo
	o.merge(0)
	o.has("db1,web1", "etc/password", "new")
}

func TestAPlanNamesTheHostsThatNeedAChangedHostAndAreNotSelected(t *testing.T) {
	o := coupledPair(t)
	const named = "--on does not select them, so golem does not check them: web1."
	saysNot(t, o.want(0, "db1", "plan").Stdout, "web1")
	o.commit("password", "new")
	saysNot(t, o.want(0, "@all", "plan").Stdout, "does not select")
	o.logins()
	for _, args := range [][]string{{"plan"}, {"plan", "--json"}, {"plan", "--markdown"}, {"apply", "--auto-approve"}} {
		harness.Says(t, o.want(0, "db1", args...).Stdout, named)
	}
	saysNot(t, o.logins(), "web1")
}

func TestTheCommandThatGoesOnShowsNoValueOfAVariable(t *testing.T) {
	o := coupledPair(t)
	o.commit("password", "new", "web/staging", "typo", "web/vars.hcl", `variable "token" {}`+"\n", "db/vars.hcl", `variable "token" {}`+"\n")
	said := o.merge(3, "--var", "token=hunter2").Stdout
	harness.Says(t, said, "run this with your --var flags")
	saysNot(t, said, "hunter2")
}
