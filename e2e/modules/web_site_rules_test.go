package modules

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// shortWaits spares a test the seconds in which golem watches nginx.
const shortWaits = "policy { stays_up = \"0s\" }\n"

// echoApplication is a server of nginx that stands for an application. It answers 500 while /run/broken exists.
const echoApplication = `server {
	listen 127.0.0.1:8000;
	if (-e /run/broken) { return 500; }
	return 200 "path=$uri host=$http_host tenant=$http_x_tenant inner=$http_x_inner proto=$http_x_forwarded_proto.";
}
server { listen 80; server_name mine.test; return 200 "by hand"; }
`

// siteRule runs a subtest on a host that it shares with the rules before it.
func siteRule(t *testing.T, m *machine.Machine, name string, test func(t *testing.T)) {
	t.Helper()
	defer func() { m.T = t }()
	t.Run(name, func(t *testing.T) {
		m.T = t
		test(t)
	})
}

func TestSites(t *testing.T) {
	t.Parallel()
	m := bootForTrustedProxies(t)
	m.Write("/etc/nginx/conf.d/0-application.conf", echoApplication)
	for _, name := range []string{"/srv/media/a.txt", "/srv/media/.env", "/srv/secret"} {
		m.Write(name, "the text of "+name)
	}
	const application = `proxy = "http://127.0.0.1:8000"`
	unchanged := use(m, "moved", "site", `domains = ["old.test"]`, `root = "/srv"`, `extra = "return 301 http://a.test$request_uri;"`) +
		use(m, "www", "site", `domains = ["www.test"]`, `redirect = "https://a.test/"`) +
		use(m, "files", "site", `domains = ["files.test"]`, `root = "/srv"`, `fallback = "secret"`, `extra = "if (-e /run/no-files) { return 503; }"`) +
		use(m, "first", "site", `domains = ["first.test"]`, `root = "/var/www/html"`) +
		use(m, "own", "site", `domains = ["own.test"]`, `root = "/srv"`, `extra = "gzip off; location / { try_files $uri /secret; }"`)
	declare := func(domainsOfB, domainsOfA string, inputsOfA ...string) {
		m.Declare(shortWaits + unchanged + use(m, "b", "site", "domains = "+domainsOfB, application, "health = null", `extra = <<-END
			# Don't { proxy_set_header X-Inner comment;
			location /files/ { alias /srv/media/; proxy_set_header X-Inner block; }
			proxy_set_header X-Tenant "b;}"; proxy_set_header host inner.test;
			END`) + use(m, "a", "site", append(inputsOfA, "domains = "+domainsOfA, `static = { "/media" = "/srv/media" }`)...))
	}
	declare(`["b.test"]`, `["a.test", "c.test"]`, application)
	m.Apply()
	m.Settled()

	for _, c := range []struct{ rule, domain, path, want string }{
		{"the printed block shows a page", "first.test", "/", "Welcome to nginx"},
		{"a directory without a page gets the fallback", "files.test", "/media/", "the text of /srv/secret"},
		{"extra replaces the module's directives", "own.test", "/a.js", "the text of /srv/secret"},
		{"static files are served beside the application", "a.test", "/media/a.txt", "the text of /srv/media/a.txt"},
		{"no path leads out of a static directory", "a.test", "/media../secret", "path=/media../secret"},
		{"a static directory hides dot files", "a.test", "/media/.env", "404 Not Found"},
		{"an alias in extra hides dot files", "b.test", "/files/.env", "404 Not Found"},
		{"the application gets its own paths with dots", "a.test", "/code/.gitignore", "path=/code/.gitignore"},
		{"a header in extra reaches the application", "b.test", "/", "host=inner.test tenant=b;} inner= proto=http."},
		{"extra can redirect the whole site", "old.test", "/a?b", "Location: http://a.test/a?b"},
		{"a redirect needs no root", "www.test", "/a?b", "Location: https://a.test/a?b"},
		{"a redirect spares the challenges of ACME", "old.test", "/.well-known/acme-challenge/a", "404 Not Found"},
	} {
		siteRule(t, m, c.rule, func(t *testing.T) { harness.Says(t, ask(m, 80, c.domain, c.path), c.want) })
	}
	siteRule(t, m, "a site that is its port's only server passes on no other Host", func(t *testing.T) {
		m.Write(machine.Site+"/alone.hcl", use(m, "alone", "site", `domains = ["alone.test"]`, application, "port = 8080"))
		defer m.Must("rm", machine.Site+"/alone.hcl")
		m.Apply()
		answers(m, 8080, "alone.test", "/", "host=alone.test:8080")
		harness.Says(t, ask(m, 8080, "other.example", "/"), "421 Misdirected Request")
	})
	siteRule(t, m, "passwords in clear text are refused, and an .htaccess counts in the run that writes it", func(t *testing.T) {
		declareStaff := func(input string) {
			m.Write(machine.Site+"/staff.hcl", "scroll \"rules\" {\nfile \"/srv/staff/in side/.htaccess\" { content = \"Deny from all\" }\n}\n"+
				use(m, "staff", "site", `domains = ["staff.test"]`, `root = "/srv/staff"`, `basic_auth = { a = "xyzzy" }`, input))
		}
		defer m.Must("rm", machine.Site+"/staff.hcl")
		declareStaff("")
		said := m.Golem(1, "validate", machine.Site).Stderr
		harness.Says(t, m.ApplyFails(3), "clear text")
		declareStaff(harness.Cures(t, said)[0])
		harness.Hides(t, "never fires", m.Apply().Stdout)
		m.Sh("sed -i 's/in side/out side/' " + machine.Site + "/staff.hcl")
		m.Apply()
		answers(m, 80, "staff.test", "/out%%20sidestep", "401 Unauthorized")
		answers(m, 80, "staff.test", "//out%%20side/a", "403 Forbidden")
	})
	siteRule(t, m, "an .htaccess that a program has written counts from the next apply on", func(*testing.T) {
		m.Write("/srv/media/.htaccess", "Require all denied")
		defer m.Must("rm", "/srv/media/.htaccess")
		m.Apply()
		answers(m, 80, "a.test", "/media/a.txt", "403 Forbidden")
	})
	siteRule(t, m, "health counts beside root", func(*testing.T) {
		m.Write("/run/no-files", "")
		defer m.Must("rm", "/run/no-files")
		failsCheck(m, "503")
	})
	siteRule(t, m, "a domain moves to a site above in one run", func(*testing.T) {
		declare(`["b.test", "c.test"]`, `["a.test"]`, application)
		m.Apply()
		answers(m, 80, "c.test", "/", "tenant=b")
	})
	siteRule(t, m, "a domain of a site that was written by hand is refused", func(t *testing.T) {
		declare(`["b.test", "c.test"]`, `["a.test", "mine.test"]`, application)
		harness.Says(t, m.ApplyFails(3), "by hand")
	})
	siteRule(t, m, "a site that loses its application is rolled back", func(t *testing.T) {
		declare(`["b.test", "c.test"]`, `["a.test"]`, `proxy = "http://127.0.0.1:8001"`, `policy { stays_up = "3s" }`)
		harness.Says(t, m.ApplyFails(3), "502 Bad Gateway")
		answers(m, 80, "a.test", "/", "host=a.test")
	})
	siteRule(t, m, "an application that was down fails golem check and no apply", func(t *testing.T) {
		m.Write("/run/broken", "")
		declare(`["b.test", "c.test"]`, `["a.test"]`, application, `max_body_size = "1m"`)
		m.Apply()
		failsCheck(m, "500 Internal Server Error")
	})
}

// failsCheck wants golem check to fail with a text.
func failsCheck(m *machine.Machine, want string) {
	m.T.Helper()
	harness.Says(m.T, m.Golem(3, "check").Stdout, want)
}

func TestTwoSitesCannotHaveOneDomainOnOnePort(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(filepath.Join(dir, "modules"), os.DirFS(machine.ModulesDir)))
	validate := func(code, port int) string {
		first := strings.Replace(useModule("site", "domains = [\"b.test\"]\nroot = \"/b\""), "site", "first", 1)
		second := useModule("site", fmt.Sprintf("domains = [\"a.test\", \"b.test\"]\nroot = \"/a\"\nport = %d", port))
		harness.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(first+second), 0o644))
		return harness.Call{}.Must(t, code, "validate", dir).Stderr
	}
	harness.Says(t, validate(1, 80), "domain:b.test")
	validate(0, 8080)
}
