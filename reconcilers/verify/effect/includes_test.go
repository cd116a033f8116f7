package effect

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

// serversAt returns a booted host with some files, on which the services in a list run.
func serversAt(t *testing.T, services string, files map[string]string) *host.Host {
	root := t.TempDir()
	for name := range strings.FieldsSeq(services) {
		unit := "/lib/systemd/system/" + name + ".service"
		files[unit] = "[Service]\nExecReload=/bin/kill $MAINPID\n" + files[unit]
		files[invocationPrefix+name+".service"], files["/sys/fs/cgroup/system.slice/"+name+".service/cgroup.procs"] = "", "7\n"
	}
	for name, text := range files {
		name = filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = errors.Join(err, os.Symlink(target, name))
		} else {
			err = errors.Join(err, os.WriteFile(name, []byte(text), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	h.Booted = true
	return h
}

func TestOnlyTheFilesThatAServerIncludesAreCertain(t *testing.T) {
	h := serversAt(t, "nginx apache2 named mariadb dnsmasq shop rsyslog ntpd own", map[string]string{
		"/var/lib/dpkg/status":             "Package: ntp\nConffiles:\n /etc/ntpd.conf 0\n",
		"/var/lib/dpkg/info/ntp.list":      "/lib/systemd/system/ntpd.service\n",
		"/etc/nginx/nginx.conf":            "include /etc/nginx/sites-enabled/*;\n# include /etc/nginx/old/*;\nauth_basic_user_file /etc/nginx/users;\n",
		"/etc/nginx/sites-enabled/a":       "-> ../sites-available/a",
		"/etc/nginx/sites-available/a":     "server { listen 80; include snippets/used.conf; } # include snippets/unused.conf;\ninclude /etc/nginx/sites-enabled/a;\n",
		"/etc/nginx/sites-enabled/app":     "-> ../../../srv/app/site.conf",
		"/srv/app/site.conf":               "server {}\n",
		"/etc/apache2/apache2.conf":        "IncludeOptional conf-enabled/*.conf\nInclude ports.conf\n",
		"/etc/bind/named.conf":             `include "/etc/bind/named.conf.local";`,
		"/etc/bind/named.conf.local":       `zone "a" { file "db.a"; }; zone "b" { file "/etc/bind/db.b"; };`,
		"/etc/mysql/my.cnf":                "!includedir /etc/mysql/conf.d/\n",
		"/etc/mysql/conf.d/mysql.cnf":      "[mysql]\n",
		"/etc/dnsmasq.conf":                "# nothing\n",
		"/etc/rsyslog.conf":                `include(file="/etc/rsyslog.d/*.conf")`,
		"/etc/shop/main.ini":               "include = extra.ini\n;include = other.ini\n",
		"/lib/systemd/system/shop.service": "ExecStart=/bin/shop /etc/shop/main.ini\nEnvironmentFile=/opt/shop/.env\n",
	})
	index := newReaderIndex(h, activeUnits(h, "*.service"))
	for want, files := range map[string]string{
		"reload nginx":    "/etc/nginx/nginx.conf /etc/nginx/sites-enabled/new /etc/nginx/sites-available/a /etc/nginx/snippets/used.conf /srv/app/site.conf",
		"reload? nginx":   "/etc/nginx/users",
		"reload apache2":  "/etc/apache2/conf-enabled/a.conf /etc/apache2/ports.conf",
		"reload named":    "/var/cache/bind/db.a /etc/bind/db.b",
		"restart mariadb": "/etc/mysql/conf.d/tuning.cnf",
		"restart dnsmasq": "/etc/dnsmasq.d/office",
		"restart rsyslog": "/etc/rsyslog.d/app.conf",
		"reload shop":     "/etc/shop/extra.ini",
		"restart shop":    "/opt/shop/.env",
		"reload? shop":    "/etc/shop/other.ini",
		"reload? own":     "/etc/own.conf",
		"reload ntpd":     "/etc/ntpd.conf",
		"": "/etc/nginx/old/z /etc/nginx/snippets/unused.conf /etc/nginx/sites-available/b /etc/nginx/notes.txt /etc/apache2/conf-enabled/a.txt " +
			"/etc/bind/db.unused /var/cache/bind/db.unused /etc/mysql/conf.d/mysql.cnf /etc/dnsmasq.d/README /etc/dnsmasq.d/office.dpkg-old",
	} {
		for file := range strings.FieldsSeq(files) {
			got := ""
			for _, r := range index.readersOf(file) {
				if !mayBeRead(file) {
					t.Errorf("golem would not ask who reads %s", file)
				}
				got += r.needs + map[bool]string{true: " ", false: "? "}[r.isCertain] + strings.TrimSuffix(r.ID, ".service")
			}
			if got != want {
				t.Errorf("%s: %q, want %q", file, got, want)
			}
		}
	}
}

func TestOnlyAHarmlessReloadIsInferred(t *testing.T) {
	for units, want := range map[string]bool{"nginx ssh postgresql@15-main": true, "httpd nftables supervisor shop prometheus-node-exporter": false} {
		for unit := range strings.FieldsSeq(units) {
			if got := (&timeline{}).unaskedAction(Pending{Unit: unit + ".service", Needs: reload}) == reload; got != want {
				t.Errorf("%s: %t", unit, got)
			}
		}
	}
	for socket, want := range map[string]bool{"ssh": false, "other": true} {
		h := serversAt(t, "ssh", map[string]string{})
		l, c := timeline{host: h, Run: Run{Ignored: ignoreNothing}}, change{path: "/etc/ssh/sshd_config", to: "new"}
		l.readers().sockets = []string{socket + ".socket"}
		if got := l.pendingOf(c, "old", l.readers().readersOf(c.path), nil); len(got) != 1 || (l.unaskedAction(got[0]) == reload) != want {
			t.Errorf("sshd beside %s.socket: %+v", socket, got)
		}
	}
}
