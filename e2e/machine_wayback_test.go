package e2e

import (
	"strings"
	"testing"

	"golem/e2e/steady"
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
	ways := map[string]func(m *machine){
		"a failed leaf": func(m *machine) {
			m.declare(reader("new", "stopped", "  check \"command\" {\n    run = [\"false\"]\n  }"))
			m.golem(3, "apply", "--auto-approve", site)
		},
		"a recovery": func(m *machine) {
			m.declare(reader("new", "stopped", slow))
			run := m.start("golem", "apply", "--auto-approve", site)
			m.until("the check runs", func() bool { return m.run("pgrep", "-f", "^sleep 100$").code == 0 })
			m.signal(run, 9)
			m.sh("pkill -KILL -f '^sleep 100$' || true")
			m.golem(0, "recover")
		},
		"a return": func(m *machine) {
			m.declare(reader("new", "stopped", ""))
			m.apply("--confirm-within", "1h")
			m.golem(0, "recover", "--unconfirmed")
		},
		"a return after a kill": func(m *machine) {
			m.declare(reader("new", "stopped", slow))
			run := m.start("golem", "apply", "--auto-approve", "--confirm-within", "1h", site)
			m.until("the check runs", func() bool { return m.run("pgrep", "-f", "^sleep 100$").code == 0 })
			m.signal(run, 9)
			m.sh("pkill -KILL -f '^sleep 100$' || true")
			m.golem(0, "recover", "--unconfirmed")
		},
		"a rollback": func(m *machine) {
			m.declare(reader("new", "stopped", ""))
			m.apply()
			m.golem(0, "rollback", "--auto-approve", "--to", "1")
		},
		"a rollback to before the service": func(m *machine) {
			m.declare(strings.Replace(reader("old", "running", ""), "service \"theirs.service\" {\n    state = \"running\"\n  }", "", 1))
			m.apply() // it was found running, and is left so
			m.declare(reader("new", "stopped", ""))
			m.apply()
			m.golem(0, "rollback", "--auto-approve", "--to", "2")
		},
	}
	const fromBefore = "a rollback to before the service"
	left := []string{"a failed leaf", "a recovery"}
	if steady.Soaking { // this is a recovery and a return in one
		left = append(left, "a return after a kill")
	}
	for _, names := range [][]string{left, {"a rollback", "a return"}, {fromBefore}} { // each on a host of its own
		t.Run(names[0], func(t *testing.T) {
			t.Parallel()
			m := boot(t)
			if names[0] == fromBefore {
				m.write("/etc/systemd/system/theirs.service", "[Service]\nExecStart=/bin/sh -c 'cat /etc/reader.conf > /run/theirs.read; exec sleep 1000000' old\n")
				m.write("/etc/reader.conf", "old\n")
				m.sh("systemctl daemon-reload; systemctl start theirs.service")
			}
			m.declare(reader("old", "running", ""))
			m.apply()
			was := m.print()
			for _, name := range names {
				m.sh("rm -f /run/own.read /run/theirs.read")
				ways[name](m)
				now := m.print()
				if strings.Contains(name, "rollback") { // which writes the files anew
					was, now = timeless(was), timeless(now)
				}
				if diff := difference(was, now); diff != "" {
					t.Errorf("after %s, the host is not as it was:\n%s", name, diff)
				}
				m.runsOnTheOldFiles(name)
				was = m.print()
			}
			says(t, m.golem(0, "plan", "--destroy", site).stdout, "Plan:")
			m.golem(0, "state", "check")
		})
	}
}

// runsOnTheOldFiles wants both units to have read what was there before a run.
func (m *machine) runsOnTheOldFiles(after string) {
	m.t.Helper()
	for _, unit := range []string{"own", "theirs"} {
		if m.active(unit+".service") != "active" {
			m.t.Errorf("after %s, %s does not run", after, unit)
			continue
		}
		m.until(unit+" has read its file", func() bool {
			return m.run("sh", "-c", "grep -qx sleep /proc/$(systemctl show -P MainPID "+unit+".service)/comm").code == 0
		})
		if read := m.sh("cat /run/" + unit + ".read"); read != "old\n" {
			m.t.Errorf("after %s, %s runs with what it read of the files that went: %q", after, unit, read)
		}
		if line := m.sh("tr '\\0' ' ' < /proc/$(systemctl show -P MainPID " + unit + ".service)/cmdline"); strings.Contains(line, "new") {
			m.t.Errorf("after %s, %s runs as %q", after, unit, line)
		}
	}
}

// TestSSHDComesBackOnItsOwnConfiguration: sshd stopped, on a configuration that it cannot
// start with: the way back puts that right before it starts it.
func TestSSHDComesBackOnItsOwnConfiguration(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("systemctl start ssh.service")
	was := m.print()
	bad := "scroll \"ssh\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  file \"/etc/ssh/sshd_config.d/00-x.conf\" {\n    content = \"BrokenOption yes\\n\"\n  }\n  service \"ssh.service\" {\n    state = \"stopped\"\n  }\n%s}\n"
	m.declare(strings.Replace(bad, "%s", "  check \"command\" {\n    run = [\"false\"]\n  }\n", 1))
	m.golem(3, "apply", "--auto-approve", site)
	m.same("rolled back", was)
	m.declare(strings.Replace(bad, "%s", "", 1))
	m.apply("--confirm-within", "1s")
	m.returned()
	m.same("taken back", was)
}
