package runs

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// This file has the rules of TestAStringIsAShellLine for a check and a process.

func testACheckTakesALine(t *testing.T, m *machine.Machine) {
	declare := func(run string) {
		m.Declare(machine.OneAttempt + "file \"/root/checked\" { content = \"up\" }\ncheck \"command\" {\n  run = " + run + "\n}\n")
	}
	for _, fails := range []string{`"cat /root/checked | grep -q down"`, `"false\ntrue\n"`, `"#!/bin/bash\nset -o pipefail\nfalse | true\n"`} {
		declare(fails)
		m.ApplyFails(3)
	}
	for _, passes := range []string{`"#!/bin/bash\n[[ -s /root/checked ]]\n"`, `"cat /root/checked | grep -q up"`} {
		declare(passes)
		m.Apply()
		m.Golem(0, "check")
	}
	declare(`["sh", "-c", "cat /root/checked | grep -q up"]`)
	harness.Says(t, m.Plan(), "No changes.")
	declare(`"login ${sensitive("hunter2")}"`)
	refusal := m.Golem(1, "plan", machine.Site).Stderr
	harness.Says(t, refusal, "Pass a secret in env")
	harness.Hides(t, "hunter2", refusal)
	declare(`"true"`)
	m.Destroy()
}

func testAProcessRunsALineAsTheShellDoes(t *testing.T, m *machine.Machine) {
	m.Declare(`process "line" {
  command  = "A=own; printf '<%s>' \"$A\" $${A} '$A' $B %n 100% 'a\\nb' \\; ä $(./word.sh) >/root/line"
  env      = { A = "unit's", B = "b" }
  bundle   = { "word.sh" = "#!/bin/sh\necho bundled\n" }
  schedule = "2199-01-01"
}
process "heredoc" {
  command  = <<-END
    # a comment
    echo one \
      two >/root/heredoc
    false
    echo three >>/root/heredoc
  END
  schedule = "2199-01-01"
}
process "bash" {
  command  = "#!/usr/bin/env bash\necho {1..3} >/root/bash\n"
  bundle   = { "unused" = "" }
  schedule = "2199-01-01"
}
`)
	m.Apply()
	m.Settled()
	m.Sh("systemctl start line bash; if systemctl start heredoc; then exit 1; fi; systemctl reset-failed heredoc")
	m.Holds("/root/line", `<own><own><$A><b><%n><100%><a\nb><;><ä><bundled>`)
	m.Holds("/root/heredoc", "one two\n")
	m.Holds("/root/bash", "1 2 3\n")
	m.Destroy()

	m.Declare(`process "a" { command = "#!/usr/bin/no-such\ntrue\n" }`)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "/usr/bin/no-such")
	m.Declare(`process "a" { command = "login ${sensitive("hunter2")}" }`)
	harness.Hides(t, "hunter2", m.Golem(1, "plan", machine.Site).Stderr)
}

func testTheTwoSpellingsAreOneProcess(t *testing.T, m *machine.Machine) {
	const process = "process \"nap\" { command = %s }\n"
	m.Declare(fmt.Sprintf(process, `["sh", "-c", "exec sleep infinity"]`))
	m.Apply()
	m.Declare(fmt.Sprintf(process, `"exec sleep infinity"`))
	harness.Says(t, m.Apply().Stdout, "No changes.")

	// A list keeps the unit that it has in every release.
	m.Declare(fmt.Sprintf(process, `["sh", "-ec", "#!/bin/bash\nexec sleep infinity\n"]`))
	a := m.Apply()
	harness.Says(t, a.Stdout+a.Stderr, "Write the text itself, without the list.")
	harness.Says(t, m.Read("/etc/systemd/system/nap.service"), "ExecStart=sh -ec ")
	m.Destroy()
}

func testAStoppedScriptLeavesNoFile(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /root/scripts")
	m.Declare(`process "perl" {
  command = "#!/usr/bin/perl\nsleep;\n"
  env     = { TMPDIR = "/root/scripts" }
}
`)
	m.Apply()
	m.Sh("test -e /root/scripts/*/script; systemctl stop perl; rmdir /root/scripts")
	if state := m.Active("perl.service"); state != "inactive" {
		t.Errorf("after its stop, the unit is %s", state)
	}
	m.Destroy()
}
