package defaults

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestCommandsAndDataLoseAndLeakNothing(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "an edit of a command keeps its key", Test: testAnEditOfACommandKeepsItsKey},
		machine.Rule{Name: "an undo spares data that golem did not make", Test: testAnUndoSparesDataThatGolemDidNotMake},
		machine.Rule{Name: "a failed command runs once", Test: testAFailedCommandRunsOnce},
		machine.Rule{Name: "a default removes nothing", Test: testADefaultRemovesNothing},
		machine.Rule{Name: "a secret reaches a program in env", Test: testASecretReachesAProgramInEnv},
		machine.Rule{Name: "a guard does not skip a new password", Test: testAGuardDoesNotSkipANewPassword},
	)
}

func testAnEditOfACommandKeepsItsKey(t *testing.T, m *machine.Machine) {
	const key = "/etc/app.key"
	declare := func(before, cure string) {
		command := fmt.Sprintf("command \"key\" {\n  run = \"%shead -c 24 /dev/urandom | base64 >%s\"\n  creates = %[2]q\n%s\n}\n", before, key, cure)
		m.Declare(leaf("key", command) + leaf("other", file("/etc/other", before)))
	}
	declare("", "")
	m.Apply()
	first := m.Read(key)
	declare("umask 077; ", "")
	m.ApplyFails(3)
	m.Holds("/etc/other", "umask 077; ")
	m.Holds(key, first)
	for _, cure := range harness.Cures(t, m.Golem(1, "plan", machine.Site).Stderr) {
		declare("umask 077; ", cure)
		said := m.Apply().Stdout
		if isKept := m.Read(key) == first; isKept != strings.Contains(cure, "keep") {
			t.Errorf("with %s:\n%s", cure, said)
		} else if !isKept {
			harness.Says(t, said, "it runs although /etc/app.key is there")
			m.BackedUp(key, first)
		}
		m.Golem(0, "rollback", "--auto-approve")
		m.Holds(key, first)
	}
	m.Destroy()
	m.Must("rm", key)
}

func testAFailedCommandRunsOnce(_ *testing.T, m *machine.Machine) {
	m.Declare(`command "update" { run = "echo ran >>/run/updates; false" }`)
	m.ApplyFails(3)
	m.Holds("/run/updates", "ran\n")
	m.Declare("command \"download\" {\n  run = \"echo ran >>/run/updates; test $(wc -l </run/updates) = 3\"\n  retry = true\n}\n")
	m.Apply()
	m.Destroy()
}

func testADefaultRemovesNothing(t *testing.T, m *machine.Machine) {
	const data = "data \"command\" \"sites\" {\n  run = [\"cat\", \"/run/sites\"]\n  default = \"\"\n}\n"
	const sites = "file \"site\" {\n  for_each = toset(compact(split(\" \", data.command.sites.stdout)))\n  path = \"/etc/site-${each.key}\"\n  content = \"\"\n}\n"
	m.Write("/run/sites", "a b")
	m.Declare(data + leaf("sites", sites) + leaf("other", file("/etc/goes", "")))
	m.Apply()
	m.Must("rm", "/run/sites")
	m.Declare(data + leaf("sites", sites) + leaf("other", file("/etc/comes", "")))
	for range 2 { // the second run has nothing else to do
		harness.Says(t, m.ApplyFails(3), "while a default stands in for data.command.sites")
		m.Sh("test -e /etc/site-a -a -e /etc/site-b -a -e /etc/comes -a ! -e /etc/goes")
	}
	m.Write("/run/sites", "a")
	m.Apply()
	m.Sh("test -e /etc/site-a -a ! -e /etc/site-b; rm /run/sites")
	m.Plan("--out", "/dev/shm/reviewed")
	m.Golem(0, "apply", "/dev/shm/reviewed")
	m.Sh("test ! -e /etc/site-a")
	m.Golem(0, "rollback", "--auto-approve")
	m.Destroy()
	m.Sh("test ! -e /etc/site-a")
}

