package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A bootedPair is the repository of the guide "A database on its own host", with its hosts db1 and web1 on a cable.
// web1 has a site that writes to the database in each request.
type bootedPair struct{ *bootedFleet }

const (
	pairGuide  = "../../docs/database-host.md"
	dbAddress  = "10.0.0.21"
	webAddress = "10.0.0.11"
)

// pairSite stands in for the reader's application. It answers 500 if it cannot write to the database.
const pairSite = `import http.server, subprocess
class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        sql = "CREATE TABLE IF NOT EXISTS visits (who name); INSERT INTO visits VALUES (session_user) RETURNING 'logged in as ' || who"
        ran = subprocess.run(["sh", "-c", 'exec /usr/lib/postgresql/*/bin/psql -XwqAt service=shop -c "$0" 2>&1', sql], stdout=subprocess.PIPE)
        self.send_response(500 if ran.returncode else 200)
        self.end_headers()
        self.wfile.write(ran.stdout)
http.server.HTTPServer(("127.0.0.1", 8080), Site).serve_forever()
`

// bootPair boots the two hosts, and follows the guide up to its first apply.
func bootPair(t *testing.T) bootedPair {
	t.Helper()
	steady.NeedPrograms(t, "age", "age-keygen", "openssl")
	db1, web1 := machine.BootWhole(t), machine.BootServers(t)
	p := bootedPair{&bootedFleet{t: t, hosts: map[string]*machine.Machine{"db1": db1, "web1": web1}}}
	home := t.TempDir()
	p.Dir, p.Env = t.TempDir(), []string{reachable(t, p.hosts), "HOME=" + home, "GOLEM_IDENTITY=" + home + "/golem-key.txt"}
	machine.Cable(db1, dbAddress, web1, webAddress)
	web1.Repo(machine.Package{Name: "postgresql-client", Depends: "postgresql-client-common"}) // the tree has only the versioned one
	web1.Sh("command -v python3 || apt-get install -y -qq --no-install-recommends python3 2>&1")
	web1.Write("/srv/site.py", pairSite)
	web1.Must("systemd-run", "--quiet", "--unit=site", "--uid=www-data", "python3", "/srv/site.py")
	web1.Until("the site listens", func() bool { return web1.Run("bash", "-c", machine.PageOf(8080)).Code == 0 })

	p.save("golem.hosts.hcl", "inventory")
	p.pasteFromGuide("secrets", 0)
	p.save("db/main.hcl", "db")
	p.save("web/main.hcl", "web")
	harness.Says(t, p.pasteFromGuide("apply", 1), "All done: 2 hosts.")
	return p
}

// rule runs a subtest, which goes on from the one before.
func (p bootedPair) rule(name string, test func(bootedPair)) {
	p.t.Run(name, func(t *testing.T) {
		own := bootedPair{&bootedFleet{Call: p.Call, t: t, hosts: map[string]*machine.Machine{}}}
		for name, m := range p.hosts {
			own.hosts[name] = new(*m)
			own.hosts[name].T = t
		}
		test(own)
	})
}

// save writes a block of the guide to a file of the repository.
func (p bootedPair) save(file, block string) {
	p.t.Helper()
	harness.NoError(p.t, os.WriteFile(filepath.Join(p.Dir, file), []byte(harness.Snippet(p.t, harness.ReadPage(p.t, pairGuide), block)), 0o644))
}

// pasteFromGuide runs a block of the guide at a terminal, and answers some questions with "yes".
func (p bootedPair) pasteFromGuide(block string, questions int) string {
	p.t.Helper()
	return p.shell(harness.Snippet(p.t, harness.ReadPage(p.t, pairGuide), block), questions, "NO_COLOR=1")
}

// page returns the site's answer, with its status line.
func (p bootedPair) page() string {
	p.t.Helper()
	return p.hosts["web1"].Page(8080)
}

// password returns the password that web1 uses.
func (p bootedPair) password() string {
	_, rest, _ := strings.Cut(p.hosts["web1"].Read("/etc/postgresql-common/pg_service.conf"), "password=")
	return strings.Fields(rest)[0]
}

