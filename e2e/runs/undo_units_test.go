package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// reader is a leaf of a file and programs that read it as they start: a process of golem's
// own, and a unit whose file is in the leaf, too.
func reader(word, state, check string) string {
	return `
scroll "reader" {
  policy {
    retry {
      max_attempts = 1
    }
  }
  file "/etc/reader.conf" {
    content = "` + word + `\n"
  }
  process "own" {
    command = ["/bin/sh", "-c", "cat /etc/reader.conf > /run/own.read; exec sleep 1000000", "` + word + `"]
  }
  file "/etc/systemd/system/theirs.service" {
    content = "[Service]\nExecStart=/bin/sh -c 'cat /etc/reader.conf > /run/theirs.read; exec sleep 1000000' ` + word + `\n"
  }
  service "theirs.service" {
    state = "` + state + `"
  }
` + check + `
}
`
}

// TestEveryWayBackStartsWhatRunsOnTheOldFiles: a failed leaf, a recovery, a return and a
// rollback. What they start again reads the files that were put back, and runs by the
// unit files that were put back, though the scroll has the files first.
func TestEveryWayBackStartsWhatRunsOnTheOldFiles(t *testing.T) {
	t.Parallel()
	slow := "  check \"command\" {\n    run     = [\"sleep\", \"100\"]\n    timeout = \"100s\"\n  }"
	ways := map[string]func(m *machine.Machine){
		"a failed leaf": func(m *machine.Machine) {
			m.Declare(reader("new", "stopped", "  check \"command\" {\n    run = [\"false\"]\n  }"))
			m.Golem(3, "apply", "--auto-approve", machine.Site)
		},
		"a recovery": func(m *machine.Machine) {
			m.Declare(reader("new", "stopped", slow))
			run := m.Start("golem", "apply", "--auto-approve", machine.Site)
			m.Until("the check runs", func() bool { return m.Run("pgrep", "-f", "^sleep 100$").Code == 0 })
			m.Signal(run, 9)
			m.Sh("pkill -KILL -f '^sleep 100$' || true")
			m.Golem(0, "recover")
		},
		"a return": func(m *machine.Machine) {
			m.Declare(reader("new", "stopped", ""))
			m.Apply("--confirm-within", "1h")
			m.Golem(0, "recover", "--unconfirmed")
		},
		"a return after a kill": func(m *machine.Machine) {
			m.Declare(reader("new", "stopped", slow))
			run := m.Start("golem", "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
			m.Until("the check runs", func() bool { return m.Run("pgrep", "-f", "^sleep 100$").Code == 0 })
			m.Signal(run, 9)
			m.Sh("pkill -KILL -f '^sleep 100$' || true")
			m.Golem(0, "recover", "--unconfirmed")
		},
		"a rollback": func(m *machine.Machine) {
			m.Declare(reader("new", "stopped", ""))
			m.Apply()
			m.Golem(0, "rollback", "--auto-approve", "--to", "1")
		},
		"a rollback to before the service": func(m *machine.Machine) {
			m.Declare(strings.Replace(reader("old", "running", ""), "service \"theirs.service\" {\n    state = \"running\"\n  }", "", 1))
			m.Apply() // it was found running, and is left so
			m.Declare(reader("new", "stopped", ""))
			m.Apply()
			m.Golem(0, "rollback", "--auto-approve", "--to", "2")
		},
	}
	const fromBefore = "a rollback to before the service"
	left := []string{"a failed leaf", "a recovery", "a return after a kill"}
	for _, names := range [][]string{left, {"a rollback", "a return"}, {fromBefore}} { // each on a host of its own
		t.Run(names[0], func(t *testing.T) {
			t.Parallel()
			m := machine.Boot(t)
			if names[0] == fromBefore {
				m.Write("/etc/systemd/system/theirs.service", "[Service]\nExecStart=/bin/sh -c 'cat /etc/reader.conf > /run/theirs.read; exec sleep 1000000' old\n")
				m.Write("/etc/reader.conf", "old\n")
				m.Sh("systemctl daemon-reload; systemctl start theirs.service")
			}
			m.Declare(reader("old", "running", ""))
			m.Apply()
			was := m.Print()
			for _, name := range names {
				m.Sh("rm -f /run/own.read /run/theirs.read")
				ways[name](m)
				now := m.Print()
				if strings.Contains(name, "rollback") { // which writes the files anew
					was, now = machine.WithoutTimes(was), machine.WithoutTimes(now)
				}
				if diff := harness.Difference(was, now); diff != "" {
					t.Errorf("after %s, the host is not as it was:\n%s", name, diff)
				}
				runsOnTheOldFiles(m, name)
				was = m.Print()
			}
			harness.Says(t, m.Golem(0, "plan", "--destroy", machine.Site).Stdout, "Plan:")
			m.Golem(0, "state", "check")
		})
	}
}

// runsOnTheOldFiles wants both units to have read what was there before a run.
func runsOnTheOldFiles(m *machine.Machine, after string) {
	m.T.Helper()
	for _, unit := range []string{"own", "theirs"} {
		if m.Active(unit+".service") != "active" {
			m.T.Errorf("after %s, %s does not run", after, unit)
			continue
		}
		m.Until(unit+" has read its file", func() bool {
			return m.Run("sh", "-c", "grep -qx sleep /proc/$(systemctl show -P MainPID "+unit+".service)/comm").Code == 0
		})
		if read := m.Sh("cat /run/" + unit + ".read"); read != "old\n" {
			m.T.Errorf("after %s, %s runs with what it read of the files that went: %q", after, unit, read)
		}
		if line := m.Sh("tr '\\0' ' ' < /proc/$(systemctl show -P MainPID " + unit + ".service)/cmdline"); strings.Contains(line, "new") {
			m.T.Errorf("after %s, %s runs as %q", after, unit, line)
		}
	}
}

// TestSSHDComesBackOnItsOwnConfiguration: sshd stopped, on a configuration that it cannot
// start with: the way back puts that right before it starts it.
func TestSSHDComesBackOnItsOwnConfiguration(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("systemctl start ssh.service")
	was := m.Print()
	bad := "scroll \"ssh\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  file \"/etc/ssh/sshd_config.d/00-x.conf\" {\n    content = \"BrokenOption yes\\n\"\n  }\n  service \"ssh.service\" {\n    state = \"stopped\"\n  }\n%s}\n"
	m.Declare(strings.Replace(bad, "%s", "  check \"command\" {\n    run = [\"false\"]\n  }\n", 1))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Same("rolled back", was)
	m.Declare(strings.Replace(bad, "%s", "", 1))
	m.Apply("--confirm-within", "1s")
	returned(m)
	m.Same("taken back", was)
}
