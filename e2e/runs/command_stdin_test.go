package runs

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestACommandReadsItsStdin(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("mkdir -m 777 /srv/in")
	m.Write(machine.Site+"/large", strings.Repeat("more than a pipe holds\n", 10000))
	ways := map[string]string{
		"plain":    `undo = ["sh", "-c", "! read line && rm -f /srv/in/plain"]` + "\n" + `unless = ["sh", "-c", "read line || test -e /srv/in/plain"]` + "\non_change = \"replace\"",
		"captured": "capture = true",
		"live":     `capture = "live"`,
	}
	declare := func(stdin string) {
		scroll := "command \"unread\" {\nrun = [\"true\"]\nstdin = file(\"large\")\n}\n"
		for _, name := range []string{"plain", "captured", "live"} {
			scroll += fmt.Sprintf("command %q {\nrun = [\"sh\", \"-c\", \"cat /dev/stdin >/srv/in/%[1]s\"]\nuser = \"nobody\"\nstdin = %s\n%s\n}\n", name, stdin, ways[name])
		}
		m.Declare(scroll)
	}
	allHold := func(want string) {
		t.Helper()
		for name := range ways {
			m.Holds("/srv/in/"+name, want)
		}
	}
	declare(`"one\n"`)
	harness.Says(t, m.Apply().Stdout, "+stdin: one")
	allHold("one\n")
	harness.Says(t, m.Plan(), "No changes.")
	declare(`"two\n"`)
	harness.SaysAll(t, m.Plan(), "-stdin: one", "+stdin: two")
	declare(`"one"`)
	harness.Says(t, m.Plan(), "its stdin changes")

	const secret = "zq-hidden-input"
	declare(`sensitive("` + secret + `")`)
	harness.Says(t, m.Plan(), "its stdin changes")
	said := m.Plan("--try", "--verbose", "--out", "/dev/shm/plan") + m.Golem(0, "apply", "--verbose", "/dev/shm/plan").Stdout
	allHold(secret)
	said += m.Golem(0, "rollback", "--auto-approve", "--verbose", "--name", "web").Stdout
	allHold("one\n")
	harness.Hides(t, secret, said+m.Read("/dev/shm/plan"))
	m.Destroy()
	m.Must("rmdir", "/srv/in")
}
