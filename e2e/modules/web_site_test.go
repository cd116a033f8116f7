package modules

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestASiteHasTLSInTheFirstRunAndItsKeyStays(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/srv/www/index.html", "the page\n")
	m.Write("/srv/www/.env", "a secret\n")
	awaitSshd(m, 22) // under ssh.socket, the first client starts it
	found := m.Print()
	declare := func(domains string, more ...string) {
		m.Declare(use(m, "tls", "certificate", "domains = "+domains) +
			use(m, "site", "site", append(more, "domains = "+domains, `root = "/srv/www"`, "certificate = scroll.tls.files")...))
	}
	declare(`["shop.test"]`)
	m.Apply()
	m.Settled()
	harness.Says(t, ask(m, 443, "shop.test", "/"), "the page")
	harness.Says(t, ask(m, 443, "shop.test", "/.env"), "404 Not Found")
	harness.Says(t, ask(m, 80, "shop.test", "/a?b"), "Location: https://shop.test/a?b")
	harness.Says(t, ask(m, 443, "unknown.test", "/"), "421 Misdirected Request")
	const keyFile = "/etc/certificates/shop.test/current/privkey.pem"
	harness.Says(t, m.Must("stat", "-c", "%a %U", keyFile), "600 root")
	key, pid := m.Read(keyFile), m.PID("nginx.service")

	long := strings.Repeat("long-", 12) + "a.shop.test"
	declare(`["shop.test", "` + long + `"]`)
	m.Apply()
	serves(m, long, "DNS:"+long)

	before := m.Read("/etc/nginx/conf.d/shop.test.conf")
	for _, bad := range []struct{ input, said string }{
		{`extra = "no_such_directive on;"`, `unknown directive "no_such_directive"`},
		{"port = 22", `"nginx has loaded the site shop.test" does not hold`}, // sshd has it, and the reload says nothing
	} {
		declare(`["shop.test", "`+long+`"]`, bad.input, machine.OneAttempt)
		harness.Says(t, m.ApplyFails(3), bad.said)
		m.Holds("/etc/nginx/conf.d/shop.test.conf", before)
		answers(m, 443, "shop.test", "/", "the page")
	}
	if m.PID("nginx.service") != pid {
		t.Error("nginx was started anew")
	}

	harness.Says(t, m.Destroy().Stdout, "/etc/certificates/shop.test")
	m.Holds(keyFile, key)
	m.Sh("rm -r /etc/certificates")
	m.SameButTimes("after destroy", found)
}

