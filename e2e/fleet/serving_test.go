package fleet

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
)

// servingPair is a shop with two web servers, which have the first release.
func servingPair(t *testing.T) *office {
	t.Helper()
	o := shop(t)
	o.files("golem.hosts.hcl", strings.Replace(drainedHosts, `host "web3" { groups = ["web"] }`, "", 1))
	o.apply(0, "@web")
	o.saw("out:web1 web1=1 in:web1 out:web2 web2=1 in:web2") // without --batch, too
	return o
}

func (o *office) remove(path string) {
	o.T.Helper()
	o.Must(os.RemoveAll(o.Dir + "/" + path))
}

// killWhileDrained kills a release when web1 has it, and is not yet back.
func (o *office) killWhileDrained() {
	o.T.Helper()
	o.program("repo/lb", "#!/bin/sh\n[ $1 = out ] || kill -9 $PPID\n")
	o.Finish(o.on("@web", "apply", "--auto-approve", "--batch", "1", "--var", "v=2"))
	o.program("repo/lb", balancer)
	o.saw("web1=2")
}

func TestAKilledRolloutLeavesItsDrainInTheJournalAndTheNextOneEndsIt(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.killWhileDrained()
	harness.SaysAll(t, o.want(3, "@web", "status").Stdout, "web1 one@2 drained", "web1: a rollout has drained the host")
	harness.Says(t, o.there(3, "web1", "status").Stdout, "golem --on web1 apply")
	if harness.NewValidator().Fits(t, "status.schema.json", o.there(3, "web1", "status", "--json").Stdout)["drained"] != true {
		t.Error("the JSON does not say drained")
	}
	harness.Says(t, o.there(0, "web1", "status", "--prometheus").Stdout, "golem_drained 1")
	harness.Says(t, o.want(2, "web1", "plan", "--var", "v=2", "--detailed-exitcode").Stdout, "golem first runs after for them: web1.")
	o.want(1, "web1", "apply", "--var", "v=2") // nobody approves it
	o.saw("")

	harness.Says(t, o.apply(0, "@web", "--batch", "1", "--var", "v=2").Stdout, "Brought back after an earlier rollout: web1.")
	o.saw("in:web1 out:web2 web2=2 in:web2")
	o.want(0, "@web", "status")
}