func TestTheGuideToADatabaseOnItsOwnHostAsPasted(t *testing.T) {
	t.Parallel()
	p := bootPair(t)
	p.rule("TheSiteUsesTheDatabaseWithTLS", testTheSiteUsesTheDatabaseWithTLS)
	p.rule("AThirdAddressCannotConnect", testAThirdAddressCannotConnect)
	p.rule("RollbackAllUndoesAWrongPgHba", testRollbackAllUndoesAWrongPgHba)
	p.rule("ANewPasswordBesideATypoLeavesTheSiteUp", testANewPasswordBesideATypoLeavesTheSiteUp)
	p.rule("ThePasswordChangesWithoutAFailedRequest", testThePasswordChangesWithoutAFailedRequest)
	p.rule("TheBackupHasTheDatabase", testTheBackupHasTheDatabase)
	p.rule("ARebuildFromAnOlderBackupEndsWithAWorkingSite", testARebuildFromAnOlderBackupEndsWithAWorkingSite)
}

func testTheSiteUsesTheDatabaseWithTLS(p bootedPair) {
	harness.SaysAll(p.t, p.page(), "200 OK", "logged in as shop")
	const connection = "SELECT ssl, client_addr FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE pid = pg_backend_pid()"
	harness.Says(p.t, p.hosts["web1"].Must("psql", "service=shop", "-Atc", connection), "t|"+webAddress)
	harness.Says(p.t, p.hosts["web1"].Run("psql", "service=shop sslmode=disable", "-c", "").Stderr, "pg_hba.conf rejects connection")
	p.save("web/database-for-tests.hcl", "stand-in") // which a real host does not get
	p.on(0, "@all", "plan", "--detailed-exitcode")
}

func testAThirdAddressCannotConnect(p bootedPair) {
	db1 := p.hosts["db1"]
	third := db1.Client()
	third.IsRefused(machine.HostAddress, 5432)
	db1.Must("systemctl", "stop", "golem-firewall")
	said := third.Run("psql", "postgresql://shop:"+p.password()+"@"+machine.HostAddress+"/shop", "-c", "").Stderr
	harness.Says(p.t, said, `pg_hba.conf rejects connection for host "`+machine.ClientAddress+`"`)
	db1.Must("systemctl", "start", "golem-firewall")
}

func testThePasswordChangesWithoutAFailedRequest(p bootedPair) {
	web1, old := p.hosts["web1"], p.password()
	web1.Write("/root/visit", "while ! test -e /root/enough; do ("+machine.PageOf(8080)+") || echo 500 no answer; sleep .2; done >/root/answers\n")
	visitor := web1.Start("bash", "/root/visit")
	for _, block := range []string{"switch", "retire"} {
		harness.Says(p.t, p.pasteFromGuide(block, 1), "All done: 2 hosts.")
	}
	web1.Write("/root/enough", "")
	harness.NoError(p.t, visitor.Wait())
	answers := web1.Read("/root/answers")
	harness.SaysAll(p.t, answers, "logged in as shop HTTP", "logged in as shop_b")
	saysNot(p.t, answers, "500 ")
	harness.Says(p.t, web1.Run("psql", "service=shop user=shop password="+old, "-c", "").Stderr, "password authentication failed")
	harness.Says(p.t, web1.Must("psql", "service=shop", "-qAtc", "CREATE TABLE later (); SELECT 'of ' || tableowner || '.' FROM pg_tables WHERE tablename = 'later'"), "of shop.")
}

func testTheBackupHasTheDatabase(p bootedPair) {
	db1 := p.hosts["db1"]
	db1.Sh(startStore)
	p.pasteFromGuide("backup key", 0)
	db1.Write("/home/store/.ssh/authorized_keys", p.backupKey())
	p.save("db/restic.hcl", "backup")
	p.pasteFromGuide("first backup", 1)
	dump := db1.Sh("golem-restic restic dump --tag whole latest /var/lib/golem-restic/stage/postgresql-shop.dump | pg_restore --file -")
	harness.SaysAll(p.t, dump, `COPY "public"."visits"`, "shop_b")
	db1.Must("test", "-e", "/home/store/db1/config")
}
