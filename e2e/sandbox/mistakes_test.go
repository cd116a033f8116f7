package sandbox

import (
	"strings"
	"testing"

	"golem/e2e/steady"
)

// soundScroll is a small server without a mistake.
const soundScroll = `name = "shop"
policy {
  retry { max_attempts = 2 }
}
apt "nginx-light" {}
apt "python3" {}
apt "cron" {}
user "shop" { system = true }
directory "/var/lib/shop" { owner = "shop" }
file "/opt/shop/serve" {
  mode    = "0755"
  content = "#!/bin/sh\nset -e\n. /etc/shop.env\ndate >/var/lib/shop/started\nexec python3 -m http.server $PORT\n"
}
file "/etc/shop.env" {
  content = "PORT=8000\n"
  mode    = "0644"
}
command "token" {
  run     = ["touch", "/var/lib/shop/token"]
  creates = "/var/lib/shop/token"
  undo    = ["rm", "/var/lib/shop/token"]
}
process "shop" {
  command  = ["/opt/shop/serve"]
  user     = "shop"
  settings = { ProtectSystem = "full" }
}
file "/etc/systemd/system/worker.service" { content = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n" }
service "worker.service" {
  state   = "running"
  enabled = true
}
file "/etc/cron.d/shop" { content = "0 3 * * * shop /bin/true\n" }
file "/etc/nginx/conf.d/shop.conf" { content = "server { listen 8080; location / { proxy_pass http://127.0.0.1:8000; } }\n" }
service "nginx.service" {
  state     = "running"
  reload_on = ["file:/etc/nginx/conf.d/*"]
}
`

// mistakes are edits of soundScroll that golem validate passes. The scroll has no check block.
var mistakes = []struct{ name, right, wrong string }{
	{"a misspelt package", `"nginx-light"`, `"ngnix"`},
	{"a version that Debian lacks", `apt "cron" {}`, `apt "cron" { version = "1.5.7-8" }`},
	{"a forgotten package", `apt "python3" {}`, ``},
	{"a misspelt directive", "listen 8080", "lisen 8080"},
	{"a misspelt unit", `service "nginx.service"`, `service "ngnix.service"`},
	{"an unknown owner", `owner = "shop"`, `owner = "deploy"`},
	{"a wrong path of a program", `["/opt/shop/serve"]`, `["/opt/shop/bin/serve"]`},
	{"a program that is not executable", `"0755"`, `"0644"`},
	{"settings that the service cannot read", `mode    = "0644"`, `mode    = "0600"`},
	{"a sandbox that is too strict", `"full"`, `"strict"`},
	{"a port that is taken", "PORT=8000", "PORT=80"},
	{"a wrong creates", `creates = "/var/lib/shop/token"`, `creates = "/var/lib/shop/.token"`},
	{"an undo that fails", `["rm", "/var/lib/shop/token"]`, `["rmdir", "/var/lib/shop/token"]`},
	{"a directory in /run", "/var/lib/shop", "/run/shop"},
	{"a service that is not enabled", "enabled = true", ""},
	{"no reload_on", `reload_on = ["file:/etc/nginx/conf.d/*"]`, ""},
	{"a file that cron ignores", "/etc/cron.d/shop", "/etc/cron.d/shop.cron"},
	{"a certificate that is missing", "listen 8080;", "listen 8443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.key;"},
	{"a wrong port of the proxy", "127.0.0.1:8000", "127.0.0.1:8001"},
	{"a wrong program in a cron job", "/bin/true", "/usr/local/bin/report"},
}

func TestSixteenOfTwentyMistakesThatValidatePassesFailTheTest(t *testing.T) {
	steady.Sandbox.Only(t, "it runs 21 tests")
	w := bootWithDebian(t)
	w.declare(soundScroll)
	w.test(0)
	caught := 0
	for _, mistake := range mistakes {
		if !strings.Contains(soundScroll, mistake.right) {
			t.Fatalf("%s: the scroll lacks %q", mistake.name, mistake.right)
		}
		w.declare(strings.ReplaceAll(soundScroll, mistake.right, mistake.wrong))
		w.MustAsDev("golem validate 2>&1")
		answer := w.AsDev(golemTest)
		if answer.Code == 3 {
			caught++
		} else if answer.Code != 0 {
			t.Errorf("%s: exit %d: %s", mistake.name, answer.Code, answer.Stderr)
		}
		if strings.Contains(answer.Stdout, "--network") {
			t.Errorf("%s: golem blames the network", mistake.name)
		}
		t.Logf("%s: exit %d\n%s", mistake.name, answer.Code, answer.Stdout)
	}
	if t.Logf("caught %d of %d", caught, len(mistakes)); caught < 16 {
		t.Error("want at least 16")
	}
}
