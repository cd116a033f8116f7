package released

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestWhatTheChangelogSaysOfEarlyBuildsIsTrue goes on from hosts of 8174dc2, whose results later golems corrected.
func TestWhatTheChangelogSaysOfEarlyBuildsIsTrue(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	m := machine.Boot(t)
	installReleased(m, "8174dc2")
	m.Rules(
		machine.Rule{Name: "an upgrade restarts no process for a setting of Unit", Test: movedSettingsRestartNothing},
		machine.Rule{Name: "a setting that systemd ignored fails no run", Test: ignoredSettingsFailNoRun},
		machine.Rule{Name: "a changed protected command says what to write", Test: protectedCommandSaysWhatToWrite},
		machine.Rule{Name: "a line in a file with CR endings stays", Test: lineAfterCarriageReturnsStays},
	)
}

func applyWithOld(m *machine.Machine, scroll string) {
	m.T.Helper()
	m.Declare(scroll)
	m.Must(oldGolem, "apply", "--auto-approve", machine.Site)
}

func sleeper(name, arguments string) string {
	return "process \"" + name + "\" {\ncommand = [\"/bin/sleep\", \"99999\"]\n" + arguments + "\n}\n"
}

func movedSettingsRestartNothing(t *testing.T, m *machine.Machine) {
	scroll := sleeper("worker", `settings = { Description = "Queue worker", Requires = "dbus.service", ConditionPathExists = "/etc/passwd" }`)
	scroll += "command \"follows\" {\nrun = [\"touch\", \"/run/fired\"]\ntriggered_by = [\"process:worker\"]\n}\n"
	applyWithOld(m, scroll)
	m.Must("rm", "/run/fired")
	pid := m.PID("worker.service")
	m.Declare(scroll + "command \"fails\" {\nrun = [\"false\"]\n}\npolicy {\nretry { max_attempts = 1 }\n}\n")
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Declare(scroll)
	harness.Says(t, m.Apply().Stdout, "golem moves them, and restarts nothing")
	harness.Says(t, m.Must("systemctl", "show", "-P", "Description", "worker.service"), "Queue worker")
	if now := m.PID("worker.service"); now != pid {
		t.Errorf("the program was restarted: %s, then %s", pid, now)
	}
	m.Must("test", "!", "-e", "/run/fired")
	m.Settled()
	m.Destroy()
}

func ignoredSettingsFailNoRun(t *testing.T, m *machine.Machine) {
	applyWithOld(m, sleeper("needy", `settings = { Requires = "redis.service" }`)+sleeper("wary", `settings = { ConditionPathExists = "/etc/w3.conf" }`))
	found, before := m.Print(), processes(m)
	said := m.Apply().Stdout
	harness.SaysAll(t, said, "No changes.", "there is no unit redis.service", "systemd ignores ConditionPathExists=/etc/w3.conf")
	m.Same("after the upgrade", found)

	m.Write("/etc/w3.conf", "")
	m.Apply()
	if plan := m.Plan(); strings.Contains(plan, "w3.conf") || !strings.Contains(plan, "redis.service") {
		t.Errorf("the condition is met, and the plan is\n%s", plan)
	}
	if now := processes(m); now != before {
		t.Errorf("the processes were\n%s\nand are\n%s", before, now)
	}
	m.Destroy()
}

func protectedCommandSaysWhatToWrite(t *testing.T, m *machine.Machine) {
	command := func(word, more string) string {
		return "command \"c\" {\nrun = [\"touch\", \"/run/" + word + "\"]\nundo = [\"true\"]\n" + more + "\n}\n"
	}
	applyWithOld(m, command("one", "protect = true"))
	m.Settled()
	m.Declare(command("two", "protect = true"))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, `on_change = "rerun"`)
	m.Declare(command("two", "protect = true\non_change = \"rerun\""))
	m.Apply()
	m.Declare(command("two", `on_change = "rerun"`))
	m.Apply()
	m.Destroy()
}

func lineAfterCarriageReturnsStays(_ *testing.T, m *machine.Machine) {
	m.Write("/etc/mac.conf", "a\rb\r")
	applyWithOld(m, "line \"c\" {\npath = \"/etc/mac.conf\"\nline = \"c\"\n}\n")
	m.Settled()
	m.Destroy()
	m.Holds("/etc/mac.conf", "a\rb\r")
}
