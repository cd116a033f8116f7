package databases

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// These rules are about what a user can do.
var (
	rightsRules = []dbRule{
		{"AUserCanDoWhatTheLastPlanSaid", testAUserCanDoWhatTheLastPlanSaid},
		{"APlanWithoutChangesNamesRightsBeyondTheDeclared", testAPlanWithoutChangesNamesRightsBeyondTheDeclared},
		{"ALowerLevelIsTrueAfterALostJournal", testALowerLevelIsTrueAfterALostJournal},
		{"AClosedUsersViewsAndTriggersKeepWorking", testAClosedUsersViewsAndTriggersKeepWorking},
		{"AMarkedDatabaseWarnsOfANewSecretAfterALostJournal", testAMarkedDatabaseWarnsOfANewSecretAfterALostJournal},
		{"AUserGoesInTheRunThatPurgesItsObjects", testAUserGoesInTheRunThatPurgesItsObjects},
	}
	postgresRightsRules = []dbRule{
		{"AMembershipOfAnotherGrantorStaysAndIsNamed", testAMembershipOfAnotherGrantorStaysAndIsNamed},
		{"AllMaintainsTables", testAllMaintainsTables},
	}
	mariaRightsRules = []dbRule{
		{"ThePlanWarnsOfAClosedUserThatHidesItsSuccessor", testThePlanWarnsOfAClosedUserThatHidesItsSuccessor},
		{"ANameThatIsTooLongForAGrantIsRefusedAtPlan", testANameThatIsTooLongForAGrantIsRefusedAtPlan},
	}
)

func TestRightsOnPostgreSQL(t *testing.T) {
	tryOnPostgreSQL(t, rightsRules, postgresRightsRules)
}

func TestRightsOnMariaDB(t *testing.T) {
	tryOnMariaDB(t, rightsRules, mariaRightsRules)
}

// userWith declares a user with a level on shop; "" is none.
func userWith(name, level string) string {
	grants := ""
	if level != "" {
		grants = fmt.Sprintf("grants = { shop = %q }\n", level)
	}
	return fmt.Sprintf("database_user %q {\npassword = \"pw\"\n%s}\n", name, grants)
}

// foundShop creates the database shop with a table, in which not everybody may create tables.
func (h dbHost) foundShop() {
	h.admin("CREATE DATABASE shop")
	h.in("shop", h.of("REVOKE CREATE ON SCHEMA public FROM PUBLIC;", "")+oneOrder)
}

func (h dbHost) loseJournal() { h.Sh("rm -rf /var/lib/golem") }

func testAPlanWithoutChangesNamesRightsBeyondTheDeclared(t *testing.T, h dbHost) {
	h.foundShop()
	h.scroll(userWith("ann", "read"))
	h.Apply()
	if warned := h.warnedPrivileges(); warned != "" {
		t.Errorf("it warns of a user that has only golem's grant: %s", warned)
	}
	h.in("shop", h.of("GRANT DELETE ON orders TO ann", "GRANT DELETE ON orders TO ann@localhost; GRANT GRANT OPTION ON shop.* TO ann@localhost"))
	for _, said := range []string{h.Plan("--detailed-exitcode"), h.Apply().Stdout} {
		harness.SaysAll(t, said, "No changes.", `database_user:ann`, `It can do more than "read" on shop: DELETE`+h.of(",", " and 1 more,"))
	}
	if said := h.Apply("--quiet"); said.Stdout+said.Stderr != "" {
		t.Errorf("a quiet apply without changes says:\n%s%s", said.Stdout, said.Stderr)
	}
	said := h.Golem(3, "status").Stdout
	t.Log(said)
	harness.SaysAll(t, said, `it can do more than "read" on shop: DELETE`, `"shop" = "all"`)
	h.scroll(userWith("ann", "all"))
	h.Apply()
	harness.Hides(t, "can do more", h.Run("golem", "status").Stdout)
}

