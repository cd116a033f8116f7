package runs

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAStringIsAShellLine(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "TheTwoSpellingsAreOneCommand", Test: testTheTwoSpellingsAreOneCommand},
		machine.Rule{Name: "SeveralLinesStopAtTheFirstFailure", Test: testSeveralLinesStopAtTheFirstFailure},
		machine.Rule{Name: "DrawnPathsAndValuesArriveAsOneWord", Test: testDrawnPathsAndValuesArriveAsOneWord},
		machine.Rule{Name: "ACheckTakesALine", Test: testACheckTakesALine},
		machine.Rule{Name: "AProcessRunsALineAsTheShellDoes", Test: testAProcessRunsALineAsTheShellDoes},
		machine.Rule{Name: "TheTwoSpellingsAreOneProcess", Test: testTheTwoSpellingsAreOneProcess},
		machine.Rule{Name: "AStoppedScriptLeavesNoFile", Test: testAStoppedScriptLeavesNoFile},
		machine.Rule{Name: "ThePlanWarnsOfShellWordsAndSecrets", Test: testThePlanNamesShellWordsAndSecrets},
	)
}

func testTheTwoSpellingsAreOneCommand(t *testing.T, m *machine.Machine) {
	declare := func(form string) {
		spell := func(line string) string { return fmt.Sprintf(form, line) }
		m.Declare(fmt.Sprintf("command \"a\" {\n  run = %s\n  found = %s\n  undo = %s\n}\ncommand \"b\" {\n  run = %s\n  unless = %s\n  onlyif = %s\n}\n",
			spell("echo run >>/root/runs"), spell("echo 'a  b'"), spell("echo %s >/root/undone"),
			spell("echo run >>/root/guarded"), spell("test -e /root/guarded || false"), spell("true && true")))
	}
	const list, line = `["sh", "-c", %q]`, "%q"
	// A list gets the value as plain text, as in every release.
	for _, c := range []struct{ first, then, undone string }{{list, line, "a  b\n"}, {line, list, "a b\n"}} {
		m.Sh("rm -f /root/runs /root/guarded")
		declare(c.first)
		m.Apply()
		declare(c.then)
		harness.Says(t, m.Apply().Stdout, "No changes.")
		m.Holds("/root/runs", "run\n")
		m.Holds("/root/guarded", "run\n")
		m.Destroy()
		m.Holds("/root/undone", c.undone)
	}
}

func testSeveralLinesStopAtTheFirstFailure(_ *testing.T, m *machine.Machine) {
	m.Declare(machine.OneAttempt + "command \"a\" {\n  run = <<-END\n    touch /root/first\n    false\n    touch /root/second\n  END\n}\n")
	m.ApplyFails(3)
	m.Sh("test -e /root/first && ! test -e /root/second")
}

func testDrawnPathsAndValuesArriveAsOneWord(t *testing.T, m *machine.Machine) {
	pieces := []string{"'", `"`, " ", "\n", "$", "$HOME", "$(touch code)", "`touch code`", "; touch code;", `\`, "*", "%s", "#", "a"}
	drawn := rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 6)
	hcl := func(text string) string {
		return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strconv.Quote(text))
	}
	m.Write("/root/words", "#!/bin/sh\nout=$1; shift; for word; do printf '<%s>' \"$word\"; done >/root/$out\n")
	m.Sh("chmod +x /root/words")
	var scroll strings.Builder
	values := make([]string, 20)
	for i := range values {
		values[i] = strings.Join(drawn.Example(i), "") + "x"
		m.Write(fmt.Sprintf("/root/value%d", i), values[i])
		fmt.Fprintf(&scroll, "command \"c%d\" {\n  run = \"true\"\n  found = \"cat /root/value%[1]d\"\n  undo = %s\n}\n",
			i, hcl(fmt.Sprintf(`/root/words undo%d %%s "a %%s" 'b %%s'`, i)))
		fmt.Fprintf(&scroll, "file \"f%d\" {\n  path = %s\n  content = \"x\"\n  validate = %s\n}\n",
			i, hcl(fmt.Sprintf("/srv/%d%s/f", i, values[i])), hcl(fmt.Sprintf(`test -f %%s && /root/words path%d %%s "%%s" '%%s'`, i)))
	}
	m.Declare(scroll.String())
	m.Apply()
	m.Destroy()
	for i, value := range values {
		m.Holds(fmt.Sprintf("/root/undo%d", i), "<"+value+"><a "+value+"><b "+value+">")
		words := strings.Split(strings.Trim(m.Read(fmt.Sprintf("/root/path%d", i)), "<>"), "><")
		if len(words) != 3 || words[1] != words[0] || words[2] != words[0] || path.Dir(words[0]) != fmt.Sprintf("/srv/%d%s", i, value) {
			t.Errorf("for the directory %q, validate got %q", value, words)
		}
	}
	m.Sh("! test -e /code && ! test -e /root/code && ! test -e code")
}

func testThePlanNamesShellWordsAndSecrets(t *testing.T, m *machine.Machine) {
	m.Declare(`command "a" { run = ["echo", "a=1", ">>", "/etc/x.conf"] }
`)
	m.Declare("command \"a\" {\n" + harness.Cures(t, m.Golem(1, "plan", machine.Site).Stderr)[0] + "\n}\n")
	harness.Says(t, m.Plan(), "echo a=1 >> /etc/x.conf")
	m.Declare(`command "b" { run = "login ${sensitive("hunter2")}" }`)
	refusal := m.Golem(1, "plan", machine.Site).Stderr
	harness.Says(t, refusal, `"run" has a secret`)
	harness.Hides(t, "hunter2", refusal)
}
