package runs

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// atTheLock starts golem, and returns when that waits for the journal's lock or has given up.
func atTheLock(m *machine.Machine, args string) *exec.Cmd {
	m.T.Helper()
	run := m.Start(strings.Fields("golem " + args)...)
	m.Until("golem is at the lock", func() bool { // to read the journal, it opens the lock for reading only
		return fmt.Sprint(run.Stderr) != "" || m.Run("sh", "-c", "ls -l /proc/[0-9]*/fd | grep -q '^lrw.*planroom.db.lock'").Code == 0
	})
	return run
}

// The unit that waits to roll a run back takes the lock to look at the time, and so does a run of cron.
func TestAnswerToAnEndedRunWaitsForTheLock(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	for _, c := range []struct{ answer, says string }{
		{"confirm", "Confirmed: revision 1 of web stays."},
		{"recover --unconfirmed", "Rolled back: nobody confirmed revision 2 of web"},
	} {
		m.Declare(motd(c.answer))
		m.Apply("--confirm-within", "1h")
		_, release := harness.LockHolder(t, m.Inside("/var/lib/golem/planroom.db"))
		m.Golem(4, strings.Fields(c.answer+" --lock-timeout 0s")...)
		run := atTheLock(m, c.answer)
		release()
		if err := run.Wait(); err != nil {
			t.Fatalf("golem %s: %v\n%s", c.answer, err, run.Stderr)
		}
		harness.SaysAll(t, fmt.Sprint(run.Stdout), c.says)
	}
}

// What is left of the run may still cut off whoever confirms it.
func TestRunThatGoesOnIsNotConfirmedAhead(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	// The run ends when golem confirm has ended, or while that still waits for the lock.
	m.Repo(machine.Package{Name: "slow", Postinst: `seen=0
until [ -e /run/answered ] || [ $seen = 20 ]; do
	if [ "$(ls -l /proc/[0-9]*/fd 2>/dev/null | grep -c planroom.db.lock)" -gt 1 ]; then seen=$((seen + 1)); fi
	sleep 0.1
done`})
	m.Declare(motd("new") + "scroll \"slow\" {\n  apt \"slow\" {}\n}\n")
	run := m.Start("golem", "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
	m.Until("the last leaf is on its way", func() bool { return m.Installed("slow") != "" })
	m.Golem(4, "confirm")
	m.Sh("touch /run/answered")
	m.Check(run.Wait())
	harness.SaysAll(t, m.Golem(0, "history").Stdout, "done, unconfirmed")
}

func TestAnswerThatWaitedIsNotTakenForAnotherRun(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare(motd("first"))
	m.Apply("--confirm-within", "1h")
	harness.SaysAll(t, m.Golem(1, "recover", "--unconfirmed", "--name", "db").Stderr, "a run of web is waiting for confirmation, not one of db")
	for _, c := range []struct{ answer, next, says string }{
		{"confirm", "second", "another run is waiting"},
		{"recover --unconfirmed", "third", "another run is waiting"},
		{"recover --unconfirmed", "", "no run is waiting"},
	} {
		_, release := harness.LockHolder(t, m.Inside("/var/lib/golem/planroom.db"))
		late := atTheLock(m, c.answer+" --lock-timeout 1h")
		m.Signal(late, syscall.SIGSTOP)
		m.Until("it has stopped", func() bool { return m.Run("pgrep", "--runstates", "T", "golem").Code == 0 })
		release()
		m.Golem(0, "confirm")
		if c.next != "" {
			m.Declare(motd(c.next))
			m.Apply("--confirm-within", "1h")
		}
		m.Signal(late, syscall.SIGCONT)
		m.Check(late.Process.Signal(syscall.SIGCONT)) // nsenter stops with its child
		if err := late.Wait(); late.ProcessState.ExitCode() != 1 {
			t.Fatalf("golem %s: %v, want exit 1\n%s", c.answer, err, late.Stdout)
		}
		harness.SaysAll(t, fmt.Sprint(late.Stderr), c.says)
	}
}

func TestAnswerToAKilledRunWaitsForTheLock(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	was := m.Print()
	m.Declare(motd("new") + `scroll "dies" {
  file "/etc/a" { content = "a" }
  check "command" { run = ["pkill", "-KILL", "-x", "golem"] }
}
`)
	m.Run("golem", "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
	if !m.Exists("/etc/a") || strings.Contains(m.Golem(0, "history").Stdout, "web@1") {
		t.Fatal("golem did not die in its last leaf")
	}
	_, release := harness.LockHolder(t, m.Inside("/var/lib/golem/planroom.db"))
	run := atTheLock(m, "recover --unconfirmed")
	release()
	m.Check(run.Wait())
	m.Same("taken back", was)
}
