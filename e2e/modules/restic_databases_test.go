package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	lostServer = "/var/cache/lost-server"
	inSecond   = "cd /; runuser -u postgres -- psql -XAtq --port=5433 "

	// plainDatabases have no module. Their users come after the restore that creates all users.
	plainDatabases = `scroll "plain" {
  database "wiki" {
    collation  = var.restore == null ? null : "C"
    extensions = var.restore == null ? [] : ["hstore"]
  }
  database "forum" { engine = "mariadb" }
  database_user "editor" {
    password = var.restore == null ? "old" : "new"
    grants   = { wiki = "write" }
  }
  database_user "moderator" {
    engine = "mariadb"
    grants = { forum = "write" }
  }
  command "migrate" {
    run  = ["sh", "-c", "! test -e /run/broken"]
    undo = ["true"]
  }
}
`
)

// bootDataServer boots a host that has the scripts of the manual's server.
func bootDataServer(t *testing.T, store string) *machine.Machine {
	t.Helper()
	createCheapRepository(t, store+"/prod")
	m := machine.BootWithData(t, "--bind="+store+":/mnt/store")
	m.CopyTree("../testdata/lost-server", lostServer)
	return m
}

// declareDataServer declares a database module of each engine, more leaves, and the backup.
func declareDataServer(m *machine.Machine, more string) {
	m.T.Helper()
	m.Declare(hurried + "variable \"restore\" { default = null }\n" +
		use(m, "orders", "postgresql", `name = "shop"`, "private = true") + use(m, "posts", "mariadb", `name = "blog"`) + more +
		use(m, "backup", "restic", inDirectory, withPassword, "restore = var.restore", "take_over = var.restore != null",
			`ignore = ["/srv/repo", "database:cache"]`))
}

// applyRestoring applies the scroll with restore = "latest", and returns the output as one line.
func applyRestoring(m *machine.Machine, code int, flags ...string) string {
	m.T.Helper()
	a := m.Golem(code, append([]string{"apply", machine.Site, "--auto-approve", "--var", "restore=latest"}, flags...)...)
	m.T.Log(a.Stdout + a.Stderr)
	return oneLine(a.Stdout + a.Stderr)
}

func wantSameLines(m *machine.Machine, script, want string) {
	m.T.Helper()
	if diff := harness.Difference(strings.Split(want, "\n"), strings.Split(m.Sh(script), "\n")); diff != "" {
		m.T.Errorf("the data differs:\n%s", diff)
	}
}

func TestARebuiltServerHasItsFilesACLsRowsRolesAndCollations(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	const (
		listAll = "sh -e " + lostServer + "/list-files.sh; sh -e " + lostServer + "/list-databases.sh"
		leaves  = `scroll "files" {
  dataset "files" { paths = ["/var/vmail", "/srv/share"] }
  compose "notes" { content = file("compose.yaml") }
}
scroll "wiki" {
  database "wiki" {}
}
`
	)
	store := t.TempDir()
	boot := func() *machine.Machine {
		m := bootDataServer(t, store)
		declareDataServer(m, leaves)
		m.Must("cp", lostServer+"/scroll/compose.yaml", machine.Site)
		return m
	}
	old := boot()
	old.Apply()
	old.Sh("sh -e " + lostServer + "/files.sh; sh -e " + lostServer + "/databases.sh")
	old.SQL("postgresql", "wiki", "CREATE TABLE pages AS SELECT 'home'")
	old.SQL("mariadb", "blog", "ALTER DATABASE COLLATE utf8mb4_swedish_ci") // as if the new server had another default
	saved := old.Sh(listAll)
	old.SQL("mariadb", "mysql", "CREATE DATABASE cache; CREATE TABLE cache.ignored (n int)")
	old.Must("golem-restic", "run")
	old.Golem(0, "status")
	old.Cut()

	m := boot()
	m.Must("useradd", "takes-bobs-number")
	harness.Says(t, applyRestoring(m, 0, "--target", "backup"), "done")
	declareDataServer(m, strings.NewReplacer(`database "wiki"`, `database "pages"`, `compose "notes"`, `compose "memos"`).Replace(leaves))
	refused := m.Golem(1, "plan", machine.Site, "--var", "restore=latest")
	harness.SaysAll(t, oneLine(refused.Stdout+refused.Stderr), "no data postgresql-pages, but it has postgresql-wiki", "no data compose-memos, but it has compose-notes")
	declareDataServer(m, leaves)
	harness.SaysAll(t, applyRestoring(m, 0), "database:wiki create restores 1 table", "mariadb-old.20notes: 1 table")
	wantSameLines(m, listAll, saved)
	harness.Says(t, m.SQL("postgresql", "wiki", "TABLE pages"), "home")
	m.Holds("/var/log/notes-starts", "found: in the volume\n")
	harness.Says(t, applyRestoring(m, 0), "No changes")
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 2 is whole")
	m.Golem(0, "status")
}

