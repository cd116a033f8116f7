package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golem/e2e/internal/harness"
)

const three = "web1,web2,db1"

func threeTrees(t *testing.T) *office {
	t.Helper()
	o := newOffice(t, "web1", "web2", "db1")
	o.files("main.hcl", oneScroll)
	return o
}

func TestAHostWithNothingToDoIsDoneWithOneLogin(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, three)
	o.Write("hosts/web2/tree/etc/one", "by hand\n")
	o.logins()
	a := o.apply(0, three)
	for _, part := range []string{"web1 one@1 unchanged 0 -", "web2 one@2 done 1", "backup /etc/one: golem --on web2 --state state/planroom.db --root tree backups show 1", "web2: one: repaired file:/etc/one", "All done: 3 hosts."} {
		harness.Says(t, a.Stdout, part)
	}
	if got := o.logins(); got != "db1 web1 web2" {
		t.Errorf("golem logs in to %s", got)
	}
	a = o.apply(0, three, "--json")
	ended(t, a, "web1=settled web2=settled db1=settled")
	harness.Says(t, string(hostResults(t, a)[0].Report), `"type": "report"`)

	a = o.want(0, three, "plan", "--var", "v=2")
	harness.Says(t, a.Stdout, "== web1, web2, db1 golem plan · one · revision 1 → 2 · web1, db1 golem plan · one · revision 2 → 3 · web2")
}

// mostAtOnce returns how many sessions were open at most, by a "+" for each beginning and a "-" for each end.
func mostAtOnce(signs string) (most int) {
	open := 0
	for sign := range strings.FieldsSeq(signs) {
		open += map[string]int{"+": 1, "-": -1}[sign]
		most = max(most, open)
	}
	return most
}

func TestNoMoreConnectionsThanParallelAllows(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	for host := range strings.SplitSeq(three, ",") {
		o.Write("hosts/"+host+"/ssh", `echo + >>../../open; sh -c "$1"; echo - >>../../open`)
	}
	o.apply(0, three, "--parallel", "2")
	o.has(three, "etc/one", "1\n")
	if got, most := o.logins(), mostAtOnce(o.Read("open")); most > 2 || got != "db1 db1 web1 web1 web2 web2" {
		t.Errorf("%d connections at once, and logins to %s", most, got)
	}
}

func TestARolloutStopsAfterTooManyFailures(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("hosts/web1/broken", "")
	a := o.apply(3, three, "--batch", "1")
	harness.Says(t, a.Stdout, "Skipped, because web1 failed: web2, db1.")
	o.has(three, "etc/one", absent)
	for i, c := range []struct{ hosts, flags, want string }{
		{three, "--batch 2", "web1=rolled_back web2=settled db1=skipped"},
		{three, "--batch 1 --max-failures 1", "web1=rolled_back web2=settled db1=settled"},
		{three, "--parallel 1 --max-failures 0", "web1=rolled_back web2=skipped db1=skipped"},
		{three, "--parallel 1", "web1=rolled_back web2=skipped db1=skipped"},
		{"web2,web1,db1", "--parallel 1", "web2=settled web1=rolled_back db1=settled"},
		{"web2,web1,db1", "--parallel 1 --max-failures 0", "web2=settled web1=rolled_back db1=skipped"},
		{"web2,gone,db1", "--batch 1", "web2=settled gone=not_reached db1=skipped"},
		{"web2,db1,gone", "--rollback-all", "web2=skipped db1=skipped gone=not_reached"},
	} {
		ended(t, o.apply(3, c.hosts, append(strings.Fields(c.flags), "--json", "--var", fmt.Sprint("v=", i))...), c.want)
	}
}

func TestRollbackAllUndoesTheHostsThatHadSucceeded(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("hosts/web2/tree/etc/one", "the original\n")
	o.apply(0, "web1")
	o.Write("hosts/db1/broken", "")
	a := o.apply(3, three, "--batch", "1", "--rollback-all", "--var", "v=2")
	harness.Says(t, a.Stdout, "Rolled back, because db1 failed: web1, web2.")
	harness.Says(t, a.Stdout, "web1 one@3 rolled back 0")
	o.has("web1", "etc/one", "1\n")
	o.has("web2", "etc/one", "the original\n") // it was its first run
	o.has("db1", "etc/one", absent)

	a = o.apply(3, three, "--parallel", "1", "--rollback-all", "--var", "v=3", "--json")
	ended(t, a, "web1=rolled_back web2=rolled_back db1=rolled_back")
	harness.Says(t, string(hostResults(t, a)[0].Rollback), `"rollback_to": 3`)
	o.has("web2", "etc/one", "the original\n")
}

func TestRollbackUndoesTheNewestRunOnTheHostsThatItChanged(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	rollback := func(code int) harness.Answer { t.Helper(); return o.want(code, three, "rollback", "--auto-approve") }
	o.apply(0, "web1,web2")
	harness.Says(t, rollback(3).Stderr, "there is no revision to roll back to")
	o.apply(0, "web1", "--var", "v=2")
	o.Write("hosts/web2/broken", "")
	o.apply(3, three, "--var", "v=3")
	o.Must(os.Remove(o.Dir + "/hosts/web2/broken"))

	harness.Says(t, rollback(0).Stdout, "== web2 No changes. The newest run changed nothing here.")
	o.has("web1", "etc/one", "2\n")
	o.has("web2", "etc/one", "1\n")
	o.has("db1", "etc/one", absent) // the run had added it
	rollback(0)
	o.has("web1,web2", "etc/one", "1\n")
	o.has("db1", "etc/one", absent)

	o.want(0, "web1", "rollback", "--auto-approve", "--to", "3", ".")
	o.has("web1", "etc/one", "3\n")
}

