package fleet

import (
	"os"
	"os/exec"
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// These rules of TestTheGuideToADatabaseOnItsOwnHostAsPasted restore the database from a backup that lacks a migration.

const (
	// migratingApp is the reader's application. Its page is the result of the query in its code.
	migratingApp = `scroll "shop" {
  source  = "../modules/app"
  name    = "shop"
  archive = { source = "shop.tar" }
  env     = { DATABASE_URL = "postgresql://${local.db_user}:${local.passwords[local.db_user]}@${local.db_host}/shop?options=-crole%3Dshop" }
  migrate = [["sh", "-c", "psql -X -v ON_ERROR_STOP=1 $DATABASE_URL -f migrate.sql"]]
  command = ["python3", "site.py"]
  port    = 8081
  health  = "/"

  checkpoint = []
}
`
	queryingSite = `import http.server, subprocess
class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        ran = subprocess.run("exec /usr/lib/postgresql/*/bin/psql -XwqAt $DATABASE_URL -c \"SELECT 'has ' || min(colour) FROM visits\" 2>&1", shell=True, stdout=subprocess.PIPE)
        self.send_response(500 if ran.returncode else 200)
        self.end_headers()
        self.wfile.write(ran.stdout)
http.server.HTTPServer(("127.0.0.1", 8081), Site).serve_forever()
`
	restoreAdvice = "These hosts need db1: web1. To migrate again, run: golem --on web1 restic migrate-again golem --on web1 apply"
	// startStore lets the user store log in on the database's host, which stands in for the backup server.
	startStore = "useradd -m -p '*' store; echo 127.0.0.1 store.example >>/etc/hosts; systemctl start ssh"
)

func testARebuildFromAnOlderBackupEndsWithAWorkingSite(p bootedPair) {
	web1, lost, code := p.hosts["web1"], p.hosts["db1"], p.t.TempDir()
	writeFile(p.t, code+"/site.py", queryingSite)
	writeFile(p.t, code+"/migrate.sql", "ALTER TABLE visits ADD IF NOT EXISTS colour text DEFAULT 'red'")
	harness.NoError(p.t, harness.Quiet(exec.Command("tar", "-cf", p.Dir+"/web/shop.tar", "-C", code, "site.py", "migrate.sql")))
	writeFile(p.t, p.Dir+"/web/shop.hcl", migratingApp)
	p.Must(p.t, 0, "add", "app")
	p.rollOut(0)
	harness.SaysAll(p.t, web1.Page(8081), "200 OK", "has red")

	store := lost.Sh("tar -cC /home store | base64")
	lost.Cut()
	db1 := machine.BootWhole(p.t)
	p.hosts["db1"] = db1
	p.Env = append([]string{reachable(p.t, p.hosts)}, p.Env[1:]...)
	machine.Cable(web1, webAddress, db1, dbAddress)
	db1.Write("/root/store", store)
	db1.Sh(startStore + "; base64 -d /root/store | tar -xC /home")

	said := p.pasteFromGuide("rebuild", 2)
	p.t.Log(said)
	harness.Says(p.t, said, restoreAdvice)
	harness.SaysAll(p.t, web1.Page(8081), "500", `column "colour" does not exist`)
	p.pasteFromGuide("migrate again", 1)
	harness.SaysAll(p.t, web1.Page(8081), "200 OK", "has red") // so the rows are back, too
	saysNot(p.t, p.rollOut(0), "migrate")

	harness.Says(p.t, p.on(0, "db1", "restic", "restore", "latest", "postgresql-shop").Stdout, restoreAdvice)
	harness.Says(p.t, db1.Must("golem-restic", "restore", "latest", "postgresql-shop"), "If an application on another host uses the database")
}

// backupKey returns the public key that the guide has made for the backup server.
func (p bootedPair) backupKey() string {
	key, err := os.ReadFile(strings.TrimPrefix(p.Env[1], "HOME=") + "/db1-backup.pub")
	harness.NoError(p.t, err)
	return string(key)
}
