package modules

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// removePostgreSQL removes the server that the tree has, so that it comes in the run.
func removePostgreSQL(m *machine.Machine) {
	m.T.Helper()
	m.Sh(`export DEBIAN_FRONTEND=noninteractive; dpkg --purge postgresql postgresql-$(ls /usr/lib/postgresql) >/dev/null 2>&1
systemctl enable postgresql 2>&1; apt-mark manual $(apt-mark showauto) >/dev/null`)
}

// addShop commits the examples' application to /srv/repo/shop. The wheel that it requires is made of Debian's package.
func addShop(m *machine.Machine) {
	m.T.Helper()
	m.CopyTree("../../examples/web-app/app", "/srv/repo/shop")
	commit(m, "/srv/repo/shop", nil)
	addWheel(m, "psycopg2_binary", "2")
	m.Sh(`cd $(mktemp -d /srv/repo/unpacked.XXX); dpkg-deb --extract /srv/repo/python3-psycopg2_*.deb .; cd usr/lib/python3/dist-packages
python3 -c 'import glob, zipfile
with zipfile.ZipFile("/srv/repo/wheels/psycopg2_binary-2-py3-none-any.whl", "a") as wheel:
    for name in glob.glob("psycopg2/*"): wheel.write(name)'`)
}

func TestTheExampleServerComesUpInOneRunAndSurvivesAReboot(t *testing.T) {
	machine.NeedCompose(t)
	m := bootWhole(t)
	m.Sh("apt-get install -y -qq --no-install-recommends python3 >/dev/null 2>&1") // for the wheel
	removePostgreSQL(m)
	addShop(m)
	m.StartDocker()
	preparePebble(m, "shop.test")
	startPebble(m)
	listenOn(m, 81)
	client := newDesk(m)
	dir := m.Example("server")
	m.Write(dir+"/compose.yaml", `{ services: { web: { image: "`+machine.PodImage+`", command: [serve, "80", tool], ports: ["8080:80"] } } }`)
	m.Write(dir+"/test.auto.vars.hcl", "repository = \"/srv/repo/shop\"\ndomain = \"shop.test\"\n"+byPebble+"\n"+client.admins("ada")+"\n")
	m.Golem(0, "apply", "--auto-approve", dir)

	visits := 0
	works := func() {
		t.Helper()
		visits++
		m.Until("the application is up", func() bool { return strings.Contains(ask(m, 443, "shop.test", "/health"), "visits") })
		for _, address := range []string{machine.HostAddress, machine.HostAddress6} {
			harness.Says(t, client.Must("curl", "-fsSL", "--cacert", pebbleRoot, "--resolve", "shop.test:80:"+address, "--resolve", "shop.test:443:"+address,
				"http://shop.test/health"), fmt.Sprint("visits: ", visits-1))
			client.IsRefused(address, 81, 8080)
		}
		harness.Says(t, client.Must("curl", "-fsS", "--cacert", pebbleRoot, "--resolve", "shop.test:443:"+machine.HostAddress, "https://shop.test/"), fmt.Sprint("visits: ", visits))
		m.Until("the container answers the host", func() bool {
			return strings.Contains(m.Run("/srv/repo/pod/pod", "ask", machine.HostAddress+":8080").Stdout, "tool")
		})
		outside := m.Start(client.Argv("/srv/repo/pod/pod", "serve", "9000", "outside")...)
		m.Until("the container reaches out", func() bool {
			return strings.Contains(m.Run("sh", "-c", "docker exec $(docker ps -q) /pod ask "+machine.ClientAddress+":9000").Stdout, "outside")
		})
		m.Signal(outside, 9)
		client.logsIn(login{user: "ada", key: "ada"})
		m.Is("certbot.timer active", "dump-shop.timer active", "apt-daily-upgrade.timer active")
		harness.Says(t, m.Golem(0, "plan", dir).Stdout, "No changes.")
	}
	works()

	issued, pid := served(m, "shop.test"), m.PID("nginx.service")
	renew(m, "shop.test")
	wantOrders(m, 2)
	m.Until("nginx serves the renewed certificate", func() bool { return served(m, "shop.test") != issued })
	if m.PID("nginx.service") != pid {
		t.Error("the renewal started nginx anew")
	}
	works()

	m.Reboot()
	listenOn(m, 81)
	client = newDesk(m)
	works()
}

