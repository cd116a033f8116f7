package e2e

import (
	"fmt"
	"strings"
	"testing"
)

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
		run := m.start(strings.Fields("golem " + c.answer)...)
		m.until("golem is at the lock", func() bool {
			return fmt.Sprint(run.Stderr) != "" || strings.Contains(m.run("sh", "-c", "ls -l /proc/[0-9]*/fd").stdout, "planroom.db.lock")
		})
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
