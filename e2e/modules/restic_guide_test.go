package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	listColumns = "cd /; runuser -u postgres -- psql -XAtc \"SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attnum > 0\" shop"
	listOrders  = "cd /; runuser -u postgres -- psql -XAtc 'SELECT id FROM orders ORDER BY id' shop | xargs"
)

// bootMigratingShop boots a host with a database and an application, and declares their backup.
func bootMigratingShop(t *testing.T, repository string, inputs ...string) *machine.Machine {
	t.Helper()
	m := machine.BootWhole(t)
	m.NewMachineID()
	app := use(m, "app", "app", `name = "shop"`, fromGit, `command = ["sleep", "infinity"]`, `uploads = "/media/"`, `needs = ["database"]`,
		`migrate = [["psql", "-v", "ON_ERROR_STOP=1", "-qf", "migrate.sql", "shop"]]`, "checkpoint = []")
	m.Declare(hurried + "variable \"restore\" { default = null }\n" + use(m, "database", "postgresql", `name = "shop"`) + app +
		use(m, "backup", "restic", append(inputs, `repository = "`+repository+`"`, withPassword, `ignore = ["/srv/repo"]`, "restore = var.restore")...))
	return m
}

// commitColumns commits a release whose migration gives the table orders some columns.
func commitColumns(m *machine.Machine, names ...string) {
	m.T.Helper()
	sql := "CREATE TABLE IF NOT EXISTS orders (id int PRIMARY KEY);\n"
	for _, name := range names {
		sql += "ALTER TABLE orders ADD IF NOT EXISTS " + name + " text;\n"
	}
	commit(m, shopRepository, map[string]string{"migrate.sql": sql})
}

// guideBlock returns a block of the pages on backups and on restoring.
func guideBlock(m *machine.Machine, name string) string {
	m.T.Helper()
	return harness.Snippet(m.T, harness.ReadPage(m.T, "../../docs/backup.md")+harness.ReadPage(m.T, "../../docs/restore.md"), name)
}

// pasteFromGuide runs a block of those pages, on the host itself and with a repository in a directory.
func pasteFromGuide(m *machine.Machine, name string) {
	m.T.Helper()
	block := guideBlock(m, name)
	onHost := strings.NewReplacer("--on staging apply", "apply --auto-approve "+machine.Site, "--on staging ", "", "sftp:store@store.example:", "/mnt/store/", "~/", "/mnt/store/")
	m.Must("bash", "-ec", "export RESTIC_PASSWORD=$(cat /etc/golem-restic/password) XDG_CACHE_HOME=/var/cache\n"+onHost.Replace(block))
}

func TestRestoredDataIsMigratedButNotByTheTimerAndTheGuidesWaysBackWork(t *testing.T) {
	t.Parallel()
	prod := bootMigratingShop(t, "/mnt/store/prod")
	createCheapRepository(t, prod.Inside("/mnt/store/prod"))
	commitColumns(prod)
	prod.Apply()
	prod.SQL("postgresql", "shop", "INSERT INTO orders VALUES (1), (2)")
	prod.Sh("shop-run sh -c 'cd $UPLOADS; echo a photo >photo.jpg'; golem-restic run")
	timer := func(code int) string {
		t.Helper()
		a := prod.Golem(code, "apply", "--auto-approve", "--no-repeat", machine.Site)
		t.Log(a.Stdout + a.Stderr)
		return oneLine(a.Stdout + a.Stderr)
	}
	restore := func() {
		t.Helper()
		harness.Says(t, prod.Must("golem-restic", "restore", "latest", "postgresql-shop"), "The next golem apply migrates the restored data of shop.")
		wantOutput(prod, listColumns, "id\n")
	}

	t.Log("one table and one file come back")
	prod.SQL("postgresql", "shop", "DELETE FROM orders WHERE id = 1; INSERT INTO orders VALUES (3)")
	pasteFromGuide(prod, "one table")
	wantOutput(prod, listOrders, "1 2 3\n")
	prod.Sh("rm /var/lib/shop-uploads/photo.jpg")
	pasteFromGuide(prod, "one file")
	wantOutput(prod, "cd /var/lib/shop-uploads; stat -c %U photo.jpg; cat photo.jpg", "shop\na photo\n")

	t.Log("the timer waits, and an apply by hand migrates")
	commitColumns(prod, "tel")
	prod.Apply()
	restore()
	said := timer(3)
	harness.Says(t, said, "so --no-repeat does not migrate shop")
	harness.Hides(t, "The key for secrets changed", said)
	wantOutput(prod, listColumns, "id\n")
	harness.Says(t, oneLine(prod.Apply("--verbose").Stdout), "shop.service restarted")
	wantOutput(prod, listColumns, "id tel\n")
	harness.Says(t, timer(0), "No changes")

	t.Log("a changed release migrates, and a rollback does not")
	restore()
	commitColumns(prod, "tel", "fax")
	timer(0)
	wantOutput(prod, listColumns, "id tel fax\n")
	restore()
	prod.Golem(0, "rollback", "--auto-approve", "--to", "1", machine.Site)
	wantOutput(prod, listColumns, "id\n")
	prod.Is("shop.service active")

	t.Log("a staging host restores from a copy of the repository")
	pasteFromGuide(prod, "keep")
	harness.Says(t, prod.Must("golem-restic", "list"), "  keep\n")
	createCheapRepository(t, prod.Inside("/mnt/store/offsite"))
	if machine.Suite == "bullseye" { // the guide's commands need restic 0.14
		prod.Must("golem-restic", "restic", "copy", "--tag=whole", "--repo2=/mnt/store/offsite", "--password-file2=/etc/golem-restic/password")
	} else {
		pasteFromGuide(prod, "copy")
	}
	staging := bootMigratingShop(t, "/mnt/store/offsite", "read_only = true")
	copyStore(prod, staging)
	prod.Cut()
	commitColumns(staging, "next")
	applyRestoring(staging, 0, "--target", "backup")
	staging.Apply()
	wantOutput(staging, listColumns+"; "+listOrders, "id next\n1 2\n")

	t.Log("the second rehearsal says that it restores nothing, and a refresh migrates in one apply")
	staging.SQL("postgresql", "shop", "DELETE FROM orders")
	id := strings.Fields(staging.Must("golem-restic", "list"))[0]
	harness.SaysAll(t, applyRestoring(staging, 0, "--target", "backup"), "keeps the data of snapshot "+id, "golem restic restore latest --all")
	pasteFromGuide(staging, "refresh")
	wantOutput(staging, listColumns+"; "+listOrders, "id next\n1 2\n")
	staging.Settled()
}