func TestTwoOfEachLiveSideBySideAndEachGoesAlone(t *testing.T) {
	m := bootWhole(t)
	m.Sh("apt-get install -y -qq --no-install-recommends python3 >/dev/null 2>&1") // for the wheel
	removePostgreSQL(m)
	addShop(m)
	preparePebble(m, "one.test", "two.test")
	startPebble(m)
	blocks, works := map[string]string{}, map[string]func() bool{}
	var all []string
	for i, name := range []string{"one", "two"} {
		domain, port := name+".test", 8001+i
		add := func(module string, check func() bool, inputs ...string) {
			label := name + "-" + module
			blocks[label], works[label], all = use(m, label, module, inputs...), check, append(all, label)
		}
		// No block names another, so that any can go.
		add("postgresql", func() bool { return m.Run("systemctl", "start", "dump-"+name).Code == 0 }, `name = "`+name+`"`, "password = false")
		add("python-app", func() bool { return m.Active(name) == "active" },
			`name = "`+name+`"`, `repository = "/srv/repo/shop"`, `command = ["python", "app.py"]`, fmt.Sprint("port = ", port),
			`env = { DATABASE_URL = "postgresql:///`+name+`" }`)
		add("certificate", func() bool {
			return m.Exists("/etc/letsencrypt/renewal-hooks/deploy/golem-"+domain) && m.Active("certbot.timer") == "active"
		},
			`domains = ["`+domain+`"]`, byPebble)
		add("site", func() bool { return strings.Contains(ask(m, 80, domain, "/"), "https://"+domain) },
			`domains = ["`+domain+`"]`, fmt.Sprintf(`proxy = "http://127.0.0.1:%d"`, port), "health = null",
			`certificate = { chain = "/etc/certificates/`+domain+`/current/fullchain.pem", key = "/etc/certificates/`+domain+`/current/privkey.pem" }`)
	}
	has := func(labels []string) {
		t.Helper()
		scroll := "policy { max_removes = 100 }\n"
		for _, label := range labels {
			scroll += blocks[label]
		}
		m.Declare(scroll)
		m.Apply()
		m.Settled()
		for _, label := range slices.Sorted(maps.Keys(works)) {
			want := slices.Contains(labels, label)
			m.Until(fmt.Sprintf("with %v, it is %t that %s works", labels, want, label), func() bool { return works[label]() == want })
		}
	}
	has(all)
	harness.Says(t, ask(m, 443, "one.test", "/"), "visits: 1")
	harness.Says(t, ask(m, 443, "one.test", "/"), "visits: 2")
	pids := func() string { return m.PID("two") + m.PID("nginx") + m.PID(machine.ServerUnit("postgresql")) }
	before := pids()
	for i := range 4 { // the first's leaves installed the packages. Each round also brings the one before back
		has(slices.Delete(slices.Clone(all), i, i+1))
		harness.Says(t, ask(m, 443, "two.test", "/"), fmt.Sprint("visits: ", i+1))
		wantRenewed(m, "one.test", "two.test") // each is declared or served
	}
	has(all)
	harness.Says(t, ask(m, 443, "one.test", "/"), "visits: 3")
	if pids() != before {
		t.Error("something that stayed was started anew")
	}
	serves(m, "two.test", "DNS:two.test")
	wantOrders(m, 2)
}

func TestAHostThatHadTheWebExamplesKeepsItsData(t *testing.T) {
	t.Parallel()
	// change applies an example as it was, lets people use it, and applies it as it is.
	change := func(m *machine.Machine, example string, work func(), args ...string) {
		args = append([]string{m.ExampleFrom("../testdata/replaced-examples", example)}, args...)
		m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...)
		work()
		m.Example(example)
		m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...)
		harness.Says(m.T, m.Golem(0, append([]string{"plan"}, args...)...).Stdout, "No changes.")
	}
	t.Run("web-app", func(t *testing.T) {
		m := machine.BootServers(t)
		m.CopyTree("../../examples/web-app/app", "/srv/repo/shop")
		commit(m, "/srv/repo/shop", nil)
		var password string
		change(m, "web-app", func() {
			harness.Says(t, m.Page(8080), "visits: 1")
			password = m.Golem(0, "secret", "shop-database").Stdout
		}, "--var", "repository=/srv/repo/shop")
		harness.Says(t, m.Page(8080), "visits: 2")
		m.Must("psql", "-Xc", "TABLE visits", "postgresql://shop:"+strings.TrimSpace(password)+"@127.0.0.1/shop")
	})
	t.Run("web-sites", func(t *testing.T) {
		m := machine.Boot(t)
		change(m, "web-sites", func() { m.Write("/var/www/html/mine.html", "mine\n") })
		harness.Says(t, m.Page(8080), "hello")
		harness.Says(t, ask(m, 80, "localhost", "/mine.html"), "mine\n")
	})
	t.Run("postgresql", func(t *testing.T) {
		m := machine.BootServers(t)
		change(m, "postgresql", func() {
			m.SQL("postgresql", "app", "SET ROLE app; CREATE TABLE orders AS SELECT 'a row' AS text; ALTER ROLE app PASSWORD 'by-hand'")
		})
		harness.Says(t, m.Must("psql", "-XAtc", "TABLE orders", "postgresql://app:by-hand@127.0.0.1/app"), "a row")
	})
}
