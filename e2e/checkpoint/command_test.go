package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// declareMigration declares a service, and a script that migrates some data.
func declareMigration(m *machine.Machine, script string, data ...string) {
	m.T.Helper()
	m.Declare(patient + fmt.Sprintf(`file "/etc/migration" { content = %q }
command "migrate" {
  run          = ["sh", "-e", "/etc/migration"]
  triggered_by = ["file:/etc/migration"]
  checkpoint   = ["%s"]
}
process "shop" { command = ["sleep", "infinity"] }
`, script, strings.Join(data, `", "`)))
}

func TestACommandsDataRollsBack(t *testing.T) {
	t.Parallel()
	machine.BootServers(t).Rules(
		machine.Rule{Name: "AMigrationOnMariaDBRollsBackWithItsRows", Test: migratesMariaDB},
		machine.Rule{Name: "BadInputGetsOneMessageBeforeAnythingStops", Test: refusesBadInput},
		machine.Rule{Name: "ACopyIsRootsAloneAndFollowsNoLink", Test: keepsCopiesPrivate},
	)
}

func migratesMariaDB(t *testing.T, m *machine.Machine) {
	const key = "database:shop:mariadb"
	sql := func(text string) string { return m.SQL("mariadb", "shop", text) }
	migration := func(text string) string { return "mariadb shop -e '" + text + "'" }
	m.StartServer("mariadb")
	m.SQL("mariadb", "mysql", "CREATE DATABASE shop")
	first := migration("CREATE TABLE IF NOT EXISTS orders (id int, note text)")
	declareMigration(m, first, key)
	m.Apply()
	sql("INSERT INTO orders VALUES (1, 'gift'); CREATE VIEW ids AS SELECT id FROM orders")

	pid := m.PID("shop.service")
	declareMigration(m, migration("ALTER TABLE orders DROP note"), key)
	harness.Says(t, m.Apply().Stdout, "takes a checkpoint first: "+key+" (")
	same(t, "the service's process after a dump", m.PID("shop.service"), pid)
	sql("INSERT INTO orders VALUES (2)")
	m.Sh(`mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
systemctl start ssh; ssh-keyscan localhost 127.0.0.1 >known_hosts 2>/dev/null`)
	harness.Says(t, rollBack(m, 1, "--data", "--on", "localhost,127.0.0.1"), "take one host")
	harness.SaysAll(t, rollBack(m, 0, "--data", "--on", "localhost"), "data goes back to today", "golem --on localhost rollback --data-from 3")
	same(t, "the rows", sql("SELECT * FROM orders; SELECT * FROM ids"), "1 gift 1")
	m.Holds("/etc/migration", first)
	m.Is("shop.service active")

	declareMigration(m, migration("ALTER TABLE orders DROP note; SELECT missing"), key)
	harness.Says(t, m.ApplyFails(3), "golem rollback --data")
	m.ApplyFails(3)
	harness.SaysAll(t, rollBack(m, 1, "--data"), "several attempts", "--data-from 4", "--data-from 5")
	report := harness.ReportOf(t, harness.NewValidator(), rollBack(m, 0, "--data-from", "4", "--json"))
	harness.SaysAll(t, fmt.Sprint(report["checkpoints"]), "action:restore", "kept_as:6")
	same(t, "the rows after half a migration", sql("SELECT * FROM orders"), "1 gift")

	declareMigration(m, first, key)
	m.Settled()
	same(t, "the databases", m.SQL("mariadb", "mysql", "SHOW DATABASES LIKE '%shop%'; SHOW DATABASES LIKE 'golem%'"), "shop")
	if m.Exists("/var/backups/mariadb") {
		t.Error("the displaced data lies outside its checkpoint")
	}
}

func refusesBadInput(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /srv/small; mount -t tmpfs -o size=10m,mode=755 small /srv/small; mkdir /srv/small/data; echo 1 >/srv/small/data/schema")
	defer m.Run("umount", "/srv/small")
	declareMigration(m, "true", "/srv/small/data")
	m.Apply()
	pid := m.PID("shop.service")

	m.StartServer("mariadb")
	declareMigration(m, "true", "database:elsewhere:mariadb")
	harness.Says(t, m.ApplyFails(1), "cannot copy a database on another host")
	declareMigration(m, "true", "postgres://db.example/shop")
	harness.Says(t, m.ApplyFails(1), "cannot copy a database on another host")

	m.Sh("head -c 5m /dev/urandom >/srv/small/data/large")
	declareMigration(m, "echo 2 >/srv/small/data/schema", "/srv/small/data")
	harness.SaysAll(t, m.ApplyFails(1), "there is no room in /srv/small/.golem-checkpoints", "checkpoint = []")
	m.Holds("/srv/small/data/schema", "1\n")
	m.Apply("--no-checkpoint")
	m.Holds("/srv/small/data/schema", "2\n")
	harness.SaysAll(t, rollBack(m, 1, "--data"), "has no checkpoint", "--data-from 1")
	same(t, "the service's process", m.PID("shop.service"), pid)

	m.Sh("truncate --size 3M /srv/small/data/large")
	declareMigration(m, "echo 3 >/srv/small/data/schema", "/srv/small/data")
	m.Apply()
	pid = m.PID("shop.service")
	harness.Says(t, rollBack(m, 1, "--data"), "there is no room")
	last := checkpoints(m)[1]
	m.Golem(0, "backups", "delete", "--all")
	harness.Says(t, m.Golem(0, "state", "prune", "--secrets").Stdout, "2 checkpoints")
	harness.Says(t, m.Golem(0, "backups", "list").Stdout, last.ID)
	harness.Says(t, m.Golem(0, "backups", "delete", last.ID).Stdout, "Deleted 1 checkpoint.")
	harness.Says(t, rollBack(m, 1, "--data-from", fmt.Sprint(last.Revision)), "has no checkpoint, or it was deleted")
	same(t, "the service's process", m.PID("shop.service"), pid)
}

// keepsCopiesPrivate has its data at the top of a file system, so the copies lie on another one.
func keepsCopiesPrivate(t *testing.T, m *machine.Machine) {
	const describe = `cd /srv/disk; find . -printf '%p %y %m %U %l %n %s\n' | grep -v ' d ' | sort; find . -type d -printf '%p %m %U\n' | sort`
	m.Sh(`mkdir /srv/disk; mount -t tmpfs -o size=20m,mode=750,uid=nobody disk /srv/disk; cd /srv/disk
mkdir -m 700 empty; echo rows >rows; ln rows twin; ln -s /etc/ssh keys; mkfifo pipe; truncate --size 1G sparse; chown -h nobody rows keys empty`)
	defer m.Run("umount", "/srv/disk")
	before := m.Sh(describe)
	declareMigration(m, "true", "/srv/disk/keys/sub")
	harness.Says(t, m.ApplyFails(1), "is not root's, so golem does not follow it")
	declareMigration(m, "true", "/srv/disk")
	m.Apply()
	declareMigration(m, "cd /srv/disk; rm -r empty twin keys; ln -s /etc/ssh empty; echo newer >rows", "/srv/disk")
	m.Apply()
	ssh := m.Sh("ls -li /etc/ssh")
	rollBack(m, 0, "--data")
	same(t, "the data", m.Sh(describe), before)
	same(t, "the target of the links", m.Sh("ls -li /etc/ssh"), ssh)
	same(t, "the copies", m.Sh("stat -c '%a %U' "+catalog+"; find "+catalog+" -name 'ssh*'; cat "+catalog+"/c3/0/rows"), "700 root newer")
}
