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

// secureApplication is a server of nginx that stands for an application. Its page /secure demands HTTPS.
const secureApplication = `log_format scheme "$http_x_forwarded_proto $uri";
server {
	listen 127.0.0.1:8000;
	access_log /var/log/nginx/application.log scheme;
	set $page $http_x_forwarded_proto:$uri;
	if ($page = http:/secure) { return 301 https://$http_host$uri; }
	return 200 "$http_x_forwarded_proto://$http_host for $http_x_forwarded_for and $http_x_real_ip.";
}
`

// bootForTrustedProxies boots a host whose nginx has the directive geo, which Debian 11's nginx-light lacks.
func bootForTrustedProxies(t *testing.T) *machine.Machine {
	t.Helper()
	if machine.Suite == "bullseye" {
		return machine.ServerHost(t)
	}
	return machine.Boot(t)
}

func TestASiteBelievesOnlyItsTrustedProxies(t *testing.T) {
	t.Parallel()
	m := bootForTrustedProxies(t)
	client := m.Client()
	m.Write("/etc/nginx/conf.d/0-application.conf", secureApplication)
	m.Write("/srv/www/docs/index.html", "the docs")
	m.Sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 99 -subj /CN=tls.test -keyout /srv/key.pem -out /srv/chain.pem 2>&1")
	const backend, secure, trusted = `proxy = "http://127.0.0.1:8000"`, `health = "/secure"`, `trusted_proxies = ["192.0.2.0/25", "2001:db8::7"]`
	declare := func(proxiesOfShop string) {
		m.Declare(machine.OneAttempt + use(m, "shop", "site", `domains = ["shop.test"]`, backend, secure, proxiesOfShop) +
			use(m, "tls", "site", `domains = ["tls.test"]`, `proxy = "http://localhost:8000"`, secure, trusted, `certificate = { chain = "/srv/chain.pem", key = "/srv/key.pem" }`) +
			use(m, "office", "site", `domains = ["office.test"]`, `root = "/srv/www"`, "port = 8080", trusted, `allow = ["198.51.100.0/24"]`))
	}
	visit := func(from string, port int, domain, path, scheme, addresses string) string {
		request := fmt.Sprintf(`GET %s HTTP/1.0\r\nHost: %s\r\nX-Forwarded-Proto: %s\r\nX-Forwarded-For: %s\r\n\r\n`, path, domain, scheme, addresses)
		return fromAddress(client, from, "bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/%s/%d && printf '%s' >&3 && cat <&3", machine.HostAddress, port, request))
	}
	probesWith := func(scheme string) {
		m.T.Helper()
		path := "/probe-" + scheme
		m.Must("bash", "-c", harness.ReadPage(m.T, machine.ModulesDir+"/app/probe.sh"), "/opt/app/shop/probe", "8000", path, "shop.test", "400")
		harness.Says(m.T, m.Read("/var/log/nginx/application.log"), scheme+" "+path)
	}

	siteRule(t, m, "without the input, the probe says http, and the check sees the redirect loop", func(*testing.T) {
		declare("")
		m.Apply()
		probesWith("http")
		harness.SaysAll(m.T, oneLine(m.Golem(3, "check").Stdout), "shop.test", "redirect loop", "trusted_proxies")
	})
	siteRule(t, m, "with the input, the probe says https, and the check passes", func(*testing.T) {
		declare(trusted)
		m.Apply()
		m.Settled()
		probesWith("https")
		m.Golem(0, "check")
	})
	const proxy, stranger, visitor = machine.ClientAddress, thirdAddress, "198.51.100.9"
	for _, c := range []struct {
		rule, from                            string
		port                                  int
		domain, path, scheme, addresses, want string
	}{
		{"a proxy names the visitor", proxy, 80, "shop.test", "/secure", "https", visitor, "https://shop.test for " + visitor + " and " + visitor + "."},
		{"a stranger does not", stranger, 80, "shop.test:1", "/", "https", visitor, "http://shop.test for " + stranger + " and " + stranger + "."},
		{"the visitor's own claims do not count", proxy, 80, "shop.test", "/", "https, http", "10.6.6.6, " + visitor + ", 192.0.2.5", "http://shop.test for " + visitor},
		{"an unknown scheme is ignored, and the port is kept", proxy, 80, "shop.test:8443", "/", "gopher", visitor, "http://shop.test:8443 for"},
		{"a visitor with HTTPS is served on the HTTP port", proxy, 80, "tls.test", "/secure", "https", visitor, "https://tls.test for " + visitor},
		{"a visitor with HTTP is redirected", proxy, 80, "tls.test", "/a", "http", visitor, "Location: https://tls.test/a"},
		{"a stranger is redirected", stranger, 80, "tls.test", "/a", "https", visitor, "Location: https://tls.test/a"},
		{"the challenges of ACME are not redirected", stranger, 80, "tls.test", "/.well-known/acme-challenge/a", "http", visitor, "404 Not Found"},
		{"allow sees the visitor", proxy, 8080, "office.test", "/docs/", "https", visitor, "the docs"},
		{"allow sees the stranger", stranger, 8080, "office.test", "/docs/", "https", visitor, "403 Forbidden"},
		{"nginx's own redirects keep the visitor's scheme and port", proxy, 8080, "office.test", "/docs", "https", visitor, "Location: /docs/"},
	} {
		siteRule(t, m, c.rule, func(t *testing.T) {
			harness.Says(t, visit(c.from, c.port, c.domain, c.path, c.scheme, c.addresses), c.want)
		})
	}
	harness.Says(t, ask(m, 443, "tls.test", "/"), "https://tls.test for 127.0.0.1")
	harness.Says(t, ask(m, 443, "other.test", "/"), "421")
	harness.Hides(t, "warn", m.Sh("nginx -t 2>&1"))
}

func TestATrustedProxyThatIsNoNetworkGetsOneMessage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(filepath.Join(dir, "modules"), os.DirFS(machine.ModulesDir)))
	for _, bad := range []string{`"lb1"`, `"10.0.0.0/33"`, `"10.0.0.1; allow all"`, `""`, "null"} {
		scroll := useModule("site", `domains = ["a.test"]`, `root = "/a"`, `trusted_proxies = ["10.0.0.1", `+bad+"]")
		harness.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(scroll), 0o644))
		said := harness.Call{}.Must(t, 1, "validate", dir).Stderr
		harness.Says(t, said, "Write addresses or networks")
		if strings.Count(said, "Error") != 1 {
			t.Errorf("%s gets several messages:\n%s", bad, said)
		}
	}
}
