package fleet

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A neededPair is a booted web1 that needs a booted db1. No network joins them: after each change of db1, the inventory's
// "after" command copies its password to web1, whose check compares it with its own.
type neededPair struct{ *bootedFleet }

const (
	neededInventory = `group "db" {
  scroll = "./db.hcl"
  after  = ["sh", "./tell-web1"]
}
group "web" {
  scroll = "./web.hcl"
  needs  = ["db"]
  before = ["true"]
  after  = ["true"]
}
host "db1" { groups = ["db"] }
host "web1" { groups = ["web"] }
`
	// tellWeb1 also crashes web1's worker, pauses web1, or cuts it off, if the password says so.
	tellWeb1 = `password=$(ssh db1 cat /etc/password)
ssh web1 "printf %s $password >/run/db-password"
case $password in
crash) ssh web1 systemctl kill --signal KILL worker ;;
pause) ssh web1 golem pause hotfix ;;
away) touch web1-is-away ;;
esac
`
	// countingSSH notes each login, and refuses those to a web1 that is away.
	countingSSH = `#!/bin/sh
echo >>logins
case "$*" in *" -- web1 "*) if test -e web1-is-away; then echo "ssh: connect to host web1: No route to host" >&2; exit 255; fi ;; esac
PATH=${PATH#*:} exec ssh "$@"
`
	neededWeb = `policy {
  on_worse = file("on-worse")
  stays_up = "0s"
  retry { max_attempts = 1 }
}
scroll "app" {
  file "/etc/password" { content = file("web-password") }
}
scroll "probe" {
  file "/etc/probe" { content = "" }
  check "command" { run = ["sh", "-c", "echo >>/run/checks; cmp /etc/password /run/db-password"] }
}
`
)

