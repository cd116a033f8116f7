package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestASiteIsSafeByDefault(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	for _, name := range []string{"/srv/www/index.html", "/var/lib/shop-uploads/a.html", "/var/lib/shop-uploads/a.pdf"} {
		m.Write(name, "a page")
	}
	m.Write("/etc/nginx/snippets/own.conf", "server_tokens on; ssl_ciphers HIGH;\n")
	declare := func(inputs ...string) {
		m.Declare(shortWaits + use(m, "tls", "certificate", `domains = ["shop.test"]`) +
			use(m, "site", "site", append(inputs, `domains = ["shop.test"]`, "certificate = scroll.tls.files",
				`app = { root = "/srv/www", static = { "/media/" = "/var/lib/shop-uploads", "/assets/" = "/srv/www" } }`)...))
		m.Apply()
	}
	get := func(path string) string { return ask(m, 443, "shop.test", path) }
	wantNo := func(t *testing.T, answer, text string) {
		t.Helper()
		if !strings.HasPrefix(answer, "HTTP/1.1 ") || strings.Contains(answer, text) {
			t.Errorf("want an answer without %q, got:\n%s", text, answer)
		}
	}
	accepts := func(domain, ciphers string) bool {
		return m.Run("openssl", "s_client", "-connect", "127.0.0.1:443", "-servername", domain, "-tls1_2", "-cipher", ciphers).Code == 0
	}
	const hsts, onlyCBC = "Strict-Transport-Security: max-age=", "ALL:!AESGCM:!CHACHA20:!AESCCM:!ARIAGCM"

	declare()
	siteRule(t, m, "no answer has nginx's version", func(t *testing.T) {
		for _, answer := range []string{get("/"), get("/missing"), ask(m, 80, "shop.test", "/"), ask(m, 443, "unknown.test", "/")} {
			wantNo(t, answer, "nginx/")
		}
	})
	siteRule(t, m, "TLS 1.2 works without CBC", func(t *testing.T) {
		for _, domain := range []string{"shop.test", "unknown.test"} {
			if accepts(domain, onlyCBC) || !accepts(domain, "AESGCM") {
				t.Errorf("%s accepts CBC, or refuses GCM", domain)
			}
		}
	})
	siteRule(t, m, "only uploads are in a sandbox", func(t *testing.T) {
		harness.SaysAll(t, get("/media/a.html"), "200 OK", "X-Content-Type-Options: nosniff", "Content-Security-Policy: sandbox")
		harness.Says(t, get("/media/a.pdf"), "X-Content-Type-Options: nosniff")
		for _, path := range []string{"/", "/assets/index.html", "/media/a.pdf"} {
			wantNo(t, get(path), "sandbox")
		}
	})
	siteRule(t, m, "hsts is off by default", func(t *testing.T) { wantNo(t, get("/"), hsts) })
	siteRule(t, m, "hsts and the headers of extra are in every answer", func(t *testing.T) {
		declare("hsts = true", `extra = "add_header X-Own yes;"`)
		answers(m, 443, "shop.test", "/", hsts+"31536000\r\n")
		answers(m, 443, "shop.test", "/missing", hsts)
		answers(m, 443, "shop.test", "/media/a.html", hsts)
		harness.SaysAll(t, get("/media/a.html"), "X-Own: yes", "sandbox")
		wantNo(t, ask(m, 80, "shop.test", "/"), hsts)
	})
	for _, extra := range []string{"server_tokens on; ssl_ciphers HIGH;", "include snippets/own.conf;"} {
		siteRule(t, m, "extra overrides the defaults: "+extra, func(*testing.T) {
			declare("hsts = 0", `extra = "`+extra+`"`)
			answers(m, 443, "shop.test", "/", hsts+"0\r\n")
			answers(m, 443, "shop.test", "/", "nginx/")
			m.Until("nginx accepts CBC", func() bool { return accepts("shop.test", onlyCBC) })
		})
	}
}
