package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestAReverseThatFailsIsOwed: a step that cannot be taken back keeps its receipt; the run
// is a revision all the same, other leaves and lineages go on, and the next run tries
// again, until it can.
func TestAReverseThatFailsIsOwed(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	scroll := func(check string) string {
		return "scroll \"stuck\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  file \"/etc/one\" {\n    content = \"one\\n\"\n  }\n" +
			"  check \"command\" {\n    run = [\"sh\", \"-c\", \"" + check + "\"]\n  }\n}\n" + motd("sibling")
	}
	m.Declare(scroll("chattr +i /etc/one; false"))
	v := harness.NewValidator()
	for line := range strings.Lines(m.Golem(3, "apply", "--auto-approve", "--json", machine.Site).Stdout) {
		v.Fits(t, "report.schema.json", line)
	}
	harness.Says(t, m.Golem(0, "history").Stdout, "web@1")
	harness.Says(t, m.Golem(0, "history").Stdout, "partly done")
	if m.Read("/etc/motd") != "sibling\n" {
		t.Error("the sibling did not settle")
	}
	harness.Says(t, m.Plan(), "An earlier run could not undo 1 glyph in stuck. This run tries that again first.")
	if r := m.PlanJSON()["recovers"].(map[string]any); r["owed"] != true {
		t.Errorf("the plan recovers %v", r)
	}

	// Another scroll is not held up by it, and ends well. It says in one line that something is still owed.
	m.Write("/root/other/main.hcl", "name = \"other\"\nfile \"/etc/other\" {\n  content = \"other\\n\"\n}\n")
	a := m.Golem(0, "apply", "--auto-approve", "/root/other")
	harness.Says(t, a.Stdout, "Another scroll, web, could not undo file:/etc/one yet; golem recover says why.")
	if m.Read("/etc/other") != "other\n" {
		t.Error("the other lineage was held up")
	}
	harness.Says(t, m.Golem(3, "recover").Stderr, "undo /etc/one:")
	m.Golem(0, "state", "check")

	// What is in its way goes: the next run has it back, and goes on.
	m.Sh("chattr -i /etc/one")
	m.Declare(scroll("true"))
	harness.Says(t, m.Apply().Stdout, "Undone now, after an earlier run could not: file:/etc/one.")
	m.Apply()
	m.Destroy()
	m.Golem(0, "destroy", "--auto-approve", "--name", "other")
	m.Sh("rm -r /root/other")
	m.Same("after all", found)

	// What no run will ever be able to take back is given up.
	command := func(run, undo string) {
		m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\ncommand \"bad\" {\n  run  = [\"" + run + "\"]\n  undo = [\"" + undo + "\"]\n}\n")
	}
	command("false", "false")
	harness.Says(t, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, "undo command:bad:")
	m.Declare(motd("without the command"))
	harness.Says(t, m.Golem(3, machine.DestroySite...).Stdout, "run: golem state forget command:bad")
	harness.Says(t, m.Golem(0, "state", "forget", "command:bad").Stdout, "Forgotten: command:bad.")
	m.Golem(1, "state", "forget", "command:bad")
	m.Apply()
	m.Destroy()
	m.Same("after giving it up", found)
	m.Golem(0, "state", "check")
}

// TestAPlanAfterACrashKnowsItsOwnProcess: what a dead run made of a process is golem's, and
// the plan says what will become of it.
func TestAPlanAfterACrashKnowsItsOwnProcess(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare("scroll \"p\" {\n  process \"slow\" {\n    command = [\"run.sh\"]\n    bundle  = { \"run.sh\" = \"#!/bin/sh\\nexec sleep 1000000\\n\" }\n  }\n  check \"command\" {\n    run     = [\"sleep\", \"100\"]\n    timeout = \"100s\"\n  }\n}\n")
	run := m.Start("golem", "apply", "--auto-approve", machine.Site)
	m.Until("the check runs", func() bool { return m.Run("pgrep", "-f", "^sleep 100$").Code == 0 })
	m.Signal(run, 9)
	m.Sh("pkill -KILL -f '^sleep 100$' || true")
	harness.Says(t, m.Plan(), "+ process:slow create")
	m.Golem(0, "recover")
	harness.Says(t, m.Plan(), "+ process:slow create")
}

// TestAnOverdueRunIsTakenBackByTheNextOne: somebody stopped what was to take it back.
func TestAnOverdueRunIsTakenBackByTheNextOne(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	// On a busy machine the timer can fire before it is stopped. Then it starts nothing.
	m.Sh(`d=/run/systemd/system/golem-return-.service.d; mkdir -p $d; printf '[Unit]\nConditionPathExists=!/\n' > $d/never.conf`)
	was := m.Print()
	m.Declare(motd("new"))
	m.Apply("--confirm-within", "2s")
	m.Sh("systemctl stop 'golem-return-*.timer'; sleep 2")
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	harness.SaysAll(t, a.Stdout+a.Stderr, "Rolled back: nobody confirmed revision 1 of web", "because nobody confirmed it (web@2)")
	m.Same("taken back", was)
	if units := returnUnits(m); units != "" {
		t.Errorf("there still is\n%s", units)
	}
}
