package fleet

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// balancer notes each call in the file "events". It fails, or waits, if a file beside the inventory says so.
const balancer = `#!/bin/sh
echo "$1:$GOLEM_HOST" >>../events
echo "$GOLEM_ADDRESS $GOLEM_VAR_v" >"../address-$GOLEM_HOST"
if [ -e "$1-$GOLEM_HOST-waits" ]; then touch ../waiting; exec sleep 600; fi
[ ! -e "$1-$GOLEM_HOST-fails" ] || { echo "no answer from the balancer" >&2; exit 7; }
`

const drainedHosts = `group "web" {
  needs  = ["db"]
  before = ["./lb", "out"]
  after  = ["./lb", "in"]
}
host "web1" {
  address = "ssh://deploy@web1"
  groups  = ["web"]
}
host "web2" { groups = ["web"] }
host "web3" { groups = ["web"] }
host "db1" { groups = ["db"] }
`

// shop has three web servers behind a balancer, which need a database. Each run on a host is an event, too. The
// check also runs when golem only asks whether the host is fit; then no process holds the journal's lock.
func shop(t *testing.T) *office {
	t.Helper()
	o := newOffice(t, "web1", "web2", "web3", "db1")
	o.files("main.hcl", oneScroll, "golem.hosts.hcl", drainedHosts)
	o.program("repo/lb", balancer)
	o.Write("events", "")
	for _, host := range []string{"web1", "web2", "web3", "db1"} {
		o.Write("hosts/"+host+"/hook", `if grep -q '^[0-9]' state/planroom.db.lock; then echo "`+host+`=$(cat tree/etc/one)" >>../../events; fi`)
	}
	return o
}

// failsWith makes a host's check fail as long as the host has that release.
func (o *office) failsWith(host, release string) {
	o.Write("hosts/"+host+"/hook", o.Read("hosts/"+host+"/hook")+"\ntest $(cat tree/etc/one) != "+release+" || exit 1")
}

// saw wants the events since the last call.
func (o *office) saw(want string) {
	o.T.Helper()
	if got := strings.Join(strings.Fields(o.Read("events")), " "); got != want {
		o.T.Errorf("the events are\n%s, want\n%s", got, want)
	}
	o.Write("events", "")
}

func TestAHostThatChangesIsDrainedAndBroughtBack(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.Env = []string{"GOLEM_VAR_v=1"}
	const shown = "This machine runs, around the changes of web1, web2, web3: before ./lb out after ./lb in"
	harness.Says(t, o.want(0, "@all", "plan").Stdout, "Order: db1; then web1, web2, web3. "+shown)
	harness.Says(t, o.want(1, "@all", "apply").Stdout, shown) // nobody approves it
	o.saw("")

	a := o.apply(0, "@all", "--batch", "1")
	o.saw("db1=1 out:web1 web1=1 in:web1 out:web2 web2=1 in:web2 out:web3 web3=1 in:web3")
	harness.Says(t, a.Stdout, "BATCH HOSTS PLAN 1 db1 1 to create 2 web1 1 to create")
	saysNot(t, a.Stdout, "drained")
	if got := o.Read("address-web1") + o.Read("address-web2"); got != "ssh://deploy@web1 \nweb2 \n" {
		t.Errorf("the commands get these addresses and variables: %q", got)
	}

	o.Write("hosts/web2/tree/etc/one", "by hand\n")
	harness.Says(t, o.apply(0, "@all").Stdout, "HOSTS PLAN web2 1 to repair web1, web3, db1 no changes")
	o.saw("out:web2 web2=1 in:web2")
}

