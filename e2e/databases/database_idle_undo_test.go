package databases

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// deafClient stands in for psql or mariadb. Once /run/deaf exists, it drops all input that would change the server, and exits 0.
const deafClient = `#!/bin/bash
[ -e /run/deaf ] || exec -a "$0" "$0.real" "$@"
input=$(cat)
grep -qE '^(CREATE|ALTER|DROP|GRANT|REVOKE|SET PASSWORD) ' <<<"$input" || exec -a "$0" "$0.real" "$@" <<<"$input"
`

// deafensAndFails is a check that fails its leaf, after it has made the client deaf.
const deafensAndFails = "check \"command\" {\n run = [\"sh\", \"-c\", \"touch /run/deaf; exit 1\"]\n timeout = \"1s\"\n}\n"

func TestAnUndoThatPostgreSQLNeverGetsIsNotCalledComplete(t *testing.T) {
	tryOnPostgreSQL(t, idleUndoRules, []dbRule{{"AFailedClusterIsNamedInTheHint", testAFailedClusterIsNamedInTheHint}})
}

func TestAnUndoThatMariaDBNeverGetsIsNotCalledComplete(t *testing.T) { tryOnMariaDB(t, idleUndoRules) }

var idleUndoRules = []dbRule{
	{"DatabaseOfAFailedLeaf", idleUndo("database", failLeaf)},
	{"UserOfAFailedLeaf", idleUndo("database_user", failLeaf)},
	{"DestroyedDatabase", idleUndo("database", destroyScroll)},
	{"DestroyedUser", idleUndo("database_user", destroyScroll)},
}

// idleUndo returns the rule for one kind and one way to undo it.
func idleUndo(kind string, undo func(h dbHost, scroll string) harness.Answer) func(*testing.T, dbHost) {
	return func(t *testing.T, h dbHost) {
		client := h.of("/usr/lib/postgresql/"+machine.PostgreSQLVersion()+"/bin/psql", "/usr/bin/mariadb")
		h.Must("mv", client, client+".real")
		defer h.Sh("rm -f /run/deaf; mv " + client + ".real " + client)
		h.Write(client, deafClient)
		h.Must("chmod", "755", client)
		harness.NotCalledUndone(t, undo(h, kind+" \"shop\" {\n}\n").Stdout, "shop")
	}
}

func failLeaf(h dbHost, scroll string) harness.Answer {
	h.scroll(scroll + deafensAndFails)
	return h.Golem(3, machine.ApplySite...)
}

func destroyScroll(h dbHost, scroll string) harness.Answer {
	h.scroll(scroll)
	h.Apply()
	h.Write("/run/deaf", "")
	return h.Golem(3, "destroy", "--auto-approve", machine.Site)
}

func testAFailedClusterIsNamedInTheHint(t *testing.T, h dbHost) {
	unit := machine.ServerUnit(h.engine)
	h.Sh("echo 'no such setting' >>$(ls /etc/postgresql/*/main/postgresql.conf); ! systemctl restart " + unit)
	h.stopsOnlyItsLeaf("is not running", "journalctl -e -u "+unit)
}
