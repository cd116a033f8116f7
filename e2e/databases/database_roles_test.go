package databases

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// roleRules are about member_of, and hold for both engines.
var roleRules = []dbRule{
	{"OnlyGolemsMembershipsAreRevoked", testOnlyGolemsMembershipsAreRevoked},
	{"AnUnknownRoleGetsOneMessageBeforeAnyChange", testAnUnknownRoleGetsOneMessageBeforeAnyChange},
	{"AKillAtAnyChangeLosesNoUndo", testAKillAtAnyChangeLosesNoUndo},
}

func TestMembershipsOnPostgreSQL(t *testing.T) {
	tryOnPostgreSQL(t, roleRules, []dbRule{
		{"AUserGoesWithItsLastMember", testAUserGoesWithItsLastMember},
		{"ThePlanNamesAnUnknownRoleDespiteEarlierChanges", testThePlanNamesAnUnknownRoleDespiteEarlierChanges},
	})
}

func TestMembershipsOnMariaDB(t *testing.T) { tryOnMariaDB(t, roleRules) }

// createRoles creates the roles staff and audit, and the user ann, who is a member of staff.
func (h dbHost) createRoles() {
	h.admin("CREATE ROLE staff; CREATE ROLE audit; " + h.of("CREATE USER ann; GRANT staff TO ann", "CREATE USER ann@localhost; GRANT staff TO ann@localhost"))
	if h.engine == "mariadb" { // DROP USER, with which the next rule begins, drops no role
		h.T.Cleanup(func() { h.admin("DROP ROLE IF EXISTS staff, audit") })
	}
}

// hasMembers wants these memberships of ann and bob, like "ann:staff".
func (h dbHost) hasMembers(when, want string) {
	h.T.Helper()
	rows := h.admin(h.of("SELECT member::regrole || ':' || roleid::regrole FROM pg_auth_members WHERE member >= 16384 ORDER BY 1",
		"SELECT CONCAT(User, ':', Role) FROM roles_mapping WHERE User <> 'root' ORDER BY 1"))
	if got := strings.Join(strings.Fields(rows), " "); got != want {
		h.T.Errorf("%s, the memberships are %q, want %q", when, got, want)
	}
}

func membersScroll(roles string) string {
	return fmt.Sprintf("database_user \"ann\" {\nmember_of = [%s]\n}\ndatabase_user \"bob\" {\nmember_of = [%[1]s]\n}\n", roles)
}

