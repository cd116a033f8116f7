package effect

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestServicesThatReadAFileAreFoundByUnitSettingsNameOrPackage(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	const reloads = "ExecReload=/bin/kill $MAINPID\n"
	for name, settings := range map[string]string{
		"ssh": reloads + "EnvironmentFile=-/etc/default/ssh", "nginx": reloads, "named": reloads, "cron": "", "apache2": reloads,
		"php8.2-fpm": reloads + "ExecStart=/sbin/fpm --fpm-config /etc/php/8.2/fpm/php-fpm.conf", "systemd-journald": "",
		"postgresql@15-main": reloads, "postgresql@15-test": reloads, "job": "Type=oneshot", "shop": "ExecStart=/bin/shop -c/etc/store.ini",
	} {
		write("/lib/systemd/system/"+name+".service", "[Service]\n"+settings)
		write(invocationPrefix+name+".service", "")
		write("/sys/fs/cgroup/system.slice/"+name+".service/cgroup.procs", "7\n")
	}
	write("/var/lib/dpkg/status", "Package: bind9\nConffiles:\n /etc/bind/named.conf 0\n /etc/ppp/ip-up.d/bind9 0\n /etc/insserv.conf.d/bind9 0\n")
	write("/var/lib/dpkg/info/bind9.list", "/lib/systemd/system/named.service\n")
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	index := newReaderIndex(h, activeUnits(h, "*.service"))
	for want, files := range map[string]string{
		"reload ssh":                "ssh/sshd_config ssh/sshd_config.d/a.conf",
		"restart ssh":               "default/ssh systemd/system/ssh.service systemd/system/ssh.service.d/a.conf",
		"reload nginx":              "nginx/sites-enabled/a",
		"reload named":              "bind/zones/db.office",
		"reload php8.2-fpm":         "php/8.2/fpm/pool.d/a.conf",
		"reload apache2":            "php/8.2/apache2/php.ini",
		"reload postgresql@15-main": "postgresql/15/main/pg_hba.conf",
		"restart systemd-journald":  "systemd/journald.conf.d/a.conf",
		"restart shop":              "store.ini",
		"": "ssh/ssh_config.d/a.conf ssh/keys/ann cron.d/a crontab hosts pam.d/sshd logrotate.d/nginx nginx/.htpasswd job.conf shop.txt " +
			"nginx/sites-available/unused php/8.2/cli/php.ini ppp/options insserv.conf.d/a systemd/system/other.service other.conf",
	} {
		for file := range strings.FieldsSeq(files) {
			got := ""
			for _, r := range index.readersOf("/etc/" + file) {
				got += r.needs + " " + strings.TrimSuffix(r.ID, ".service")
			}
			if got != want {
				t.Errorf("%s: %q, want %q", file, got, want)
			}
		}
	}
}