func TestAJobThatMeetsAnotherRolloutIsToldToWait(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.killWhileDrained()
	lock, err := os.Open(o.Dir + "/hosts/web1/state/planroom.db.lock")
	o.Must(err)
	defer lock.Close()
	o.Must(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
	said := o.apply(3, "@web", "--var", "v=3").Stdout
	harness.Says(t, said, "Another run is at work on web1: wait")
	saysNot(t, said, "--drain-last")
}

func TestADrainedHostReturnsOnlyIfItIsFitAndNotPaused(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.killWhileDrained()
	o.Write("hosts/web1/broken", "")
	harness.SaysAll(t, o.apply(0, "web1", "--var", "v=2").Stdout, "web1 (a check of one fails)", "Left drained: web1.")
	o.remove("hosts/web1/broken")
	o.want(0, "web1", "pause", "looking")
	harness.SaysAll(t, o.apply(3, "@web", "--var", "v=2").Stdout, "web1 (it is paused)", "fit and in service: web2.")
	o.want(0, "web1", "resume")
	o.apply(0, "web1", "--var", "v=2", "--no-hooks")
	o.saw("")

	o.files("in-web1-fails", "")
	harness.SaysAll(t, o.apply(3, "@web", "--var", "v=2", "--quiet").Stdout, "web1: after: run ./lb: exit status 7", "Left drained: web1.")
	o.saw("in:web1")
	o.remove("repo/in-web1-fails")
	o.apply(0, "web1", "--var", "v=2")
	o.saw("in:web1")
}

func TestABrokenHostGoesFirstAndTheLastFitOneIsSkipped(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.failsWith("web2", "1")
	harness.Says(t, o.apply(0, "@web", "--batch", "1", "--var", "v=2").Stdout, "web1 is the last fit host of the group web. The others: web2 (a check of one fails).")
	o.saw("out:web2 web2=2 in:web2 out:web1 web1=2 in:web1")

	o.Write("hosts/web2/broken", "")
	a := o.apply(3, "@web", "--var", "v=3", "--json")
	ended(t, a, "web1=skipped web2=rolled_back")
	harness.Says(t, a.Stdout, "--drain-last")
	o.saw("out:web2 web2=3 in:web2")
}

func TestOnlyAFlagAYesOrAnUndoDrainsTheLastFitHost(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.remove("hosts/web2")
	harness.Says(t, o.want(1, "@web", "plan", "--var", "v=2").Stdout, "The others: web2 (it was not reached).")
	ended(t, o.apply(3, "@web", "--var", "v=2", "--json"), "web1=skipped web2=not_reached")
	o.saw("")
	o.apply(3, "@web", "--var", "v=2", "--drain-last")
	o.apply(3, "@web", "--var", "v=3", "--batch", "100%")
	o.apply(3, "@web", "--var", "v=4", "--no-hooks")
	o.saw("out:web1 web1=2 in:web1 out:web1 web1=3 in:web1 web1=4")

	cmd := o.on("@web", "apply", "--var", "v=5")
	term := o.atTerminal(cmd)
	term.Await(harness.Prompt)
	harness.Says(t, term.Shown(), "last fit host")
	term.TypeIn("yes\n")
	o.Ends(cmd, 3, term.Shown)
	o.want(3, "@web", "rollback", "--auto-approve")
	o.saw("out:web1 web1=5 in:web1 out:web1 web1=4 in:web1")

	harness.Says(t, o.apply(0, "@web,!web2", "--var", "v=6").Stdout, "Warning: --on does not select web2")
	o.saw("out:web1 web1=6 in:web1")
	harness.Says(t, o.there(1, "web1", "apply", "--no-hooks", o.repo).Stderr, "--no-hooks goes with --on")
}

func TestAHostThatBreaksDuringTheRolloutNoLongerCountsAsServing(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	cmd := o.on("@web", "apply", "--var", "v=2", "--batch", "1", "--max-failures", "9")
	term := o.atTerminal(cmd)
	term.Await(harness.Prompt)
	o.failsWith("web2", "1")
	term.TypeIn("yes\n")
	o.Ends(cmd, 0, term.Shown)
	o.saw("out:web2 web2=2 in:web2 out:web1 web1=2 in:web1")
}

func TestOnlyTheDestroyOfTheLastOrTheInventorysScrollLeavesAHostDrained(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.files("extra/main.hcl", "name = \"extra\"\nfile \"/etc/extra\" { content = \"\" }\n")
	hooks := func(code int, want string, args ...string) string {
		t.Helper()
		said := o.want(code, "web1", append(args, "--auto-approve")...).Stdout
		o.saw(want)
		return said
	}
	hooks(0, "out:web1 in:web1", "apply", "extra")
	hooks(0, "out:web1 in:web1", "destroy", "--name", "extra")
	harness.SaysAll(t, hooks(0, "out:web1", "destroy"), "Left drained: web1.", "until you apply that scroll again")
	harness.Says(t, o.want(3, "web1", "status").Stdout, "destroyed scroll one")
	hooks(0, "out:web1", "apply", "extra")
	hooks(0, "out:web1 web1=1 in:web1", "apply")

	o.files("golem.hosts.hcl", strings.Replace(o.Read("repo/golem.hosts.hcl"), "  needs", "  scroll = \"./main.hcl\"\n  needs", 1))
	hooks(0, "out:web1", "destroy", "--name", "one")
	hooks(0, "out:web1 web1=1 in:web1", "apply")
	o.want(0, "web1", "plan", "--destroy", "--out", "retire.plan")
	hooks(0, "out:web1", "apply", "retire.plan")
}

func TestTheUndoOfARetiredHostsReturnLeavesItDrained(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.want(0, "web1", "destroy", "--auto-approve")
	o.apply(0, "web1")
	o.saw("out:web1 out:web1 web1=1 in:web1")
	harness.Says(t, o.want(0, "web1", "rollback", "--auto-approve").Stdout, "Left drained: web1.")
	o.saw("out:web1")

	o.failsWith("web2", "2")
	harness.Says(t, o.apply(3, "@web", "--var", "v=2", "--batch", "1", "--rollback-all").Stdout, "Left drained: web1.")
	o.saw("out:web1 web1=2 in:web1 out:web2 web2=2 in:web2 out:web1")
}

func TestThePlanWarnsIfItDrainsTheOnlyHostInServiceWhichIsNotFit(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.killWhileDrained()
	o.Write("hosts/web1/broken", "")
	o.Write("hosts/web2/broken", "")
	harness.Says(t, o.want(0, "@web", "plan", "--var", "v=3").Stdout, "Warning: web2 is the only host of the group web in service.")
}

func TestAJournalThatCannotRecordTheDrainFailsItsHostWhichStillServes(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	cmd := o.on("web1", "apply", "--var", "v=2")
	term := o.atTerminal(cmd)
	term.Await(harness.Prompt)
	o.remove("hosts/web1/state/planroom.db.lock")
	o.Must(os.Mkdir(o.Dir+"/hosts/web1/state/planroom.db.lock", 0o700))
	term.TypeIn("yes\n")
	o.Ends(cmd, 3, term.Shown)
	harness.SaysAll(t, term.Ended(), "record the drain", "the host still serves")
	o.saw("")
	o.has("web1", "etc/one", "1\n")
}

func TestAFailedBeforeCountsAsADrainUntilTheNextRollout(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.files("out-web1-fails", "")
	harness.SaysAll(t, o.apply(3, "@web", "--var", "v=2").Stdout, "it may not serve", "fit and in service: web2.", "Left drained: web1.")
	o.saw("out:web1")
	o.apply(0, "@web")
	o.saw("in:web1")
}

func TestAfterCtrlCAHostThatIsBackIsNoLongerRecordedAsDrained(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.Write("hosts/web1/hook", "if test $(cat tree/etc/one) = 2; then touch ../../waiting; sleep 600; fi")
	cmd := o.on("@web", "apply", "--auto-approve", "--var", "v=2")
	term := o.atTerminal(cmd)
	o.await("waiting")
	o.Must(cmd.Process.Signal(os.Interrupt))
	o.Ends(cmd, 130, term.Shown)
	o.saw("out:web1 in:web1")
	harness.Says(t, o.there(0, "web1", "status", "--prometheus").Stdout, "golem_drained 0")
}

func TestAFleetWithNothingToDoLogsInOnceAndRunsNoCheck(t *testing.T) {
	t.Parallel()
	o := servingPair(t)
	o.Write("hosts/web1/hook", "echo checked >>../../events")
	for _, flags := range [][]string{{"--quiet"}, {"--quiet", "--no-hooks"}} {
		o.logins()
		said := o.apply(0, "@web", append(flags, "--parallel", "1")...).Stdout
		if logins := o.logins(); logins != "web1 web2" || said != "" {
			t.Errorf("%s: the logins are %q, and golem says %q", flags, logins, said)
		}
	}
	o.saw("")

	o.files("golem.hosts.hcl", "host \"web1\" {}\nhost \"web2\" {}\n")
	o.apply(0, "@all", "--var", "v=2", "--parallel", "1")
	if logins := o.logins(); logins != "web1 web1 web2 web2" {
		t.Errorf("without hooks, a change logs in to %q", logins)
	}
	o.saw("checked web2=2")
}
