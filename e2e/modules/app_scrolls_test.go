package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Each application has its own scroll, with a database, a certificate and a site. The firewall is in a third.
func TestApplicationsInScrollsOfTheirOwnLiveAndGoSeparately(t *testing.T) {
	m := bootWhole(t)
	m.Sh("apt-get install -y -qq --no-install-recommends python3 >/dev/null 2>&1")
	removePostgreSQL(m)
	preparePebble(m, "one.test", "two.test")
	startPebble(m)
	golem := func(code int, verb, name string) string {
		t.Helper()
		said := m.Golem(code, verb, "--auto-approve", "/srv/repo/scroll-"+name).Stdout
		return strings.Join(strings.Fields(said), " ")
	}
	write := func(name, blocks string) {
		m.Sh(fmt.Sprintf("mkdir -p /srv/repo/scroll-%[1]s; cp -rT %s/modules /srv/repo/scroll-%[1]s/modules", name, machine.Site))
		m.Write("/srv/repo/scroll-"+name+"/main.hcl", fmt.Sprintf("name = %q\n%s", name, blocks))
	}
	declare := func(name string, port int) {
		named, domains := `name = "`+name+`"`, `domains = ["`+name+`.test"]`
		write(name, use(m, "database", "postgresql", named)+
			use(m, "app", "app", named, `repository = "/srv/repo/`+name+`"`, `packages = ["python3"]`, fmt.Sprint("port = ", port), `health = "/"`,
				`build = [["grep", "-qv", "broken", "index.html"]]`, fmt.Sprintf(`command = ["python3", "-m", "http.server", "%d"]`, port),
				"env = { DATABASE_URL = scroll.database.url }", "policy {\nretry { max_attempts = 3 }\n}")+
			use(m, "certificate", "certificate", domains, byPebble)+
			use(m, "site", "site", domains, "app = scroll.app.site", "certificate = scroll.certificate.files"))
	}
	release := func(code int, name, page string) string {
		t.Helper()
		commit(m, "/srv/repo/"+name, map[string]string{"index.html": page})
		return golem(code, "apply", name)
	}
	works := func(name, page string) {
		t.Helper()
		answers(m, 443, name+".test", "/", page)
		harness.Says(t, m.SQL("postgresql", name, "SELECT 42"), "42")
		m.Is("certbot.timer active")
		m.Golem(0, "check", "--name", name)
	}
	write("base", use(m, "firewall", "firewall", "tcp = [22, 80, 443]"))
	golem(0, "apply", "base")
	nginx := m.Installed("nginx") + m.Active("nginx")

	declare("one", 8001)
	release(0, "one", "first of one")
	pids := func() string { return m.PID("nginx") + m.PID(machine.ServerUnit("postgresql")) }
	before := pids()
	declare("two", 8002)
	release(3, "two", "broken")
	works("one", "first of one")
	release(0, "two", "first of two")
	release(0, "one", "second of one")
	release(0, "two", "second of two")
	golem(0, "rollback", "one")
	works("one", "first of one")
	works("two", "second of two")

	declare("two", 8001)
	harness.Says(t, m.Golem(0, "plan", "--json", "/srv/repo/scroll-two").Stdout, `also claims \"tcp:8001\"`)
	declare("two", 8002)

	harness.Says(t, golem(0, "destroy", "one"), `stays for the scroll "two"`)
	m.Until("nginx has dropped the first site", func() bool { return !strings.Contains(served(m, "one.test"), "one.test") })
	works("two", "second of two")
	m.Golem(0, "plan", "--detailed-exitcode", "/srv/repo/scroll-two")
	golem(0, "rollback", "one")
	golem(0, "destroy", "two")
	works("one", "first of one")
	if pids() != before {
		t.Error("a server that stayed was started anew")
	}
	golem(0, "destroy", "one")
	if now := m.Installed("nginx") + m.Active("nginx"); now != nginx {
		t.Errorf("nginx was %q, and is %q", nginx, now)
	}
	m.Golem(0, "state", "check")
}