func TestADatabasesStepRestoresItAndTheScrollWinsOverTheDump(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootDataServer(t, store)
	declareDataServer(old, plainDatabases)
	old.Apply()
	old.SQL("postgresql", "wiki", "CREATE TABLE pages AS SELECT 'home'")
	old.SQL("mariadb", "forum", "CREATE TABLE threads AS SELECT 'hello'")
	const addLocale = "localedef -i de_DE -f ISO-8859-1 de_DE; "
	old.Sh(addLocale + "pg_createcluster --start --locale=de_DE $(ls /etc/postgresql) second")
	old.Sh(inSecond + `-c 'CREATE DATABASE shop' -c '\c shop' -c 'CREATE TABLE other AS SELECT 5433'`)
	old.Must("golem-restic", "run")
	old.Cut()

	m := bootDataServer(t, store)
	declareDataServer(m, plainDatabases)
	applyRestoring(m, 0, "--target", "backup")
	m.Write("/run/broken", "")
	harness.SaysAll(t, applyRestoring(m, 3), "postgresql.5433-shop is not restored", "pg_createcluster")
	m.SQL("mariadb", "forum", "INSERT INTO threads VALUES ('since')")
	m.Sh("rm /run/broken")
	applyRestoring(m, 0, "--target", "plain")
	m.Sh("pg_createcluster --start $(ls /etc/postgresql) second")
	harness.Says(t, applyRestoring(m, 3), `declare locale "de_DE"`)
	m.Sh(addLocale + "pg_ctlcluster $(ls /etc/postgresql) second restart")
	applyRestoring(m, 0)
	harness.Says(t, applyRestoring(m, 0), "No changes")
	wantOutput(m, inSecond+"shop -c 'SELECT other.*, datcollate FROM other, pg_database WHERE datname = current_database()'", "5433|de_DE\n")
	wantOutput(m, "psql -XAt postgresql://editor:new@127.0.0.1/wiki -c 'TABLE pages'; mariadb -BN forum -e 'SELECT * FROM threads'", "home\nhello\nsince\n")

	declareDataServer(m, "")
	applyRestoring(m, 0)
	left := m.SQL("postgresql", "wiki", "SELECT to_regrole('editor')") + m.SQL("mariadb", "mysql", "SELECT User FROM user WHERE User = 'moderator'")
	if left != "" {
		t.Errorf("restored users stay after they left the scroll: %s", left)
	}
}