func TestTheWebModulesRefuseBadInputs(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	modules, err := filepath.Abs(machine.ModulesDir)
	b.Must(err)
	const app = "name = \"a\"\ncommand = [\"python\"]\n"
	const site = "domains = [\"a.test\"]\nroot = \"/a\"\n"
	for _, c := range []struct{ module, inputs, said string }{
		{"certificate", `domains = []`, "at least one domain"},
		{"certificate", `domains = ["https://a.test"]`, "without a scheme"},
		{"certificate", "domains = [\"*.a.test\"]\n" + byPebble, "wildcard"},
		{"certificate", "domains = [\"a.test\"]\nname = \"../x\"", "A name has"},
		{"site", `domains = ["a.test"]`, "either root"},
		{"site", "domains = [\"a.test\"]\nproxy = \"127.0.0.1:8000\"", "Write a URL"},
		{"site", "domains = [\"a.test\"]\nroot = \"www\"", "absolute path"},
		{"site", "domains = [\"a.test\"]\nroot = \"/a\"\nstatic = { \"/\" = \"/b\" }", "a path below /"},
		{"site", "domains = [\"a.test\"]\nproxy = \"http://a\"\nhealth = \"up\"", "like /health"},
		{"postgresql", `name = "postgres"`, "belongs to PostgreSQL"},
		{"postgresql", "name = \"a\"\ndumps_kept = 0", "at least one dump"},
		{"python-app", app, "either repository or archive"},
		{"python-app", app + "repository = \"/a\"\nhealth = \"/\"", "needs a port"},
		{"python-app", app + "repository = \"/a\"\nport = 80", "does not run as root"},
		{"site", "domains = [\"a.test\"]\nredirect = \"b.test\"", "Write a URL"},
		{"site", "domains = [\"a.test\"]\nredirect = \"http://b.test\"\nroot = \"/a\"", "either root"},
		{"site", "domains = [\"a.test\"]\napp = {}", "needs a port"},
		{"mariadb", `name = "mysql"`, "belongs to MariaDB"},
		{"app", app, "either repository or archive"},
		{"app", app + "repository = \"/a\"\nshared = [\"a/../../b\"]", "stays inside the code"},
		{"app", app + "repository = \"/a\"\nshared = { \"/etc\" = \"/b\" }", "stays inside the code"},
		{"app", app + "repository = \"/a\"\nshared = { a = \"b\" }", "is absolute"},
		{"app", app + "repository = \"/a\"\nport = 3000\nspare_port = 3000", "differs from it"},
		{"app", app + "repository = \"/a\"\nspare_port = 3000", "needs a port"},
		{"app", app + "repository = \"/a\"\nfiles = { \"a/../../b\" = \"\" }", "stays inside the release"},
		{"app", app + "repository = \"/a\"\nfiles = { \"a/b\" = \"\" }\nshared = [\"a\"]", "stays inside the release"},
		{"app", app + "repository = \"/a\"\nwritable = [\"/etc\"]", "stays inside the release"},
		{"app", app + "repository = \"/a\"\nwritable = [\"\"]", "stays inside the release"},
		{"app", app + "repository = \"/a\"\nwritable = [\"a\"]\nstatic = { \"/\" = \"a/b\" }", "the document root"},
		{"app", app + "repository = \"/a\"\nstop_timeout = \"soon\"", "whole seconds"},
		{"app", app + "repository = \"/a\"\nfallback = \"index.html\"", "Only a static site"},
		{"python-app", app + "repository = \"/a\"\nfiles = { \"/etc/a\" = sensitive(\"b\") }", "stays inside the release"},
		{"python-app", app + "repository = \"/a\"\nwritable = [\"..\"]", "stays inside the release"},
		{"site", "domains = [\"a.test\"]\nroot = \"/a\"\nfallback = \"../a\"", "in the document root"},
		{"site", "domains = [\"a.test\"]\nroot = \"/a\"\nfallback = \"a\"\nextra = \"location / { }\"", "fallback has no effect"},
		{"site", site + "basic_auth = {}", "at least one user"},
		{"site", site + `basic_auth = { "a:b" = "xyzzy" }`, "no colon"},
		{"site", site + `basic_auth = { a = "xyzzy\n" }`, "no line break"},
		{"site", site + `basic_auth = { a = null }`, "is not empty"},
		{"site", site + "allow = []", "at least one network"},
		{"site", site + `allow = ["office"]`, "addresses or networks"},
		{"site", site + `allow = ["10.0.0.0/8; allow all"]`, "addresses or networks"},
		{"site", site + "allow = [\"::1\"]\nhealth = \"/$uri\"", "health has only"},
		{"site", "domains = [\"a.test\"]\nredirect = \"http://b.test\"\nallow = [\"::1\"]", "redirects before"},
		{"site", site + "expiry_days = -1", "whole days"},
		{"site", "domains = [\"a.test\"]\nroot = \"/a\"\nhsts = true", "needs a certificate"},
		{"site", "domains = [\"a.test\"]\nroot = \"/a\"\nhsts = \"1y\"\ncertificate = { chain = \"/a\", key = \"/b\" }", "whole seconds"},
		{"app", app + "repository = \"/a\"\nsettings = [\"PrivateTmp=yes\"]", "Write a map"},
		{"app", app + "repository = \"/a\"\nsettings = { EnvironmentFile = \"/b\" }", "Write variables in env"},
		{"python-app", app + "repository = \"/a\"\nsettings = { User = \"root\" }", "needs its own"},
		{"python-app", app + "repository = \"/a\"\nenv = { \"a b\" = 1 }", "A variable's name"},
		{"app", app + "repository = \"/a\"\nphp = true", "either php or command"},
		{"app", app + "repository = \"https://a.test/a\"\ndeploy_key = \"xyzzy\"", "reached by ssh"},
		{"app", "name = \"a\"\nrepository = \"/a\"\ncommand = [\"puma\", \"-p\", \"3000\"]\n" + withSpare, "cannot name the port"},
	} {
		b.Declare(fmt.Sprintf("scroll \"a\" {\nsource = %q\n%s\n}\n", modules+"/"+c.module, c.inputs))
		said := harness.Call{}.Must(t, 1, "validate", b.Scroll).Stderr
		harness.Says(t, said, c.said)
		if n := strings.Count(said, "Error: "); n != 1 {
			t.Errorf("%d messages for %s:\n%s", n, c.inputs, said)
		}
	}
}
