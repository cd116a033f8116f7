package effect

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestACertificateIsReadByTheServersWhoseSettingsNameIt(t *testing.T) {
	root := t.TempDir()
	files := map[string]string{
		"/etc/nginx/sites-enabled/a": "ssl_certificate \"/etc/ssl/both.pem\";\n# ssl_certificate /etc/ssl/old.pem;\n" +
			"ssl_certificate_key /srv/tls/a.key; include snippets/used.conf;\nssl_certificate /etc/ssl/link.pem;",
		"/etc/nginx/sites-available/off":  "ssl_certificate /etc/ssl/off.pem;",
		"/etc/nginx/snippets/used.conf":   "ssl_certificate /etc/ssl/used.pem;",
		"/etc/nginx/snippets/unused.conf": "ssl_certificate /etc/ssl/unused.pem;",
		"/etc/haproxy/haproxy.cfg":        "ca-base /etc/ssl/certs\ncrt-base /etc/ssl/private\nbind :443 ssl crt shop.pem crt /etc/ssl/many/\r\n",
		"/etc/postfix/main.cf":            "smtpd_tls_cert_file=/etc/ssl/both.pem\nsmtp_tls_CAfile = /etc/ssl/certs/ca-certificates.crt\n",
		"/etc/stopped/stopped.conf":       "cert /etc/ssl/stopped.pem",
		"/etc/ssl/target.pem":             "",
	}
	for _, name := range []string{"nginx", "haproxy", "postfix"} {
		files["/lib/systemd/system/"+name+".service"] = "[Service]\nExecReload=/bin/kill $MAINPID\n"
		files[invocationPrefix+name+".service"] = ""
		files["/sys/fs/cgroup/system.slice/"+name+".service/cgroup.procs"] = "7\n"
	}
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	h, err := host.OpenHost(root)
	if err := errors.Join(err, os.Symlink("target.pem", root+"/etc/ssl/link.pem")); err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	index := newReaderIndex(h, activeUnits(h, "*.service"))
	for want, paths := range map[string]string{
		"nginx.service postfix.service": "/etc/ssl/both.pem",
		"nginx.service":                 "/srv/tls/a.key /etc/ssl/used.pem /etc/ssl/link.pem /etc/ssl/target.pem",
		"haproxy.service":               "/etc/ssl/private/shop.pem /etc/ssl/many/new.pem",
		"": "/etc/ssl/old.pem /etc/ssl/off.pem /etc/ssl/unused.pem /etc/ssl/stopped.pem /etc/ssl/private/other.pem " +
			"/etc/ssl/certs/other.pem /etc/ssl/certs/ca-certificates.crt /srv/other.key",
	} {
		for file := range strings.FieldsSeq(paths) {
			var got []string
			for _, r := range index.readersOfChange(change{path: file, isWritten: true}) {
				got = append(got, r.ID)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: %q, want %q", file, got, want)
			}
		}
	}
	if readers := index.readersOfChange(change{path: "/etc/ssl/both.pem"}); len(readers) > 0 {
		t.Error("a certificate that is removed needs a reload")
	}
}