func TestARollbackKeepsToTheBatchesLastHostFirst(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.apply(0, "@all")
	o.Write("events", "")
	o.failsWith("web3", "2")
	o.apply(3, "@all", "--batch", "1", "--rollback-all", "--var", "v=2")
	o.saw("db1=2 out:web1 web1=2 in:web1 out:web2 web2=2 in:web2 out:web3 web3=2 in:web3 " +
		"out:web2 web2=1 in:web2 out:web1 web1=1 in:web1 db1=1")

	o.apply(0, "@all", "--var", "v=3")
	o.Write("events", "")
	o.want(0, "@all", "rollback", "--auto-approve", "--batch", "1")
	o.saw("out:web3 web3=1 in:web3 out:web2 web2=1 in:web2 out:web1 web1=1 in:web1 db1=1")
}

func TestAGroupIsSkippedIfAHostThatItNeedsFails(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.Write("hosts/db1/broken", "")
	ended(t, o.apply(3, "web1,web2,db1", "--json"), "web1=skipped web2=skipped db1=rolled_back")
	o.saw("db1=1")
	ended(t, o.apply(0, "web1", "--json"), "web1=settled") // only hosts of this run count

	o.Must(os.Remove(o.Dir + "/hosts/db1/broken"))
	o.apply(0, "db1")
	o.files("out-web1-fails", "")
	ended(t, o.want(3, "db1,web1", "destroy", "--auto-approve", "--json"), "db1=skipped web1=failed")
	o.has("db1,web1", "etc/one", "1\n")
}

func TestABeforeThatFailsLeavesTheHostUntouched(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.files("out-web2-fails", "")
	a := o.apply(3, "@web", "--batch", "1")
	harness.Says(t, a.Stdout, "web2: before: run ./lb: exit status 7: no answer from the balancer")
	o.saw("out:web1 web1=1 in:web1 out:web2")
	o.has("web2,web3", "etc/one", absent)
}

func TestRollbackAllReachesEveryHostOnceTheBalancerAcceptsTheFailedOneAgain(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.apply(0, "@web")
	o.Write("events", "")
	o.program("repo/lb", balancer+`[ "$1 $GOLEM_HOST $(cat ../hosts/web2/tree/etc/one)" != "in web2 2" ]`)
	said := o.apply(3, "@web", "--batch", "1", "--rollback-all", "--var", "v=2").Stdout
	o.saw("out:web1 web1=2 in:web1 out:web2 web2=2 in:web2 web2=1 in:web2 out:web1 web1=1 in:web1")
	harness.Says(t, said, "Rolled back, because web2 failed: web1, web2.")

	t.Log("while the balancer refuses that host, no other one is drained")
	o.files("in-web2-fails", "")
	said = o.apply(3, "@web", "--batch", "1", "--rollback-all", "--var", "v=2").Stdout
	o.saw("out:web1 web1=2 in:web1 out:web2 web2=2 in:web2 web2=1 in:web2")
	harness.SaysAll(t, said, "Rolled back, because web2 failed: web2.", "web1: not rolled back: another host could not be brought back")
}

func TestAnAfterThatFailsStopsTheRollout(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.files("in-web1-fails", "")
	a := o.apply(3, "@web", "--batch", "1", "--max-failures", "9")
	harness.Says(t, a.Stdout, "Left drained: web1. to bring web1 back: env GOLEM_HOST=web1 GOLEM_ADDRESS=ssh://deploy@web1 ./lb in")
	o.saw("out:web1 web1=1 in:web1")
	a = o.apply(3, "@web", "--batch", "1", "--var", "v=2", "--json")
	ended(t, a, "web1=partial web2=skipped web3=skipped")
	harness.Says(t, a.Stdout, `"drained": true`)
}

// twoLeaves has a leaf that always works, and one that fails on a host with a file "broken".
const twoLeaves = `name = "one"
variable "v" { default = "1" }
policy {
  retry { max_attempts = 1 }
}
scroll "a" {
  file "/etc/one" { content = "${var.v}\n" }
}
scroll "b" {
  file "/etc/two" { content = "${var.v}\n" }
  check "command" { run = ["test", "!", "-e", "broken"] }
}
`