func testALowerLevelIsTrueAfterALostJournal(t *testing.T, h dbHost) {
	h.foundShop()
	h.scroll(userWith("ann", "all"))
	h.Apply()
	h.loseJournal()
	h.Apply()
	h.scroll(userWith("ann", "read"))
	said := h.shown(h.Apply().Stdout)
	if h.engine == "mariadb" { // its grants bear no mark
		harness.SaysAll(t, said, "keeps all on shop", `It can do more than "read" on shop: INSERT, UPDATE, DELETE, CREATE, ALTER, DROP and`)
		return
	}
	harness.Says(t, said, "all → read on shop")
	h.mayNot("ann", "pw", "shop", "DELETE FROM orders")
	h.loseJournal()
	h.scroll(userWith("ann", ""))
	harness.Says(t, h.Apply().Stdout, "revokes read on shop")
	h.mayNot("ann", "pw", "shop", "SELECT * FROM orders")
}

func testAMarkedDatabaseWarnsOfANewSecretAfterALostJournal(t *testing.T, h dbHost) {
	const warning = "this run sets a new secret"
	h.scroll("data \"secret\" \"db\" {}\ndatabase_user \"ann\" {\npassword = data.secret.db.value\n}\ndatabase \"shop\" {\n}\n")
	if said := h.Apply().Stdout; strings.Contains(said, warning) {
		t.Errorf("the first apply warns:\n%s", said)
	}
	h.loseJournal()
	harness.SaysAll(t, h.Plan(), "database:shop"+h.of("", ":mariadb")+" has golem's mark", warning, "golem state restore")
}

