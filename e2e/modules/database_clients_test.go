package modules

import (
	"archive/zip"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	givenPassword = `it's a@b/c:d+e%"f`
	// thirdAddress is a second address of the machine's Client, which no list of clients has.
	thirdAddress = "192.0.2.130"
)

// declareClients declares the database shop of a module, and writes the module's URL to /root/url.
func declareClients(m *machine.Machine, module, clients string, inputs ...string) {
	m.T.Helper()
	inputs = append(inputs, `name = "shop"`, "dump_schedule = null", fmt.Sprintf("given_password = %q", givenPassword), "clients = ["+clients+"]")
	m.Declare(noWaits + use(m, "db", module, inputs...) + "scroll \"url\" {\nfile \"/root/url\" {\ncontent = scroll.db.url\nmode = \"0600\"\n}\n}\n")
}

// fromAddress runs a command in the client, whose connections to the host then come from an address.
func fromAddress(client machine.Client, address string, argv ...string) string {
	client.Must("ip", "address", "replace", address+"/24", "dev", "lan")
	client.Must("ip", "route", "replace", machine.HostAddress, "dev", "lan", "src", address)
	a := client.Run(argv...)
	return a.Stdout + a.Stderr
}

func TestPostgreSQLAdmitsOnlyItsClients(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	client, unit := m.Client(), machine.ServerUnit("postgresql")
	connect := func(from, settings string) string {
		return fromAddress(client, from, "env", "PGPASSWORD="+givenPassword, "psql", "-XwAtc", "SELECT 'in as ' || current_user",
			"host="+machine.HostAddress+" port=5433 dbname=shop user=shop "+settings)
	}
	m.Sh(`cd /etc/postgresql/*/main; sed -i 's/^port = 5432/port = 5433/' postgresql.conf; echo 'host shop all 0.0.0.0/0 md5' >>pg_hba.conf`)
	rules := m.Sh("cat /etc/postgresql/*/main/pg_hba.conf")
	siteRule(t, m, "the module uses the server's port, and the URL has the given password", func(t *testing.T) {
		declareClients(m, "postgresql", "")
		m.Apply()
		m.Settled()
		harness.Says(t, m.Must("psql", "-XwAtc", "SHOW port", m.Read("/root/url")), "5433")
		client.IsRefused(machine.HostAddress, 5433)
	})
	siteRule(t, m, "a client needs the password and TLS, and a wider line admits no third address", func(t *testing.T) {
		declareClients(m, "postgresql", `"192.0.2.0/25"`)
		harness.Hides(t, givenPassword, m.Apply().Stdout)
		m.Settled()
		harness.Says(t, connect(machine.ClientAddress, ""), "in as shop")
		harness.Says(t, connect(machine.ClientAddress, "password=wrong"), "password authentication failed")
		harness.Says(t, connect(machine.ClientAddress, "sslmode=disable"), "pg_hba.conf rejects connection")
		harness.Says(t, connect(machine.ClientAddress, "dbname=postgres"), "no pg_hba.conf entry")
		harness.Says(t, connect(thirdAddress, ""), "pg_hba.conf rejects connection")
		m.Must("psql", "-Xwc", "SELECT 1", m.Read("/root/url"))
	})
	siteRule(t, m, "other clients and a second database need no restart", func(t *testing.T) {
		pid := m.PID(unit)
		declareClients(m, "postgresql", `"`+thirdAddress+`", "`+machine.ClientAddress6+`"`)
		m.Write(machine.Site+"/wiki.hcl", use(m, "wiki", "postgresql", `name = "wiki"`, "dump_schedule = null", `clients = ["192.0.2.2"]`))
		m.Apply()
		harness.Says(t, connect(thirdAddress, ""), "in as shop")
		harness.Says(t, connect(thirdAddress, "host="+machine.HostAddress6), "in as shop")
		harness.Says(t, connect(machine.ClientAddress, ""), "pg_hba.conf rejects connection")
		m.Must("rm", machine.Site+"/wiki.hcl")
		m.Apply()
		if m.PID(unit) != pid {
			t.Error("the server was restarted")
		}
	})
	siteRule(t, m, "a server without TLS admits its clients, too", func(t *testing.T) {
		declareClients(m, "postgresql", `"192.0.2.2"`, `settings = { ssl = "off" }`)
		m.Apply()
		m.Settled()
		harness.Says(t, connect(machine.ClientAddress, ""), "in as shop")
	})
	siteRule(t, m, "clients need TLS again in the run that removes ssl = off", func(t *testing.T) {
		declareClients(m, "postgresql", `"192.0.2.2"`)
		m.Apply()
		harness.Says(t, connect(machine.ClientAddress, "sslmode=disable"), "pg_hba.conf rejects connection")
	})
	siteRule(t, m, "a user with an MD5 hash keeps working", func(t *testing.T) {
		m.SQL("postgresql", "postgres", "SET password_encryption = md5; CREATE USER old PASSWORD 'pw'")
		m.Write(machine.Site+"/old.hcl", use(m, "old", "postgresql", `name = "old"`, "password = false", "dump_schedule = null", `clients = ["192.0.2.2"]`))
		defer m.Must("rm", machine.Site+"/old.hcl")
		m.Apply()
		harness.Says(t, m.Must("psql", "-XwAtc", "SELECT 'in as ' || current_user", "postgresql://old:pw@127.0.0.1:5433/old"), "in as old")
		harness.Says(t, connect(machine.ClientAddress, "dbname=old user=old password=pw"), "in as old")
	})
	siteRule(t, m, "a server that would not listen fails the leaf", func(t *testing.T) {
		declareClients(m, "postgresql", `"192.0.2.2"`, `start_settings = { listen_addresses = "localhost" }`)
		harness.Says(t, m.ApplyFails(3), "the server listens only on this host")
	})
	siteRule(t, m, "without clients, the server is closed again", func(t *testing.T) {
		declareClients(m, "postgresql", "")
		m.Apply()
		client.IsRefused(machine.HostAddress, 5433)
		if now := m.Sh("cat /etc/postgresql/*/main/pg_hba.conf"); now != rules {
			t.Errorf("pg_hba.conf is not as it was:\n%s", now)
		}
	})
}

