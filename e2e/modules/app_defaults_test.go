package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// sqliteMigration runs the file migrate.sql on the SQLite file that SQLITE names.
const sqliteMigration = `migrate = [["python3", "-c", "import os, sqlite3; sqlite3.connect(os.environ['SQLITE']).executescript(open('migrate.sql').read())"]]`

func TestAnApplicationLosesAndLeaksNothingByDefault(t *testing.T) {
	t.Parallel()
	h := &appHost{Machine: machine.BootDjango(t)}
	declare := func(module string, inputs ...string) {
		h.Declare(noWaits + h.above + use(h.Machine, "app", module, append(inputs, `name = "shop"`, fromGit)...))
	}
	release := func(sql string) { commit(h.Machine, shopRepository, map[string]string{"migrate.sql": sql}) }
	columns := func() string {
		return strings.TrimSpace(h.Must("shop-run", "python3", "-c",
			`import os, sqlite3; print(*(c[1] for c in sqlite3.connect(os.environ["SQLITE"]).execute("PRAGMA table_info(orders)")))`))
	}
	python := []string{"requirements = null", `command = ["sleep", "1d"]`, `files = { "local.py" = "KEY = 1" }`, sqliteMigration}

	h.rule("a migration gets a checkpoint of the SQLite files in the home", func(t *testing.T) {
		declare("python-app", append(python, `env = { SQLITE = "/var/lib/shop/orders" }`, `before_switch = [["test", "!", "-e", "bad"]]`)...)
		release("CREATE TABLE orders (item, price)")
		harness.Hides(t, "checkpoint", h.Apply().Stdout)
		h.Settled()
		commit(h.Machine, shopRepository, map[string]string{"migrate.sql": "ALTER TABLE orders RENAME price TO cost", "bad": ""})
		harness.SaysAll(t, h.ApplyFails(3), "takes a checkpoint first: /var/lib/shop/orders (", "golem rollback --data")
		wantWords(h.Machine, "the migrated columns", columns(), "item cost")
		h.Golem(0, "rollback", "--auto-approve", "--data")
		wantWords(h.Machine, "the restored columns", columns(), "item price")
	})
	h.rule("other users read neither the code nor the files of python-app", func(*testing.T) {
		h.wantUnreadable("nobody", "/srv/shop/migrate.sql", shopDir+"/current/code/migrate.sql", shopDir+"/files/local.py")
	})
	h.Destroy()
	h.Must("rm", "-r", "/var/lib/shop", shopRepository+"/bad")

	h.above = "variable \"motd\" { default = \"a\" }\nscroll \"other\" {\nfile \"/etc/motd\" { content = var.motd }\n}\n"
	inputs := []string{sqliteMigration, `env = { SQLITE = ":memory:" }`}
	h.rule("the second release waits for checkpoint if golem finds no data", func(t *testing.T) {
		declare("app", append(inputs, `shared = ["data"]`)...)
		commit(h.Machine, shopRepository, map[string]string{"migrate.sql": "", "index.html": "first", "data/users.txt": "ada"})
		h.Apply()
		h.Must("mv", "/opt/app/shop/migrated", "/root")
		harness.Says(t, h.Plan(), "migrate shop") // a repair is not refused
		h.Must("mv", "/root/migrated", "/opt/app/shop")
		h.Settled()
		commit(h.Machine, shopRepository, map[string]string{"index.html": "second"})
		h.Golem(3, append(machine.ApplySite, "--var", "motd=b")...)
		said := h.Golem(1, "plan", machine.Site).Stderr
		harness.SaysAll(t, said, "finds no data to copy", "in the module's block", `scroll "app"`)
		h.Holds("/etc/motd", "b")
		h.Holds("/srv/shop/index.html", "first")
		inputs = append(inputs, harness.Cures(t, said)[0])
		declare("app", append(inputs, `shared = ["data"]`)...)
		h.Apply()
		h.Holds("/opt/app/shop/current/code/index.html", "second")
	})
	h.rule("the site denies the directories whose .htaccess denies all, also shared ones", func(t *testing.T) {
		h.Write(machine.Site+"/site.hcl", use(h.Machine, "site", "site", `domains = ["shop.test"]`, "app = scroll.app.site", "policy {\nretry { max_attempts = 5 }\n}"))
		commit(h.Machine, shopRepository, map[string]string{"conf/db.ini": "password", "conf/.htaccess": "Require all denied"})
		h.Apply()
		answers(h.Machine, 80, "shop.test", "/conf/db.ini", "403 Forbidden")
		harness.Says(t, h.get("/data/users.txt"), "ada")
		commit(h.Machine, shopRepository, map[string]string{"data/.htaccess": "Deny from all", "conf/.htaccess": ""})
		h.Apply()
		h.Settled()
		answers(h.Machine, 80, "shop.test", "/data/users.txt", "403 Forbidden")
		answers(h.Machine, 80, "shop.test", "/conf/db.ini", "password")
		h.Golem(0, "rollback", "--auto-approve", machine.Site)
		answers(h.Machine, 80, "shop.test", "/conf/db.ini", "403 Forbidden")
	})
	h.rule("a new place for shared data does not start empty", func(t *testing.T) {
		h.Sh("install -d -o shop /mnt/shop")
		declare("app", append(inputs, `shared = { data = "/mnt/shop" }`)...)
		_, cure, _ := strings.Cut(oneLine(h.ApplyFails(3)), "or keep its place:")
		h.Holds("/opt/app/shop/current/code/data/users.txt", "ada")
		cure, _, _ = strings.Cut(cure, "}")
		declare("app", append(inputs, cure+"}")...)
		h.Apply()
		h.Must("cp", "-aT", "/var/lib/shop-shared/data", "/mnt/shop")
		declare("app", append(inputs, `shared = { data = "/mnt/shop" }`)...)
		h.Apply()
		wantOutput(h.Machine, "cd -P /opt/app/shop/current/code/data; pwd; cat users.txt", "/mnt/shop\nada")
	})
	h.Destroy()
	h.Sh("! ls /etc/nginx/golem-*")
}

func TestTheFirstReleaseOfASlowApplicationIsNoFailure(t *testing.T) {
	t.Parallel()
	h := &appHost{Machine: machine.ServerHost(t)}
	h.commit("")
	slow := func(name, module, port string, inputs ...string) string {
		return use(h.Machine, name, module, append(inputs, `name = "`+name+`"`, fromGit, "port = "+port, `health = "/"`,
			`command = ["sh", "-c", "sleep 15; exec python3 -m http.server --bind 127.0.0.1 `+port+`"]`)...)
	}
	h.Declare(slow("shop", "app", "3000", `packages = ["python3"]`) + slow("wiki", "python-app", "3001", "requirements = null"))
	h.Apply()
	for _, unit := range []string{"shop", "wiki"} {
		if starts := strings.Count(h.Must("journalctl", "-u", unit), "Started "+unit); starts != 1 {
			t.Errorf("%s has started %d times", unit, starts)
		}
	}
}