func testASecretReachesAProgramInEnv(t *testing.T, m *machine.Machine) {
	declare := func(word, env string) {
		run := fmt.Sprintf("  run = [\"sh\", \"-c\", \"touch /run/asked; echo %s | cksum\"]\n%s\n", word, env)
		m.Declare("data \"secret\" \"db\" {}\ndata \"command\" \"sum\" {\n" + run + "  default = \"none\"\n}\n" +
			"file \"/etc/sum\" {\n  content = \"${data.command.sum.stdout}\\n\"\n  mode = \"0600\"\n}\n" +
			"check \"command\" {\n  run = [\"sh\", \"-c\", \"echo $SECRET | cksum | cmp - /etc/sum\"]\n" + env + "\n}\n")
	}
	declare("${data.secret.db.value}", "")
	m.Golem(1, "validate", machine.Site)
	cure := harness.Cures(t, m.Golem(1, machine.ApplySite...).Stderr)[0]
	m.Must("test", "!", "-e", "/run/asked")
	declare("$SECRET", cure)
	said := m.Apply("--verbose").Stdout + m.Golem(0, "check").Stdout
	secret := strings.TrimSpace(m.Golem(0, "secret", "db").Stdout)
	m.Holds("/etc/sum", m.Sh("echo '"+secret+"' | cksum"))
	harness.Hides(t, secret, said+m.Golem(0, "state", "export").Stdout)

	m.Declare("command \"guarded\" {\n  run = \"true\"\n  unless = \"touch /run/guard ${sensitive(\"/run/correct-horse\")}\"\n}\n")
	m.Golem(1, "plan", machine.Site)
	m.ApplyFails(1)
	m.Must("test", "!", "-e", "/run/guard")

	const process = "process \"nap\" { command = [\"/bin/sh\", \"-c\", \"sleep infinity; true\", %s] }\n"
	m.Declare(fmt.Sprintf(process, `"correct-horse"`))
	m.Apply()
	m.Declare(fmt.Sprintf(process, `sensitive("correct-horse")`))
	m.Apply()
	status := m.Golem(3, "status").Stdout
	harness.SaysAll(t, status, `process:nap: "command" has a secret`, "env = { SECRET =")
	harness.Hides(t, "correct-horse", status)
	m.Destroy()
}

func testAGuardDoesNotSkipANewPassword(_ *testing.T, m *machine.Machine) {
	m.Write("/etc/logins", "older than the scroll")
	for version := 1; version <= 2; version++ {
		m.Declare(fmt.Sprintf("data \"secret\" \"anna\" { version = %d }\n", version) +
			"command \"anna\" {\n  run = \"cat >/etc/logins\"\n  stdin = data.secret.anna.value\n  unless = \"test -s /etc/logins\"\n  capture = true\n}\n")
		m.Apply()
	}
	m.Holds("/etc/logins", strings.TrimSpace(m.Golem(0, "secret", "anna").Stdout))
	m.Destroy()
	m.Holds("/etc/logins", "older than the scroll")
	m.Must("rm", "/etc/logins")
}

func testAnUndoSparesDataThatGolemDidNotMake(t *testing.T, m *machine.Machine) {
	const rows = "/srv/wiki/rows"
	declare := func(leafName, name, run, undo, more string) {
		m.Declare(leaf(leafName, fmt.Sprintf("command %q {\n  run = %s\n  undo = %s\n%s\n}\n", name, run, undo, more)))
	}
	const create, remove = `"mkdir /srv/wiki"`, `"rm -r /srv/wiki"`
	m.Write(rows, "older than the scroll")
	for _, more := range []string{"", "retry = true", `env = { PASSWORD = sensitive("correct-horse") }`} {
		declare("wiki", "wiki", create, remove, more)
		harness.Says(t, m.ApplyFails(3), "has not run its undo")
		m.Holds(rows, "older than the scroll")
	}
	m.Must("rm", "-r", "/srv/wiki")
	declare("wiki", "wiki", create, remove, "")
	m.Apply()
	m.Write(rows, "written since")

	declare("wiki", "wiki", `["mkdir", "-p", "/srv/wiki"]`, `["rm", "-rf", "--", "/srv/wiki"]`, "")
	harness.Says(t, m.ApplyFails(1), "would first run the undo")
	harness.Says(t, m.Golem(3, "status").Stdout, "golem plan "+machine.Site)
	for _, leafName := range []string{"wiki", "pages"} {
		declare(leafName, "pages", create, remove, "")
		m.ApplyFails(1)
		m.Holds(rows, "written since")
	}
	harness.Says(t, m.Golem(1, append(machine.ApplySite, "--json")...).Stdout, `moved_from = \"command:wiki\"`)
	cures := harness.Cures(t, m.Golem(1, "plan", machine.Site).Stderr)
	declare("pages", "pages", create, remove, cures[0])
	m.Apply()
	m.Holds(rows, "written since")
	declare("pages", "articles", create, remove, cures[1])
	m.Apply()
	m.Sh("test -d /srv/wiki -a ! -e " + rows)
	m.Destroy()
}