func TestMariaDBAdmitsOnlyItsClients(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	client := m.Client()
	connect := func(from string, flags ...string) string {
		argv := []string{"env", "MYSQL_PWD=" + givenPassword, "mariadb", "--no-defaults", "-BNh" + machine.HostAddress, "-ushop", "shop"}
		return fromAddress(client, from, append(append(argv, flags...), "-e", "SELECT CONCAT('in as ', CURRENT_USER())")...)
	}
	accounts := func() string {
		return strings.Join(strings.Fields(m.SQL("mariadb", "mysql", "SELECT Host FROM global_priv WHERE User = 'shop' ORDER BY 1")), " ")
	}
	if m.Exists("/usr/lib/systemd/system/mariadb.socket") {
		m.Must("systemctl", "disable", "--now", "mariadb.socket") // it listens on all addresses, whatever bind-address says
	}
	m.Sh(`cd /etc/mysql; printf '[mariadbd]\nskip-name-resolve\n' >conf.d/quick.cnf
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout key.pem -out cert.pem 2>&1; chown mysql key.pem`)
	const withTLS = `settings = { ssl_cert = "/etc/mysql/cert.pem", ssl_key = "/etc/mysql/key.pem" }`
	siteRule(t, m, "a client needs the password and TLS, and a third address cannot connect", func(t *testing.T) {
		declareClients(m, "mariadb", `"192.0.2.0/25"`, withTLS)
		harness.Hides(t, givenPassword, m.Apply().Stdout)
		m.Settled()
		harness.Says(t, connect(machine.ClientAddress, "--ssl"), "in as shop@192.0.2.0/255.255.255.128")
		harness.Says(t, connect(machine.ClientAddress, "--ssl", "-pwrong"), "Access denied")
		harness.Says(t, connect(machine.ClientAddress, "--skip-ssl"), "Access denied")
		harness.Says(t, connect(thirdAddress, "--ssl"), "is not allowed to connect")
	})
	siteRule(t, m, "other clients need no restart, and the guide's second user connects", func(t *testing.T) {
		pid := m.PID("mariadb")
		declareClients(m, "mariadb", `"`+thirdAddress+`", "`+machine.ClientAddress6+`"`, withTLS)
		m.Write(machine.Site+"/user.hcl", "variable \"shop_b_password\" { default = \"second\" }\nlocals { clients = [\""+thirdAddress+"\"] }\n"+
			"scroll \"second\" {\n"+harness.Snippet(t, harness.ReadPage(t, "../../docs/database-host.md"), "mariadb")+"}\n")
		m.Apply()
		harness.Says(t, connect(thirdAddress, "--ssl"), "in as shop@"+thirdAddress)
		harness.Says(t, connect(thirdAddress, "--ssl", "-h"+machine.HostAddress6), "in as shop@"+machine.ClientAddress6)
		harness.Says(t, connect(thirdAddress, "--ssl", "-ushop_b", "-psecond"), "in as shop_b@")
		if got, want := accounts(), thirdAddress+" "+machine.ClientAddress6+" localhost"; got != want || m.PID("mariadb") != pid {
			t.Errorf("the accounts are for %s, want %s and no restart", got, want)
		}
		m.Must("rm", machine.Site+"/user.hcl")
	})
	siteRule(t, m, "an account with a wildcard fails the leaf", func(t *testing.T) {
		m.SQL("mariadb", "mysql", "CREATE USER shop@'%'")
		declareClients(m, "mariadb", `"192.0.2.2"`, withTLS)
		harness.Says(t, m.ApplyFails(3), "The account shop@% admits other hosts, too")
		harness.Says(t, connect(thirdAddress, "--skip-ssl"), "Access denied")
		m.SQL("mariadb", "mysql", "DROP USER shop@'%'")
	})
	siteRule(t, m, "an earlier account no longer requires TLS when it is no client", func(t *testing.T) {
		m.SQL("mariadb", "mysql", "CREATE USER shop@'192.0.2.2' IDENTIFIED BY 'old'")
		const row = "SELECT Priv FROM global_priv WHERE Host = '192.0.2.2'"
		found := m.SQL("mariadb", "mysql", row)
		harness.Says(t, m.Apply().Stdout, "sets the password; grants all on shop; requires TLS")
		declareClients(m, "mariadb", "")
		m.Apply()
		if now := m.SQL("mariadb", "mysql", row); now != found || accounts() != "192.0.2.2 localhost" {
			t.Errorf("the accounts are for %s, and the earlier one is %s, want %s", accounts(), now, found)
		}
		client.IsRefused(machine.HostAddress, 3306)
	})
	var byDefault string // the input that a server without TLS needs
	siteRule(t, m, "a client of a server with its default settings connects, but in clear text only if the block says so", func(t *testing.T) {
		declareClients(m, "mariadb", `"`+thirdAddress+`"`)
		if strings.TrimSpace(m.SQL("mariadb", "mysql", "SELECT @@have_ssl")) != "YES" {
			said := m.Golem(1, "plan", machine.Site).Stderr
			harness.Says(t, oneLine(said), "offers no TLS")
			byDefault = harness.Cures(t, said)[0]
		}
		declareClients(m, "mariadb", `"`+thirdAddress+`"`, byDefault)
		m.Apply()
		m.Settled()
		harness.Says(t, connect(thirdAddress), "in as shop@"+thirdAddress)
	})
	siteRule(t, m, "the accounts are undone after a setting has kept the server from starting", func(t *testing.T) {
		declareClients(m, "mariadb", `"192.0.2.2"`, `settings = { ssl_cert = "/etc/mysql/typo.pem" }`)
		harness.Says(t, m.ApplyFails(3), "its changes were undone")
		harness.Says(t, connect(thirdAddress), "in as shop@"+thirdAddress)
		harness.Says(t, connect(machine.ClientAddress), "Access denied")
	})
	siteRule(t, m, "the accounts follow a change of TLS in the same run, and in its rollback", func(t *testing.T) {
		declareClients(m, "mariadb", `"`+thirdAddress+`"`, withTLS)
		m.Apply()
		m.Settled()
		// Without TLS, the start script of Debian 13 would log errors. golem does not read this file.
		m.Sh(`printf '[client]\nskip-ssl-verify-server-cert\n' >>/etc/mysql/debian.cnf`)
		declareClients(m, "mariadb", `"`+thirdAddress+`"`, `settings = { ssl = "off" }`)
		harness.Says(t, m.Apply().Stdout, "no longer requires TLS")
		harness.Says(t, connect(thirdAddress, "--skip-ssl"), "in as shop@")
		m.Golem(0, "rollback", "--auto-approve", machine.Site)
		harness.Says(t, connect(thirdAddress, "--skip-ssl"), "Access denied")
		harness.Says(t, connect(thirdAddress, "--ssl"), "in as shop@")
		declareClients(m, "mariadb", `"`+thirdAddress+`"`, byDefault)
		m.Apply()
		harness.Says(t, connect(thirdAddress), "in as shop@")
	})
}

