package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// atTheLock starts golem, and returns when that waits for the journal's lock or has given up.
func (m *machine) atTheLock(args string) *exec.Cmd {
	m.t.Helper()
	run := m.start(strings.Fields("golem " + args)...)
	m.until("golem is at the lock", func() bool { // to read the journal, it opens the lock for reading only
		return fmt.Sprint(run.Stderr) != "" || m.run("sh", "-c", "ls -l /proc/[0-9]*/fd | grep -q '^lrw.*planroom.db.lock'").code == 0
	})
	return run
}

// The unit that waits to roll a run back takes the lock to look at the time, and so does a run of cron.
func TestAnswerToAnEndedRunWaitsForTheLock(t *testing.T) {
	t.Parallel()
	m := boot(t)
	for _, c := range []struct{ answer, says string }{
		{"confirm", "Confirmed: revision 1 of web stays."},
		{"recover --unconfirmed", "Rolled back: nobody confirmed revision 2 of web"},
	} {
		m.declare(motd(c.answer))
		m.apply("--confirm-within", "1h")
		_, release := lockHolder(t, m.inside("/var/lib/golem/planroom.db"))
		m.golem(4, strings.Fields(c.answer+" --lock-timeout 0s")...)
		run := m.atTheLock(c.answer)
		release()
		if err := run.Wait(); err != nil {
			t.Fatalf("golem %s: %v\n%s", c.answer, err, run.Stderr)
		}
		saysAll(t, fmt.Sprint(run.Stdout), c.says)
	}
}

// What is left of the run may still cut off whoever confirms it.
func TestRunThatGoesOnIsNotConfirmedAhead(t *testing.T) {
	t.Parallel()
	m := boot(t)
	// The run ends when golem confirm has ended, or while that still waits for the lock.
	m.repo(tiny{Name: "slow", Postinst: `seen=0
until [ -e /run/answered ] || [ $seen = 20 ]; do
	if [ "$(ls -l /proc/[0-9]*/fd 2>/dev/null | grep -c planroom.db.lock)" -gt 1 ]; then seen=$((seen + 1)); fi
	sleep 0.1
done`})
	m.declare(motd("new") + "scroll \"slow\" {\n  apt \"slow\" {}\n}\n")
	run := m.start("golem", "apply", "--auto-approve", "--confirm-within", "1h", site)
	m.until("the last leaf is on its way", func() bool { return m.installed("slow") != "" })
	m.golem(4, "confirm")
	m.sh("touch /run/answered")
	m.check(run.Wait())
	saysAll(t, m.golem(0, "history").stdout, "done, unconfirmed")
}

func TestAnswerThatWaitedIsNotTakenForAnotherRun(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.declare(motd("first"))
	m.apply("--confirm-within", "1h")
	saysAll(t, m.golem(1, "recover", "--unconfirmed", "--name", "db").stderr, "a run of web is waiting for confirmation, not one of db")
	for _, c := range []struct{ answer, next, says string }{
		{"confirm", "second", "another run is waiting"},
		{"recover --unconfirmed", "third", "another run is waiting"},
		{"recover --unconfirmed", "", "no run is waiting"},
	} {
		_, release := lockHolder(t, m.inside("/var/lib/golem/planroom.db"))
		late := m.atTheLock(c.answer + " --lock-timeout 1h")
		m.signal(late, syscall.SIGSTOP)
		m.until("it has stopped", func() bool { return m.run("pgrep", "--runstates", "T", "golem").code == 0 })
		release()
		m.golem(0, "confirm")
		if c.next != "" {
			m.declare(motd(c.next))
			m.apply("--confirm-within", "1h")
		}
		m.signal(late, syscall.SIGCONT)
		m.check(late.Process.Signal(syscall.SIGCONT)) // nsenter stops with its child
		if err := late.Wait(); late.ProcessState.ExitCode() != 1 {
			t.Fatalf("golem %s: %v, want exit 1\n%s", c.answer, err, late.Stdout)
		}
		saysAll(t, fmt.Sprint(late.Stderr), c.says)
	}
}

func TestAnswerToAKilledRunWaitsForTheLock(t *testing.T) {
	t.Parallel()
	m := boot(t)
	was := m.print()
	m.declare(motd("new") + `scroll "dies" {
  file "/etc/a" { content = "a" }
  check "command" { run = ["pkill", "-KILL", "-x", "golem"] }
}
`)
	m.run("golem", "apply", "--auto-approve", "--confirm-within", "1h", site)
	if !m.exists("/etc/a") || strings.Contains(m.golem(0, "history").stdout, "web@1") {
		t.Fatal("golem did not die in its last leaf")
	}
	_, release := lockHolder(t, m.inside("/var/lib/golem/planroom.db"))
	run := m.atTheLock("recover --unconfirmed")
	release()
	m.check(run.Wait())
	m.same("taken back", was)
}
