package facts

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/system/nginx"
	"golem/scrolls"
)

func TestASiteIsPlacedWhereItReplacesNoDefaultServer(t *testing.T) {
	const (
		debian    = "events {}\nhttp {\n include /etc/nginx/conf.d/*.conf;\n include sites-enabled/*;\n}\n"
		onlyConfD = "http { include conf.d/*.conf; }"
		wiki      = "server { listen 80; listen 443 ssl; server_name _; }"
		golems    = "server { listen 80; location = /.well-known/golem-site { } }"
		early     = "conf.d/shop.conf"
		late      = "conf.d/zz-site-shop.conf"
		last      = "sites-enabled/zz-site-shop"
	)
	type files = map[string]string
	for _, c := range []struct {
		rule                    string
		files                   files
		path, conflict, warning string
	}{
		{"without nginx", files{"nginx.conf": ""}, early, "", ""},
		{"a marked default stays by itself", files{"sites-enabled/a": "server { listen 80 default_server; }"}, early, "", ""},
		{"behind a site in sites-enabled", files{"sites-enabled/wiki": wiki}, last, "", ""},
		{"behind a site in conf.d", files{"conf.d/wiki.conf": wiki}, late, "", ""},
		{"a site that comes first stays so", files{"conf.d/a.conf": wiki}, early, "", ""},
		{"a default for one port is not enough", files{"sites-enabled/a": "server { listen 80 default_server; }", "sites-enabled/wiki": wiki}, last, "", ""},
		{"a server without listen has port 80", files{"sites-enabled/wiki": "server { root /a; }"}, last, "", ""},
		{"another spelling, in an include", files{"sites-enabled/wiki": "server { include a; }", "a": "listen '0.0.0.0:443' ssl;\r\n"}, last, "", ""},
		{"other ports and addresses", files{"sites-enabled/wiki": "server { listen 8080; listen 127.0.0.2; listen 10.0.0.1:81; listen [::]:80; }"}, early, "", ""},
		{"an address that another server binds", files{"sites-enabled/wiki": "server { listen 10.0.0.1; }"}, early, "", "No request to 10.0.0.1:80"},
		{"a name that the site takes", files{"sites-enabled/a": "server { listen 80 default_server; server_name a Shop.test; }"}, early, "", "loses those"},
		{"a name that the site does not get", files{"conf.d/a.conf": "server { server_name shop.test; listen 443; }"}, early, "", "*:443, and keeps"},
		{"the same name at another port", files{"conf.d/a.conf": "server { listen 81; server_name shop.test; } server { }"}, early, "", ""},
		{"comments, texts and upstreams", files{"sites-enabled/a": "# server { }\nupstream a { server b; }\nmap $a $b { a \"server { }\"; }"}, early, "", ""},
		{"a hidden file is not read", files{"sites-enabled/.wiki.swp": wiki}, early, "", ""},
		{"a broken file and a circle", files{"sites-enabled/wiki": wiki + " include sites-enabled/*; } } ; \""}, last, "", ""},
		{"no place is late enough", files{"sites-enabled/zzz": wiki}, early, "sites-enabled/zzz gets", ""},
		{"a place that nginx does not read", files{"nginx.conf": onlyConfD, "conf.d/zzz.conf": wiki}, early, "default_server", ""},
		{"a site that is the default stays so", files{early: wiki, "sites-enabled/wiki": wiki}, early, "", "server in /etc/nginx/sites-enabled/wiki"},
		{"a new port moves the site back", files{early: golems, "sites-enabled/wiki": wiki}, last, "", ""},
		{"a site never moves forward", files{last: wiki}, last, "", ""},
		{"behind another site of golem", files{"conf.d/www.conf": golems}, late, "", ""},
		{"golem's sites are no conflict", files{"sites-enabled/zz-site-www": golems}, early, "", ""},
		{"the server for challenges yields", files{"sites-enabled/zz-acme-shop": "server { listen 80; }"}, early, "", ""},
	} {
		t.Run(c.rule, func(t *testing.T) {
			all := files{"nginx.conf": debian}
			maps.Copy(all, c.files)
			got := readNginxData(hostWithNginx(t, all), scrolls.Attrs{"name": "shop", "listen": []any{"80", "443"}, "domains": []any{"shop.test"}})
			for name, want := range map[string]string{"path": nginx.Dir + "/" + c.path, "conflict": c.conflict, "warning": c.warning} {
				if !strings.Contains(got[name], want) || (want == "" && got[name] != "") {
					t.Errorf("%s is %q, want %q", name, got[name], want)
				}
			}
		})
	}
}

func TestASiteWarnsIfItOpensIPv6BesideAServerWithoutIt(t *testing.T) {
	for listen, warns := range map[string]bool{"listen 80;": true, "listen 80; listen [::]:80;": false, "listen 81;": false} {
		h := hostWithNginx(t, map[string]string{"nginx.conf": "http { server { " + listen + " } include conf.d/*; }"})
		got := readNginxData(h, scrolls.Attrs{"name": "shop", "listen": []any{"80", "[::]:80"}})["warning"]
		if strings.Contains(got, "only on IPv4") != warns {
			t.Errorf("%s: the warning is %q", listen, got)
		}
	}
}

func TestTheGroupIsThatOfNginxsWorkers(t *testing.T) {
	for config, want := range map[string]string{"user nginx;": "nginx", "user www web;": "web", "http { map $a $b { user c; } }": ""} {
		if got := readNginxData(hostWithNginx(t, map[string]string{"nginx.conf": config}), scrolls.Attrs{"name": "shop"})["group"]; got != want {
			t.Errorf("%s: got %q, want %q", config, got, want)
		}
	}
}

// hostWithNginx returns a host with some files, by their paths below /etc/nginx.
func hostWithNginx(t *testing.T, all map[string]string) *host.Host {
	t.Helper()
	root := t.TempDir()
	for name, text := range all {
		file := filepath.Join(root, nginx.Dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return &host.Host{Root: root}
}
