package inuse

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestARunIsJudgedByTheHost(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	m.Write("/etc/golem/golem.hcl", `on_failure = ["sh", "-c", "cat >/run/failure"]
policy {
  stays_up = "300ms"
  retry { max_attempts = 3 }
}
`)
	m.Rules(
		machine.Rule{Name: "ARunThatBreaksAnotherLeafsCheckExits3", Test: closeTheSitesDirectory},
		machine.Rule{Name: "ANewPasswordBesideABrokenReleaseLeavesTheSiteWorking", Test: newPasswordAndBrokenRelease},
		machine.Rule{Name: "ADomainThatMovesIsNeverLeftWithoutASite", Test: moveDomain},
		machine.Rule{Name: "AWorkerThatFailsRunsAgainWithTheOldCode", Test: breakWorker},
		machine.Rule{Name: "ARolledBackUpgradeSaysThatTheHostIsWorse", Test: migrateHalfWay},
	)
}

const (
	rollsBack   = "policy { on_worse = \"rollback\" }\n"
	ordersCheck = "check \"http\" { url = \"http://shop.test/orders\" }\n"
)

func leaf(name, body string) string { return fmt.Sprintf("scroll %q {\n%s\n}\n", name, body) }

func closeTheSitesDirectory(t *testing.T, m *machine.Machine) {
	site := leaf("site", `file "/srv/shop/public/news" { content = "news" }
check "http" { url = "http://shop.test/news" }`)
	m.Declare(site)
	m.Apply()
	modes := leaf("modes", `directory "/srv/shop/public" { mode = "0700" }`)
	m.Declare(site + modes)
	harness.SaysAll(t, m.ApplyFails(3), "rolled back  modes", "leaf site: check http")
	m.Works("after the undo of the only leaf that changed")
	m.Declare("policy { on_worse = \"report\" }\n" + site + modes)
	harness.SaysAll(t, m.ApplyFails(3), "The host is worse", "leaf site: check http", "The changes of modes stay", "golem rollback --name web --to 2")
	harness.Says(t, m.Read("/run/failure"), `"worse":[{"check":"scroll web, leaf site: check http"`)
	harness.Says(t, m.Golem(0, "history").Stdout, "host worse")
	m.Golem(0, "rollback", "--name", "web", "--to", "2", "--auto-approve")
	m.Works("after the rollback")
	m.Destroy()
}

func newPasswordAndBrokenRelease(t *testing.T, m *machine.Machine) {
	declare := func(password, migration string) {
		m.Declare(rollsBack + leaf("db", `database_user "shop" { password = "`+password+`" }`) + leaf("app", `entry "password" {
  path   = "/etc/shop/env"
  format = "env"
  key    = "PGPASSWORD"
  value  = "`+password+`"
}
command "migrate" { run = ["sh", "-c", "`+migration+`"] }
service "shop" { restart_on = ["entry:/etc/shop/env:*"] }
`+ordersCheck))
	}
	declare("first-password", "true")
	m.Apply()
	declare("second-password", "exit 1")
	harness.SaysAll(t, m.ApplyFails(3), "so golem undid it", "open again as before the run: database_user:")
	m.Works("after the bad release")

	m.Golem(3, "apply", "--auto-approve", "--confirm-within", "10m", machine.Site)
	m.Golem(1, "confirm")
	m.Sh("! ls /etc/systemd/system | grep golem-return")

	declare("second-password", "kill -KILL $(pgrep -ox golem)")
	m.Run("golem", "apply", "--auto-approve", machine.Site)
	harness.Says(t, m.Plan(), "golem rolls back all of it")
	harness.Says(t, m.Golem(0, "recover").Stdout, "Rolled back: the host got worse")
	m.Works("after the recovery")
	m.Destroy()
}

// With a leaf between the sites, the first one fails its check while the second still has the name. Then the second drops
// the name. Consecutive sites share their reload, so the name moves.
func moveDomain(t *testing.T, m *machine.Machine) {
	site := func(name, domains string) string {
		return leaf(name, fmt.Sprintf(`file "/etc/nginx/conf.d/%[1]s.conf" {
  content = "server { listen 80; server_name ${join(" ", %[2]s)}; return 200 site-%[1]s; }\n"
}
service "nginx" { reload_on = ["file:/etc/nginx/conf.d/%[1]s.conf"] }
check "http" {
  url      = "http://${reverse(%[2]s)[0]}/"
  resolve  = "127.0.0.1"
  contains = "site-%[1]s"
}`, name, domains))
	}
	m.Declare(rollsBack + site("b", `["b.test"]`) + site("a", `["a.test", "c.test"]`))
	m.Apply()
	gains, drops := site("b", `["b.test", "c.test"]`), site("a", `["a.test"]`)
	m.Declare(rollsBack + gains + leaf("between", `file "/etc/between" { content = "" }`) + drops)
	m.ApplyFails(3)
	harness.Says(t, m.Must("curl", "-sS", "-H", "Host: c.test", "http://127.0.0.1/"), "site-a")
	m.Declare(rollsBack + gains + drops)
	m.Apply()
	harness.Says(t, m.Must("curl", "-sS", "-H", "Host: c.test", "http://127.0.0.1/"), "site-b")
	m.Destroy()
}

func breakWorker(t *testing.T, m *machine.Machine) {
	declare := func(code string) {
		m.Declare(rollsBack + leaf("code", `file "/opt/worker.sh" { content = "`+code+`" }`) + leaf("worker", `process "worker" {
  command    = ["/bin/sh", "/opt/worker.sh"]
  restart    = "no"
  restart_on = ["file:/opt/worker.sh"]
}`))
	}
	declare("exec sleep 1d")
	m.Apply()
	declare("exit 1")
	harness.SaysAll(t, m.ApplyFails(3), "code: it failed; its changes were undone", "it failed with the change of code, and works again without it")
	m.Holds("/opt/worker.sh", "exec sleep 1d")
	m.Is("worker.service active")
	m.Destroy()
}

func migrateHalfWay(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "ledger"})
	m.Declare("apt \"ledger\" {}\n" + ordersCheck)
	m.Apply()
	m.Repo(machine.Package{Name: "ledger", Version: "2.0", Postinst: "runuser -u postgres -- psql -c 'ALTER TABLE orders RENAME item TO article' shop\nexit 1"})
	harness.SaysAll(t, m.Golem(3, "upgrade", "--auto-approve", "ledger").Stdout, "The host is worse", "scroll web: check http")
	m.Has("ledger=1.0")
}