func testAClosedUsersViewsAndTriggersKeepWorking(t *testing.T, h dbHost) {
	h.foundShop()
	app, sorts := userWith("app", "write"), h.of("views", "triggers and views")
	h.scroll(app + userWith("mig", "all"))
	h.Apply()
	h.may("mig", "pw", "shop", "CREATE VIEW menu AS SELECT item FROM orders;"+
		h.of("", "CREATE TRIGGER loud BEFORE INSERT ON orders FOR EACH ROW SET NEW.item = UPPER(NEW.item)"))
	works := func() {
		t.Helper()
		h.may("app", "pw", "shop", "INSERT INTO orders VALUES ('milk'); SELECT * FROM menu")
	}
	h.scroll(app + userWith("mig", ""))
	harness.Says(t, h.shown(h.Plan()), "Its "+sorts+" in shop run with its rights, and may fail")

	open := h.Catalogs()
	h.scroll(app + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.sameCatalog("after a failed removal", open)
	h.scroll(app)
	harness.Says(t, h.shown(h.Apply().Stdout), "because it owns objects in shop; it keeps its grants on shop for its "+sorts)
	h.mayNot("mig", "pw", "shop", "SELECT 1")
	works()

	closed := h.Catalogs()
	h.scroll(app + userWith("mig", "read") + machine.FailingCheck)
	harness.Says(t, h.Golem(3, machine.ApplySite...).Stdout, "all → read on shop") // the grants are still golem's
	h.sameCatalog("after a failed leaf", closed)
	works()

	h.scroll(app + userWith("mig", "all"))
	h.Apply()
	if h.engine == "mariadb" {
		h.scroll(app + strings.Replace(userWith("mig", "all"), "{\n", "{\nhost = \"10.0.0.%\"\n", 1))
		h.Apply()
		works()
		h.scroll(app + userWith("mig", "all"))
		h.Apply()
	}
	h.in("shop", "DROP VIEW menu;"+h.of("", "DROP TRIGGER loud"))
	harness.Says(t, h.Destroy().Stdout, "2 removed")
}

func testAUserGoesInTheRunThatPurgesItsObjects(t *testing.T, h dbHost) {
	empty := h.Catalogs()
	h.scroll("scroll \"data\" {\ndatabase \"shop\" {\npurge = true\n}\n}\nscroll \"users\" {\n" + userWith("mig", "") + userWith("app", "all") + "}\n")
	h.Apply()
	h.may("app", "pw", "shop", oneOrder+"CREATE VIEW menu AS SELECT item FROM orders")
	h.in("shop", h.of("CREATE VIEW one AS SELECT 1; ALTER VIEW one OWNER TO mig", "CREATE DEFINER = mig@localhost PROCEDURE one() DO 1"))
	harness.Says(t, h.Destroy().Stdout, "3 removed")
	h.sameCatalog("after the purge", empty)
}

func testAMembershipOfAnotherGrantorStaysAndIsNamed(t *testing.T, h dbHost) {
	h.foundShop()
	h.scroll(userWith("lead", "all") + userWith("ann", "all"))
	h.Apply()
	h.admin("GRANT golem_all_shop TO lead WITH ADMIN OPTION; SET ROLE lead; GRANT golem_all_shop TO ann")
	h.scroll(userWith("lead", "read") + userWith("ann", "read"))
	said := h.shown(h.Apply().Stdout)
	harness.SaysAll(t, said, "keeps all on shop", `It can do more than "read" on shop`, "golem_all_shop has a grant on")
	h.may("lead", "pw", "shop", "DELETE FROM orders")
	if machine.IsDebian13OrNewer { // before PostgreSQL 16, the second grant of a membership does nothing
		h.may("ann", "pw", "shop", "DELETE FROM orders")
		h.admin("REVOKE golem_all_shop FROM ann GRANTED BY lead")
		harness.Says(t, h.Apply().Stdout, "all → read on shop")
	}
	h.mayNot("ann", "pw", "shop", "DELETE FROM orders")
	harness.Says(t, h.Plan(), "No changes.")
}

func testAllMaintainsTables(t *testing.T, h dbHost) {
	if !machine.IsDebian13OrNewer {
		t.Skip("PostgreSQL has MAINTAIN since 17")
	}
	h.foundShop()
	h.scroll(userWith("ann", "all"))
	h.Apply()
	h.in("shop", "REVOKE MAINTAIN ON orders FROM golem_all_shop") // as an earlier golem left it
	harness.SaysAll(t, h.Apply().Stdout, "all does not cover all of shop", "1 repaired")
	h.in("shop", "CREATE TABLE later (id int)")
	h.may("ann", "pw", "shop", "REINDEX TABLE orders; REINDEX TABLE later")
}

func testThePlanWarnsOfAClosedUserThatHidesItsSuccessor(t *testing.T, h dbHost) {
	h.foundShop()
	local := userWith("mig", "all")
	anywhere := strings.Replace(local, `"mig" {`, "\"any\" {\nname = \"mig\"\nhost = \"%\"", 1)
	h.scroll(local)
	h.Apply()
	h.may("mig", "pw", "shop", "CREATE VIEW menu AS SELECT item FROM orders")
	h.scroll(anywhere)
	harness.Says(t, h.Apply().Stdout, "MariaDB prefers this closed user to mig@%, so mig cannot log in from localhost")
	h.mayNot("mig", "pw", "shop", "SELECT 1")
	h.scroll(anywhere + local)
	h.Apply()
	h.may("mig", "pw", "shop", "SELECT * FROM menu")
}

func testANameThatIsTooLongForAGrantIsRefusedAtPlan(t *testing.T, h dbHost) {
	scroll := func(name string) string {
		return fmt.Sprintf("database %q {\n}\ndatabase_user \"ann\" {\npassword = \"pw\"\ngrants = { %[1]s = \"all\" }\n}\n", name)
	}
	fits := strings.Repeat("abcdefg_", 7) + "z"
	h.refuses(scroll(fits+"z"), "Name is too long for a grant", "65 characters")
	h.scroll(scroll(fits))
	h.Apply()
	h.may("ann", "pw", fits, oneOrder)
	harness.Says(t, h.Destroy().Stdout, "1 removed")
}
