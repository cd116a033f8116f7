package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func wantWords(m *machine.Machine, what, got, want string) {
	m.T.Helper()
	if got = strings.Join(strings.Fields(got), " "); got != want {
		m.T.Fatalf("%s: got %q, want %q", what, got, want)
	}
}

func TestDjangoRollsBackWithItsRows(t *testing.T) {
	s := bootShop(t)
	sql := func(text string) string { return s.SQL("postgresql", "shop", text) }
	s.declare("shop", shopReleaseInputs, shopEnv)
	s.Apply()
	sql("INSERT INTO auth_group (name) VALUES ('first')")

	s.commit(migration("CREATE TABLE orders (id int); ALTER TABLE auth_group RENAME name TO title"))
	harness.Says(t, s.Apply().Stdout, "takes a checkpoint first: database:shop (")
	sql("INSERT INTO auth_group (title) VALUES ('second')")
	t.Log(s.Golem(0, "rollback", "--auto-approve", "--data").Stdout)
	s.serves(1)
	wantWords(s.Machine, "the rows", sql("SELECT name FROM auth_group; SELECT to_regclass('orders')"), "first")
	s.Golem(0, "rollback", "--auto-approve", "--data-from", "3")
	s.serves(2)
	wantWords(s.Machine, "the newer rows", sql("SELECT title FROM auth_group ORDER BY 1"), "first second")

	s.commit(map[string]string{"shop/migrations/0002_half.py": `from django.db import migrations
class Migration(migrations.Migration):
    atomic = False
    dependencies = [("shop", "0001_sql")]
    operations = [migrations.RunSQL("ALTER TABLE auth_group DROP title"), migrations.RunSQL("SELECT missing")]
`})
	harness.Says(t, s.ApplyFails(3), "golem rollback --data")
	s.Golem(0, "rollback", "--auto-approve", "--data")
	s.serves(2)
	wantWords(s.Machine, "the rows after half a migration", sql("SELECT title FROM auth_group ORDER BY 1"), "first second")
}

// notesProgram migrates its SQLite file at its start, refuses a newer one, and leaves its rows in the write-ahead log.
const notesProgram = `import os, sqlite3, time
version = int(open("version").read())
db = sqlite3.connect("/var/lib/notes/notes.db", isolation_level=None)
assert db.execute("PRAGMA user_version").fetchone()[0] <= version
db.executescript(f"PRAGMA journal_mode=WAL; PRAGMA user_version={version}; CREATE TABLE IF NOT EXISTS notes (text UNIQUE); INSERT OR IGNORE INTO notes VALUES ({version})")
time.sleep(1e6)
`

func TestAnAppRollsBackWithItsSQLiteFile(t *testing.T) {
	t.Parallel()
	m := machine.BootDjango(t)
	const repository = "/srv/repo/notes"
	hasRows := func(want string) {
		t.Helper()
		m.Until("the rows are "+want, func() bool {
			return strings.TrimSpace(m.Run("setpriv", "--reuid=notes", "python3", "-c",
				`import sqlite3; print(*(row[0] for row in sqlite3.connect("file:/var/lib/notes/notes.db?mode=ro", uri=True).execute("SELECT * FROM notes")))`).Stdout) == want
		})
		m.Is("notes.service active")
	}
	m.Declare(use(m, "notes", "app", `name = "notes"`, `repository = "`+repository+`"`, `command = ["python3", "notes.py"]`, `checkpoint = ["/var/lib/notes/notes.db"]`))
	commit(m, repository, map[string]string{"notes.py": notesProgram, "version": "1"})
	m.Apply()
	hasRows("1")
	commit(m, repository, map[string]string{"version": "2"})
	harness.SaysAll(t, m.Apply().Stdout, "takes a checkpoint first: /var/lib/notes/notes.db (", "stops meanwhile: notes.service")
	hasRows("1 2")
	t.Log(m.Golem(0, "rollback", "--auto-approve", "--data").Stdout)
	hasRows("1")
	m.Golem(0, "rollback", "--auto-approve", "--data-from", "3")
	hasRows("1 2")
}