func TestOneDatabaseIsReplacedWhollyOrNotAtAll(t *testing.T) {
	t.Parallel()
	const list = "sh -e " + lostServer + "/list-databases.sh"
	m := bootDataServer(t, t.TempDir())
	declareDataServer(m, "")
	m.Apply()
	m.Sh("sh -e " + lostServer + "/databases.sh")
	m.SQL("mariadb", "blog", "CREATE VIEW foreign_notes AS SELECT * FROM `old notes`.notes")
	saved := m.Sh(list)
	m.Must("golem-restic", "run")

	t.Log("a failing dump costs only its own database")
	m.SQL("mariadb", "blog", "RENAME TABLE `old notes`.notes TO `old notes`.away; INSERT INTO tags (name) VALUES ('later')")
	m.SQL("postgresql", "shop", "INSERT INTO prices (name) VALUES ('later')")
	resticRefuses(m, "The dump of mariadb-blog failed", "run")
	statusFails(m, "mariadb-blog")
	harness.SaysAll(t, m.Must("golem-restic", "restic", "ls", "latest"), "postgresql-shop.dump", "mariadb-old.20notes.dump")

	t.Log("a load that fails at its very end changes nothing")
	m.SQL("mariadb", "blog", "DROP VIEW foreign_notes; RENAME TABLE `old notes`.away TO `old notes`.notes")
	later := m.Sh(list)
	m.SQL("mariadb", "old notes", "RENAME TABLE notes TO away")
	resticRefuses(m, "doesn't exist", "restore", "latest", "mariadb-blog")
	m.SQL("mariadb", "old notes", "RENAME TABLE away TO notes")
	wantSameLines(m, list, later)

	t.Log("the tables that were in use during the failed load are kept")
	harness.Says(t, m.Sh("zcat /var/backups/mariadb/blog/failed-restore-*"), "INSERT INTO `tags`")

	t.Log("the replaced rows are kept, and existing roles stay as they are")
	m.SQL("postgresql", "shop", `ALTER ROLE shop NOCREATEDB; DROP DATABASE "old notes"`)
	harness.SaysAll(t, m.Must("golem-restic", "restore", "latest", "postgresql-shop", "mariadb-blog", "postgresql-old.20notes"),
		"/var/backups/postgresql/shop/before-restore-", "/var/backups/mariadb/blog/before-restore-")
	wantSameLines(m, list, strings.Replace(saved, "\nshop|f|t|", "\nshop|f|f|", 1))
	m.Settled()
	m.Sh("golem-postgresql-restore shop /var/backups/postgresql/shop/before-*; golem-mariadb-restore blog /var/backups/mariadb/blog/before-*")
	harness.SaysAll(t, m.Sh(list), "later", "LATER")
}

func TestAKilledLoadGoesOnAndKeepsTheRowsWrittenSince(t *testing.T) {
	t.Parallel()
	store, names := t.TempDir(), map[string]string{"postgresql": "shop", "mariadb": "blog"}
	old := bootDataServer(t, store)
	declareDataServer(old, "")
	old.Apply()
	for engine, name := range names {
		old.SQL(engine, name, "CREATE TABLE notes AS SELECT 'saved'")
	}
	old.Must("golem-restic", "run")
	old.Cut()

	m := bootDataServer(t, store)
	declareDataServer(m, "")
	applyRestoring(m, 0, "--target", "backup")
	m.Write("/run/killer", `#!/bin/sh
# Runs a client. Once the restored tables are in place, it writes a row, and has root kill its caller.
input=$(cat)
printf '%s\n' "$input" | "$0.real" "$@" || exit
case $input in *RENAME*golem_restoring_*)
  case $0 in *psql) table=public.notes ;; *) table=blog.notes ;; esac
  echo "INSERT INTO $table VALUES ('since')" | PGDATABASE=shop "$0.real" "$@"
  echo $PPID >/run/victims
  while test -e /proc/$PPID; do sleep 0.1; done ;;
esac
`)
	m.Sh(`systemctl start postgresql mariadb; mkfifo -m 666 /run/victims
for client in /usr/bin/mariadb /usr/lib/postgresql/*/bin/psql; do mv $client $client.real; install /run/killer $client; done
systemd-run sh -c 'while xargs kill -9 </run/victims; do :; done'`)
	const killed = ": run /usr/local/sbin/golem-restic: signal: killed"
	harness.SaysAll(t, applyRestoring(m, 0), "postgresql-shop"+killed, "mariadb-blog"+killed) // the leaves try again
	for engine, name := range names {
		harness.Says(t, m.SQL(engine, name, "SELECT * FROM notes"), "saved\nsince")
	}
	wantOutput(m, "{ mariadb-show; runuser -u postgres -- psql -l; find /var/backups; } | sed -En '/golem_restoring|before.(restore|[0-9])/p'", "")
}
