package effect

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestATableOfPostfixMustBeBuilt(t *testing.T) {
	t.Parallel()
	m := machine.LargeServerHost(t)
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends postfix 2>&1; postconf inet_protocols=ipv4; systemctl restart postfix")
	const (
		source  = "/etc/postfix/virtual"
		usesIt  = "entry \"maps\" {\npath = \"/etc/postfix/main.cf\"\nkey = \"virtual_alias_maps\"\nvalue = \"hash:" + source + "\"\n}"
		postfix = `service "postfix" { reload_on = ["/etc/postfix"] }`
		// connects waits for the greeting, by which time Postfix has tried to open its tables.
		connects = `check "command" { run = ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/25; read -r <&3; journalctl --sync"] }`
	)

	// A table that nothing builds is refused.
	declare(m, noWatch, file(source, "info@localhost root\n"), usesIt, postfix)
	block := refused(m, source+".db, which this run does not build")

	// If Postfix logs that it cannot open the table, the leaf fails.
	declare(m, fullWatch, file(source, "info@localhost root\n"), idleHandler(source), usesIt, postfix, connects)
	harness.SaysAll(t, m.ApplyFails(3), "open database "+source+".db", "runs postmap")

	// Otherwise the table is not in effect.
	declare(m, noWatch+`ignore_checks = ["log:postfix"]`, file(source, "info@localhost root\n"), idleHandler(source), usesIt, postfix)
	apply(m, 3).warns(source + ".db, which is missing")
	m.Sh(failingStatus(m).warns(source + ".db, which is missing").NotInEffect[0].Fix)
	status(m).warns()

	declare(m, noWatch, file(source, "info@localhost nobody\n"), idleHandler(source), usesIt, postfix)
	apply(m, 3).warns("is older than its source")
	failingStatus(m).warns("is older than its source")

	// The suggested block builds the table, now and after each change.
	for _, user := range []string{"nobody", "daemon"} {
		declare(m, shortWatch, file(source, "info@localhost "+user+"\n"), usesIt, block, postfix, connects)
		plan(m).warns()
		apply(m, 0).warns().quotes()
		harness.Says(t, m.Must("postmap", "-q", "info@localhost", source), user)
		status(m).warns()
	}

	// The undo of a failed leaf and a rollback both leave a table that is in effect.
	declare(m, noWatch+"retry { max_attempts = 1 }", file(source, "info@localhost bin\n"), usesIt, block, postfix,
		`check "command" { run = ["sh", "-c", "! grep bin `+source+`"] }`)
	apply(m, 3).warns()
	ask(m, 3, "status", "status").warns()
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	ask(m, 3, "status", "status").warns() // the last apply is still a failed one
	recipient := m.Must("postmap", "-q", "info@localhost", source)
	ask(m, 0, "report", machine.DestroySite...).warns()

	// The rollback of a destroy writes the source anew, and takes the table from the journal.
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	harness.Says(t, m.Must("postmap", "-q", "info@localhost", source), recipient)
}