func bootNeededPair(t *testing.T) neededPair {
	t.Helper()
	p := neededPair{&bootedFleet{t: t, hosts: map[string]*machine.Machine{"db1": machine.Boot(t), "web1": machine.Boot(t)}}}
	p.Dir = t.TempDir()
	p.Env = []string{strings.Replace(reachable(t, p.hosts), "PATH=", "PATH="+p.Dir+":", 1)}
	harness.NoError(t, os.WriteFile(filepath.Join(p.Dir, "ssh"), []byte(countingSSH), 0o755))
	p.write("golem.hosts.hcl", neededInventory)
	p.write("tell-web1", tellWeb1)
	p.write("on-worse", "report")
	p.scroll("db", `file "/etc/password" { content = file("db-password") }`+"\n")
	p.scroll("web", neededWeb)
	web1 := p.hosts["web1"]
	web1.Write("/etc/golem/golem.hcl", `on_failure = ["sh", "-c", "cat >>/run/failures"]`+"\n")
	web1.Write("/etc/systemd/system/worker.service", "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
	web1.Must("systemctl", "enable", "--now", "worker")
	p.apply(0, "old", "old")
	return p
}

func (p neededPair) write(name, text string) {
	p.t.Helper()
	writeFile(p.t, filepath.Join(p.Dir, name), text)
}

// apply gives each host a password.
func (p neededPair) apply(code int, ofDB, ofWeb string, flags ...string) harness.Answer {
	p.t.Helper()
	p.write("db-password", ofDB)
	p.write("web-password", ofWeb)
	return p.on(code, "@all", append([]string{"apply", "--auto-approve"}, flags...)...)
}

// runPrinted runs the commands below a sentence of a report as they are printed, and approves their plans.
func (f *bootedFleet) runPrinted(report, sentence string) {
	f.t.Helper()
	for _, args := range printedCommands(f.t, report, sentence) {
		f.Must(f.t, 0, append(args, "--auto-approve")...)
	}
}

// A checkedHost has the fields of --json that tell of a host's checks.
type checkedHost struct {
	Outcome       string
	ExitCode      int `json:"exit_code"`
	Worse         []struct{ Check, Cause string }
	RolledBackFor []struct{ Check, Cause string } `json:"rolled_back_for"`
	NotChecked    string                          `json:"not_checked"`
}

// web1In returns the second host of --json.
func web1In(t *testing.T, a harness.Answer) checkedHost {
	t.Helper()
	var doc struct{ Hosts []checkedHost }
	harness.NoError(t, json.Unmarshal([]byte(a.Stdout), &doc))
	return doc.Hosts[1]
}

// Each rule begins and ends with the password "old" on both hosts.
func TestARolloutIsJudgedByTheHostsThatNeedIt(t *testing.T) {
	t.Parallel()
	first := bootNeededPair(t)
	for _, rule := range []struct {
		name string
		test func(neededPair)
	}{
		{"NothingToDoRunsNoCheckAndLogsInOnce", testNothingToDoRunsNoCheckAndLogsInOnce},
		{"AHostWithNothingToDoBecomesWorse", testAHostWithNothingToDoBecomesWorse},
		{"RollbackAllUndoesTheCauseAndStartsAFailedUnit", testRollbackAllUndoesTheCauseAndStartsAFailedUnit},
		{"ACheckThatFailsOnlyInBetweenFailsNothing", testACheckThatFailsOnlyInBetweenFailsNothing},
		{"AnUndoThatOnlyBreaksACheckHoldsNoHost", testAnUndoThatOnlyBreaksACheckHoldsNoHost},
		{"AnUncheckedHostIsNamedAndCausesNoRollback", testAnUncheckedHostIsNamedAndCausesNoRollback},
		{"OnlyACorrectionRepeatsAChangeThatBrokeAHost", testOnlyACorrectionRepeatsAChangeThatBrokeAHost},
		{"OnWorseIgnoreIsNotChecked", testOnWorseIgnoreIsNotChecked},
	} {
		t.Run(rule.name, func(t *testing.T) {
			own := neededPair{&bootedFleet{Call: first.Call, t: t, hosts: map[string]*machine.Machine{}}}
			for name, m := range first.hosts {
				own.hosts[name] = new(*m)
				own.hosts[name].T = t
			}
			rule.test(own)
		})
	}
}

func testNothingToDoRunsNoCheckAndLogsInOnce(p neededPair) {
	p.hosts["web1"].Write("/run/checks", "")
	p.write("logins", "")
	saysNot(p.t, p.apply(0, "old", "old", "--parallel", "1", "--rollback-all").Stdout, "check")
	if logins := harness.ReadPage(p.t, p.Dir+"/logins"); logins != "\n\n" {
		p.t.Errorf("golem logs in %d times to two hosts", len(logins))
	}
	p.write("db-password", "wrong")
	harness.Says(p.t, p.on(0, "@all", "plan").Stdout, "before and after the changes: web1.")
	p.hosts["web1"].Holds("/run/checks", "")
}

func testAHostWithNothingToDoBecomesWorse(p neededPair) {
	web1 := web1In(p.t, p.apply(3, "wrong", "old", "--json"))
	if web1.Outcome != "partial" || web1.ExitCode != 3 || len(web1.Worse) != 1 {
		p.t.Errorf("web1 ended as %+v", web1)
	}
	harness.SaysAll(p.t, p.hosts["web1"].Read("/run/failures"), "worse than before", "leaf probe: check command")
	p.apply(0, "still-wrong", "old", "--rollback-all") // the check failed before
	p.apply(0, "old", "old")

	said := p.apply(3, "wrong", "old").Stdout
	harness.SaysAll(p.t, said, "are worse than before: web1.", "web1 web@1 worse 0", "web1: worse than before: scroll web, leaf probe: check command")
	p.runPrinted(said, "To roll back")
	p.on(0, "web1", "check")
}

func testRollbackAllUndoesTheCauseAndStartsAFailedUnit(p neededPair) {
	said := p.apply(3, "crash", "old", "--rollback-all").Stdout
	harness.SaysAll(p.t, said, "Rolled back, because the run broke web1: db1.", "the run broke unit:worker.service", "web1: Started again after the rollback: worker.service.")
	saysNot(p.t, said, "worse")
	p.hosts["web1"].Must("systemctl", "is-active", "worker")

	a := p.apply(3, "wrong", "old", "--rollback-all", "--json")
	ended(p.t, a, "db1=rolled_back web1=settled")
	if web1 := web1In(p.t, a); web1.ExitCode != 3 || len(web1.Worse) != 0 || len(web1.RolledBackFor) != 1 {
		p.t.Errorf("web1 ended as %+v", web1)
	}
	p.hosts["db1"].Holds("/etc/password", "old")
}

func testACheckThatFailsOnlyInBetweenFailsNothing(p neededPair) {
	p.apply(0, "new", "new", "--batch", "1", "--rollback-all")
	said := p.on(0, "@all", "rollback", "--auto-approve", "--batch", "1").Stdout
	harness.SaysAll(p.t, said, "They pass now.", "All done: 2 hosts.")
	saysNot(p.t, said, "drained")
	for _, m := range p.hosts {
		m.Holds("/etc/password", "old")
	}
}

func testAnUndoThatOnlyBreaksACheckHoldsNoHost(p neededPair) {
	p.scroll("web", neededWeb+`scroll "staging" {
  file "/etc/staging" { content = "typo" }
  check "command" { run = ["false"] }
}
`)
	defer p.scroll("web", neededWeb)
	a := p.apply(3, "new", "new", "--rollback-all", "--json")
	ended(p.t, a, "db1=rolled_back web1=rolled_back")
	if web1 := web1In(p.t, a); len(web1.Worse) > 0 {
		p.t.Errorf("web1 ended as %+v", web1)
	}
	saysNot(p.t, a.Stdout, `"drained"`)
	for _, m := range p.hosts {
		m.Holds("/etc/password", "old")
	}
}

func testAnUncheckedHostIsNamedAndCausesNoRollback(p neededPair) {
	const unchecked = "Not checked after the changes on the hosts that it needs: web1"
	harness.Says(p.t, p.apply(0, "pause", "old", "--rollback-all").Stdout, unchecked+" (it is paused).")
	a := p.apply(3, "old", "old", "--rollback-all", "--json") // a host that is paused from the start is locked
	ended(p.t, a, "db1=settled web1=locked")
	harness.Says(p.t, web1In(p.t, a).NotChecked, "paused")
	p.on(0, "web1", "resume")

	harness.SaysAll(p.t, p.apply(0, "away", "old", "--rollback-all", "--parallel", "1").Stdout, unchecked, "No route to host")
	p.hosts["db1"].Holds("/etc/password", "away")
	harness.NoError(p.t, os.Remove(p.Dir+"/web1-is-away"))
	p.apply(0, "old", "old")
}

func testOnlyACorrectionRepeatsAChangeThatBrokeAHost(p neededPair) {
	steady.NeedPrograms(p.t, "git")
	defer os.RemoveAll(p.Dir + "/.git")
	merge := func(code int, ofWeb string) string {
		p.write("db-password", "rotated")
		p.write("web-password", ofWeb)
		p.shell("git init -q && git add . && git -c user.name=ada -c user.email=ada@example.org commit -qm next --allow-empty", 0)
		return p.on(code, "@all", "apply", "--auto-approve", "--no-repeat", "--rollback-all").Stdout
	}
	harness.Says(p.t, merge(3, "old"), "Rolled back, because the run broke web1: db1.")
	said := merge(3, "old")
	harness.Says(p.t, said, "the new commit corrects nothing on this host or on web1")
	saysNot(p.t, said, "Rolled back")
	merge(0, "rotated")
	p.apply(0, "old", "old")
}

func testOnWorseIgnoreIsNotChecked(p neededPair) {
	p.write("on-worse", "ignore")
	p.hosts["web1"].Write("/run/checks", "")
	saysNot(p.t, p.apply(0, "wrong", "old", "--rollback-all").Stdout, "check")
	p.hosts["web1"].Holds("/run/checks", "")
}