func TestAHostThatIsPartlyDoneStaysDrainedUntilItIsRolledBack(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.files("main.hcl", twoLeaves)
	o.Write("hosts/web1/broken", "")
	saysNot(t, o.apply(3, "web1", "--rollback-all").Stdout, "drained")
	o.saw("out:web1 in:web1")
	harness.Says(t, o.apply(3, "web1").Stdout, "Left drained: web1.")
	o.saw("out:web1")
}

func TestCtrlCEndsABeforeThatHangsAndNamesTheHost(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.files("out-web1-waits", "")
	cmd := o.on("@web", "apply", "--auto-approve", "--batch", "1")
	term := o.atTerminal(cmd)
	o.await("waiting")
	o.Must(cmd.Process.Signal(os.Interrupt))
	o.Ends(cmd, 130, term.Shown)
	harness.Says(t, term.Ended(), "Left drained: web1.")
	o.saw("out:web1")
}

func TestAHostThatCouldNotBeBroughtBackIsNotDrained(t *testing.T) {
	t.Parallel()
	o := shop(t)
	o.files("golem.hosts.hcl", strings.Replace(drainedHosts, `"./lb", "in"`, `"./bl", "in"`, 1))
	harness.Says(t, o.apply(3, "web1").Stderr, "web1: after: run ./bl:")
	o.saw("")
}

func TestABatchMayBeAShareOfTheHosts(t *testing.T) {
	t.Parallel()
	o := shop(t)
	harness.Says(t, o.want(1, "@all", "apply", "--batch", "70%").Stdout, "1 db1 1 to create 2 web1, web2 1 to create 3 web3")
	for _, wrong := range []string{"0", "0%", "101%", "half", ""} {
		harness.Says(t, o.want(1, "@all", "apply", "--batch", wrong).Stderr, "or a share like 25%")
	}
}

func TestMistakesInARolloutAreToldWithTheirLine(t *testing.T) {
	t.Parallel()
	o := shop(t)
	for inventory, want := range map[string]string{
		`group "web" { needs = ["dbs"] }`:                                          `No host is in a group "dbs", and no block declares it. Did you mean "db"?`,
		`group "web" { needs = ["db"] }` + "\n" + `group "db" { needs = ["web"] }`: "None of these groups can be done first: db, web.",
		`group "web" { before = "lb out" }`:                                        `"before" is a list of words`,
		`host "web2" { needs = ["db"] }`:                                           `A host has no argument "needs"`,
	} {
		o.files("golem.hosts.hcl", inventory+"\n"+`host "db1" { groups = ["db"] }`+"\n")
		said := o.want(1, "@all", "plan").Stderr
		harness.Says(t, said, want)
		harness.Says(t, said, "golem.hosts.hcl")
	}
}

func TestAFleetsRollbackUndoesTheRunOnAHostThatWasOnlyPartlyDone(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("main.hcl", twoLeaves)
	o.Write("hosts/db1/broken", "")
	o.apply(3, "web1,db1")
	o.Must(os.Remove(o.Dir + "/hosts/db1/broken"))
	o.apply(0, "web1,db1", "--var", "v=2")
	o.want(0, "web1,db1", "rollback", "--auto-approve")
	o.has("web1,db1", "etc/one", "1\n")
}

func TestALongLeafThatTwoHostsShareIsShownOnce(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("main.hcl", `name = "one"
scroll "common" {
  file "/etc/common" { content = "first\n\nthird\nfourth\nfifth\n" }
}
scroll "own" {
  file "/etc/own" { content = "I am ${host.name}\n" }
}
`)
	shown := o.want(0, "web1,web2", "plan").Stdout
	harness.Says(t, shown, "common the same as on web1 own + file:/etc/own")
	harness.Says(t, shown, "I am web2")
	if strings.Count(shown, "fifth") != 1 {
		t.Errorf("the common leaf is not shown once:\n%s", shown)
	}
}