// atTerminal starts a command at a terminal.
func (o *office) atTerminal(cmd *exec.Cmd) *harness.Terminal {
	o.T.Helper()
	term := harness.NewTerminal(o.T, 80)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	o.Must(cmd.Start())
	o.T.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return term
}

func TestAHostAppliesOnlyThePlanThatWasShownAndHoldsNoLockMeanwhile(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	harness.Says(t, o.want(1, three, "apply").Stderr, "there is no terminal to ask")
	cmd := o.on(three, "apply")
	term := o.atTerminal(cmd)
	term.Await("Apply these changes to 3 hosts?")
	term.TypeIn("no\n")
	o.Ends(cmd, 1, term.Shown)
	o.has(three, "etc/one", absent)

	cmd = o.on(three, "apply")
	term = o.atTerminal(cmd)
	term.Await(harness.Prompt)
	o.there(0, "web2", "apply", "--auto-approve", "--var", "v=meanwhile", o.repo)
	lock, err := os.Open(o.Dir + "/hosts/db1/state/planroom.db.lock")
	o.Must(err)
	defer lock.Close()
	o.Must(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
	term.TypeIn("yes\n")
	o.Ends(cmd, 3, term.Shown)
	shown := term.Ended()
	harness.Says(t, shown, "web2 one@1 stale")
	harness.Says(t, shown, "db1 - locked")
	harness.Says(t, shown, "web2: the plan that you approved is out of date, and nothing was changed: file:/etc/one: its record in the journal changed")
	harness.Says(t, shown, "hint: run the command again")
	o.has("web1", "etc/one", "1\n")
	o.has("web2", "etc/one", "meanwhile\n")
}

// pauses is a hook that says when the run is at its check, and waits there for a file "go".
const pauses = "touch paused; until test -e go; do sleep 0.05; done"

func (o *office) await(name string) {
	o.T.Helper()
	for deadline := time.Now().Add(harness.Patience); ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(filepath.Join(o.Dir, name)); err == nil {
			return
		} else if time.Now().After(deadline) {
			o.T.Fatal(err)
		}
	}
}

func TestAfterCtrlCNoFurtherHostIsBegun(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("hosts/web1/hook", pauses)
	cmd := o.on(three, "--parallel", "1", "apply", "--auto-approve")
	term := o.atTerminal(cmd)
	o.await("hosts/web1/paused")
	term.Await("· db1   waiting") // each host has a live line
	term.Await("web1  one: ")
	o.Must(cmd.Process.Signal(os.Interrupt))
	term.Await("interrupted; no other host is begun. Waiting for web1")
	o.Write("hosts/web1/go", "")
	o.Ends(cmd, 130, term.Shown)
	harness.Says(t, term.Ended(), "web2 one@0 skipped 0 - db1 one@0 skipped")
	o.has(three, "etc/one", absent)
}

func TestARunWhoseConnectionDropsEndsAndItsResultIsFetched(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("hosts/web1/hook", "touch paused; until test $(wc -l <sessions) = 2; do sleep 0.05; done")
	o.Write("hosts/web1/ssh", `echo $$ >>sessions; exec 3<&0; setsid sh -c "$1" <&3 2>/dev/null | cat`)
	cmd := o.on("web1", "apply", "--auto-approve")
	term := o.atTerminal(cmd)
	o.await("hosts/web1/paused")
	var ssh int
	_, err := fmt.Sscan(o.Read("hosts/web1/sessions"), &ssh)
	o.Must(err)
	o.Must(syscall.Kill(-ssh, syscall.SIGKILL))
	o.Ends(cmd, 0, term.Shown)
	harness.Says(t, term.Ended(), "web1 one@1 done 1")
}

func TestTheNextApplyRecoversARunThatDied(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("main.hcl", oneScroll+`file "/etc/sent" { source = "sent" }`+"\n", "sent", "a secret")
	o.Write("hosts/web2/hook", "rm hook; kill -KILL $PPID")
	a := o.apply(3, three)
	harness.Says(t, a.Stdout, "web2 one@0 cut short")
	harness.Says(t, a.Stdout, "web2: golem died there before the run ended")
	if left, _ := filepath.Glob(o.Dir + "/cache/golem/*"); len(left) != 1 {
		t.Errorf("beside golem stays more: %v", left)
	}
	harness.Says(t, o.want(0, "web2", "plan").Stdout, "interrupted")
	a = o.apply(0, three, "--json")
	ended(t, a, "web1=settled web2=settled db1=settled")
	harness.Says(t, string(hostResults(t, a)[1].Report), `"recovered": {`)
	o.has(three, "etc/one", "1\n")

	o.Write("hosts/web2/hook", "rm hook; kill -KILL $PPID")
	o.apply(3, three, "--batch", "1", "--rollback-all", "--var", "v=2")
	o.has(three, "etc/one", "1\n")
}

func TestCheckAsksEachHostAndFailsIfOneDoes(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.apply(0, three)
	o.want(0, three, "check")
	o.Write("hosts/web2/broken", "")
	harness.Says(t, o.want(3, three, "check").Stdout, "Passed: 1 check. == web2 OUTCOME SCROLL LEAF CHECK failed one")
	o.want(3, three, "check", ".")
}
