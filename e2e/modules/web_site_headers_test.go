package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// trustingExpress believes its proxy. It answers with a link, the visitor's address, and the headers of proxies.
const trustingExpress = `const app = require('/usr/share/nodejs/express')().set('trust proxy', true)
app.use((r, answer) => answer.send(r.protocol + '://' + r.hostname + '/reset for ' + r.ip + ' ' + JSON.stringify(r.headers)))
app.listen(8000, '127.0.0.1')`

const echoingPHP = `<?php echo json_encode(array_filter($_SERVER, fn($name) => strpos($name, 'HTTP_') === 0, ARRAY_FILTER_USE_KEY), 64);`

// balancerConfig follows the module's README. Its second port passes the visitor's X-Forwarded-For on, as a careless proxy does.
const balancerConfig = `defaults
	mode http
	timeout connect 1m
	timeout client 1m
	timeout server 1m
listen sites
	bind :443 ssl crt /srv/balancer.pem
	option forwardfor
	http-request del-header X-Forwarded-For
	http-request set-header X-Forwarded-Proto https if { ssl_fc }
	http-request set-header X-Forwarded-Proto http unless { ssl_fc }
	server nginx 127.0.0.1:80 source 127.0.0.5
listen careless
	bind :81
	server nginx 127.0.0.1:80 source 127.0.0.5
`

func TestNoVisitorForgesTheHeadersOfAProxy(t *testing.T) {
	t.Parallel()
	m := machine.BootProxied(t)
	m.Write("/srv/server.js", trustingExpress)
	m.Write("/srv/www/index.php", echoingPHP)
	m.Write("/etc/haproxy/haproxy.cfg", balancerConfig)
	m.Sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lb -keyout /srv/key.pem -out /srv/chain.pem 2>&1
cat /srv/chain.pem /srv/key.pem >/srv/balancer.pem; systemctl start haproxy; systemd-run -E NODE_PATH=/usr/share/nodejs node /srv/server.js 2>&1`)
	m.Until("Express listens", func() bool { return m.Run("curl", "-s", "127.0.0.1:8000").Code == 0 })
	const express, trusted = `proxy = "http://127.0.0.1:8000"`, `trusted_proxies = ["127.0.0.5"]`
	php := `app = { root = "/srv/www", fastcgi = "unix:` + m.Sh("printf %s /run/php/php[0-9]*-fpm.sock") + `" }`
	site := func(name string, inputs ...string) string {
		return use(m, name, "site", append(inputs, `domains = ["`+name+`.test"]`)...)
	}
	m.Declare(site("shop", express) + site("balanced", express, trusted) + site("wiki", php) + site("blog", php, trusted) +
		site("part", express, `extra = "proxy_set_header X-Forwarded-Prefix /part;"`) +
		site("page", php, `extra = "fastcgi_param HTTP_X_FORWARDED_PREFIX /page;"`) +
		site("office", express, trusted, `allow = ["198.51.100.0/24"]`) +
		site("open", express, `trusted_proxies = ["0.0.0.0/0"]`, `allow = ["198.51.100.0/24"]`))
	harness.Says(t, oneLine(m.Apply().Stdout), "trusted_proxies has 0.0.0.0/0, so each visitor can claim an address in allow")
	harness.Hides(t, "warn", m.Sh("nginx -t 2>&1"))

	visit := func(url, domain, address string) string {
		argv := []string{"curl", "-sik", "--interface", "127.0.0.9", url, "-HHost: " + domain, "-HX-Forwarded-For: " + address}
		for _, name := range []string{"Host", "Port", "Proto", "Scheme", "Ssl", "Prefix"} {
			argv = append(argv, "-HX-Forwarded-"+name+": forged")
		}
		return m.Must(append(argv, "-HForwarded: host=forged", "-HX-Real-IP: forged")...)
	}
	const direct, balanced = "http://127.0.0.1/", "https://127.0.0.1/"
	for _, c := range []struct {
		url, domain string
		wants       []string
	}{
		{direct, "shop.test", []string{"http://shop.test/reset for 127.0.0.9", `"x-forwarded-port":"80"`}},
		{direct, "balanced.test", []string{"http://balanced.test/reset for 127.0.0.9"}},
		{balanced, "balanced.test", []string{"https://balanced.test/reset for 127.0.0.9", `"x-forwarded-port":"443"`}},
		{direct, "wiki.test", []string{`HOST":"wiki.test"`, `FOR":"127.0.0.9"`, `PROTO":"http"`, `PORT":"80"`}},
		{balanced, "blog.test", []string{`FORWARDED_HOST":"blog.test"`, `FOR":"127.0.0.9"`, `PROTO":"https"`, `PORT":"443"`}},
		{direct, "part.test", []string{`"x-forwarded-prefix":"/part"`}},
		{direct, "page.test", []string{`PREFIX":"/page"`}},
	} {
		siteRule(t, m, c.url+" for "+c.domain, func(t *testing.T) {
			answer := visit(c.url, c.domain, "forged")
			harness.SaysAll(t, answer, c.wants...)
			harness.Hides(t, "forged", answer)
		})
	}
	if conf := m.Sh("grep -ih x.forwarded.proto /etc/nginx/conf.d/*wiki*"); !strings.Contains(conf, "X-Forwarded-Proto $scheme;") {
		t.Errorf("the probe of a released app would take the site's scheme for https: %s", conf)
	}
	harness.Says(t, visit("http://127.0.0.1:81/.well-known/golem-site%0a", "office.test", "127.0.0.71"), "403 Forbidden")
}