func TestNewCopiesOfTheDatabaseModulesKeepTheServersAndTheURLs(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	copies, err := zip.OpenReader("../testdata/released/59baf30f/modules.zip")
	m.Check(err)
	defer copies.Close()
	m.Declare(noWaits + `scroll "shop" {
  source   = "./modules/postgresql"
  name     = "shop"
  settings = { work_mem = "9MB" }
}
scroll "local" {
  source   = "./modules/postgresql"
  name     = "local"
  password = false
}
scroll "blog" {
  source = "./modules/mariadb"
  name   = "blog"
}
scroll "urls" {
  file "/root/urls" { content = "${scroll.shop.url} ${scroll.shop.password} ${scroll.blog.url} ${scroll.blog.password}" }
  file "/root/local" { content = "${scroll.local.url} ${scroll.local.password == null}" }
}
`)
	m.Check(os.CopyFS(m.Inside(machine.Site+"/modules"), copies))
	m.Apply()
	m.Settled()
	state := func() string {
		return m.PID("mariadb") + m.PID(machine.ServerUnit("postgresql")) + m.SQL("postgresql", "shop", "SELECT pg_conf_load_time()") + m.Read("/root/urls")
	}
	before := state()
	m.Must("env", "-C", machine.Site, "golem", "add", "--update")
	harness.Says(t, m.Read(machine.Site+"/modules/mariadb/variables.hcl"), "given_password")
	m.Apply()
	if now := state(); now != before {
		t.Errorf("a server or a URL has changed:\n%s\nand then\n%s", before, now)
	}
}
