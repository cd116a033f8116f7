package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

func TestStaysUpSaysHowLongTheUnitsOfALeafAreWatchedTogether(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	declare := func(staysUp, second string) {
		m.Declare(fmt.Sprintf(`policy {
  stays_up = %q
  retry { max_attempts = 1 }
}
process "one" { command = ["/bin/sleep", "infinity"] }
file "/etc/between" { content = "" }
process "two" { command = ["/bin/sh", "-c", %q] }
check "command" { run = ["true"] }
`, staysUp, second))
	}
	// The second unit ends a while after the leaf's last glyph is there, so that the watch has begun.
	declare("1m", "until [ -e /etc/last ]; do sleep 0.1; done; sleep 2; exit 7")
	m.Write(machine.Site+"/more.hcl", `file "/etc/last" { content = "" }`+"\n")
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	said := strings.Join(strings.Fields(a.Stdout+a.Stderr), " ")
	for _, want := range []string{"waiting until one.service and two.service have stayed up for 1m ", "process:two", "start two.service"} {
		if !strings.Contains(said, want) {
			t.Errorf("golem does not say %q:\n%s%s", want, a.Stdout, a.Stderr)
		}
	}
	if m.Active("one") == "active" || m.Exists("/etc/between") {
		t.Error("the leaf is not rolled back")
	}
	declare("0s", "exec sleep infinity")
	if a := m.Apply(); strings.Contains(a.Stdout+a.Stderr, "stayed up") || m.Active("two") != "active" {
		t.Errorf("with 0s:\n%s%s", a.Stdout, a.Stderr)
	}
}