func testOnlyGolemsMembershipsAreRevoked(t *testing.T, h dbHost) {
	h.createRoles()
	found := h.Catalogs()
	h.scroll(membersScroll(`"staff", "audit"`) + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.hasMembers("after a failed leaf", "ann:staff")

	h.scroll(membersScroll(`"staff", "audit"`))
	harness.SaysAll(t, h.Apply().Stdout, "change becomes a member of audit", "without a password; a member of audit and staff")
	const all = "ann:audit ann:staff bob:audit bob:staff"
	h.hasMembers("after the apply", all)
	harness.Says(t, h.Plan(), "No changes.")

	h.admin("REVOKE audit FROM " + h.of("bob", "bob@localhost"))
	harness.Says(t, h.Apply().Stdout, "1 repaired")

	h.scroll(membersScroll(""))
	harness.Says(t, h.Apply().Stdout, "is no longer a member of audit and staff")
	h.hasMembers("without member_of", "ann:staff")
	h.Golem(0, "rollback", "--auto-approve", "--name", "web")
	h.hasMembers("after the rollback", all)

	h.Declare("file \"/srv/other\" { content = \"\" }\n" + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.hasMembers("after a failed removal", all)
	h.Destroy()
	h.hasMembers("after destroy", "ann:staff")
	h.sameCatalog("after destroy", found)

	h.scroll(membersScroll(`"audit"`))
	h.Apply()
	h.admin("GRANT staff TO " + h.of("bob", "bob@localhost"))
	harness.Says(t, h.Destroy().Stdout, "it stays, and cannot log in, because it has grants that golem did not give")
	h.hasMembers("after somebody's grant", "ann:staff bob:staff")
}

func testAnUnknownRoleGetsOneMessageBeforeAnyChange(t *testing.T, h dbHost) {
	const user = "database_user \"bob\" {\nmember_of = [\"satff\", \"auidt\"]\n}\n"
	found := h.Catalogs()
	h.scroll("file \"/srv/touched\" { content = \"\" }\nprocess \"idle\" { command = [\"sleep\", \"9999\"] }\n" + user)
	said := h.Golem(1, machine.ApplySite...).Stderr
	harness.Says(t, said, `does not have the roles "auidt" and "satff". Check the name`)
	if strings.Count(said, "Error:") != 1 || h.Exists("/srv/touched") {
		t.Errorf("want one message and no change:\n%s", said)
	}
	h.sameCatalog("after the refusal", found)

	// A command in the same leaf may create the role.
	client := h.of(`"runuser", "-u", "postgres", "--", "psql", "-c"`, `"mariadb", "-e"`)
	h.scroll(fmt.Sprintf("command \"role\" {\nrun = [%s, \"CREATE ROLE made\"]\nundo = [%[1]s, \"DROP ROLE made\"]\n}\n", client) +
		"database_user \"bob\" {\nmember_of = [\"made\"]\n}\n")
	harness.Says(t, h.Apply().Stdout, `golem has not found the role "made"`)
	h.hasMembers("after the command", "bob:made")
	h.Destroy()
	h.sameCatalog("after destroy", found)
}

// killingClient stands in for a client program. After the n-th call that grants, revokes, creates or drops, it waits
// for runKilledAt to kill golem.
const killingClient = `#!/bin/sh
input=$(cat)
printf '%%s\n' "$input" | /usr/bin/%s "$@" || exit
if printf '%%s\n' "$input" | grep -Eq '^(GRANT|REVOKE|CREATE|DROP) '; then
	echo >>/tmp/changes
	[ "$(wc -l </tmp/changes)" != "$(cat /tmp/kill-at)" ] || { echo killed >/tmp/kill-at; echo >/tmp/dying; while test -s /tmp/dying; do sleep .05; done; }
fi
`

// runKilledAt kills a run after the n-th change of the server. It reports whether the run had so many.
func (h dbHost) runKilledAt(n int, args ...string) bool {
	h.T.Helper()
	h.Sh(fmt.Sprintf("cd /tmp; rm -f changes kill-at dying; echo %d >kill-at; touch changes dying; chmod 666 changes kill-at dying", n))
	h.Must(append([]string{"sh", "-c", `golem "$@" >/dev/null 2>&1 &
while kill -0 $! && ! test -s /tmp/dying; do sleep .05; done
kill -KILL $!; wait; : >/tmp/dying`, "sh"}, args...)...)
	wasKilled := h.Read("/tmp/kill-at") == "killed\n"
	h.Sh("echo 0 >/tmp/kill-at")
	return wasKilled
}

func testAKillAtAnyChangeLosesNoUndo(t *testing.T, h dbHost) {
	h.createRoles()
	found, program := h.Catalogs(), h.of("psql", "mariadb")
	h.Write("/opt/killing/"+program, fmt.Sprintf(killingClient, program))
	h.Sh("chmod 755 /opt/killing/" + program)
	h.scroll(membersScroll(`"staff", "audit"`))
	const changes = 4 // of an apply, and of a destroy: one user and three memberships
	for _, n := range steady.Some(t, 2*changes, 2) {
		args := machine.ApplySite
		if n >= changes {
			h.Apply()
			args = machine.DestroySite
		}
		when := fmt.Sprintf("after a kill at change %d of the %s", n%changes+1, args[0])
		h.Must("cp", "/opt/killing/"+program, "/usr/local/bin")
		if !h.runKilledAt(n%changes+1, args...) {
			t.Errorf("%s, golem still ran", when)
		}
		h.Must("rm", "/usr/local/bin/"+program)
		h.Apply()
		h.hasMembers(when+" and an apply", "ann:audit ann:staff bob:audit bob:staff")
		h.Destroy()
		h.hasMembers(when+" and a destroy", "ann:staff")
		h.sameCatalog(when, found)
	}
}

func testAUserGoesWithItsLastMember(t *testing.T, h dbHost) {
	const shop, member = "database_user \"shop\" {\n}\n", "database_user \"shop_b\" {\nmember_of = [\"shop\", \"pg_monitor\"]\n}\n"
	found := h.Catalogs()
	h.scroll(member + shop)
	harness.Says(t, h.Golem(1, machine.ApplySite...).Stderr, "database_user:shop is declared after this user")

	h.scroll(shop + member)
	h.Apply()
	h.hasMembers("after the apply", "shop_b:pg_monitor shop_b:shop")
	harness.Says(t, h.Destroy().Stdout, "2 removed")
	h.sameCatalog("after destroy", found)

	h.Apply()
	h.admin("CREATE ROLE eve IN ROLE shop")
	harness.Says(t, h.Destroy().Stdout, "it stays, and cannot log in, because it has the member eve")
}

func testThePlanNamesAnUnknownRoleDespiteEarlierChanges(t *testing.T, h dbHost) {
	const command = "command \"first\" { run = [\"true\"] }\n"
	h.scroll(command + "database_user \"bob\" {\nmember_of = [\"pg_monitr\"]\n}\n")
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, `does not have the role "pg_monitr"`)

	unit := machine.ServerUnit(h.engine)
	h.Must("systemctl", "stop", unit)
	defer h.Must("systemctl", "start", unit)
	const shop, member = "database_user \"shop\" {\n}\n", "database_user \"bob\" {\nmember_of = [\"pg_monitor\", \"shop\", \"satff\"]\n}\n"
	h.scroll(command + shop + member)
	harness.Says(t, h.Plan(), `golem has not found the role "satff".`)
	h.scroll(command + member + shop)
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, "database_user:shop is declared after this user")
}
