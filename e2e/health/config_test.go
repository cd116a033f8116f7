package health

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheServersOwnTests(t *testing.T) {
	t.Parallel()
	machine.BootInUse(t).Rules(
		machine.Rule{Name: "OneChangeWithAReloadRepeatsNoWork", Test: testCallsOfAReload},
		machine.Rule{Name: "AReloadThatBreaksTheConfigurationIsNoticed", Test: testReloadThatWrites},
		machine.Rule{Name: "ARunningServerIsNotRestartedWithABadConfiguration", Test: testRefusedRestart},
		machine.Rule{Name: "AnUpgradeSparesAServerThatCouldNotStartAgain", Test: testSparedServer},
		machine.Rule{Name: "ATestLeavesNothingBehind", Test: testLeavesNothing},
		machine.Rule{Name: "ATestThatPrintsASecretLeaksNothing", Test: testSecret},
		machine.Rule{Name: "ATestThatHangsIsNamedOnceAndStopsNoRun", Test: testHang},
		machine.Rule{Name: "WithoutRootTheTestsAreNamedOnce", Test: testNoRoot},
		machine.Rule{Name: "CheckHostWorksOverSSH", Test: testOn},
		machine.Rule{Name: "HTTPChecksMayDifferInTheirHeadersAlone", Test: testHeaders},
		machine.Rule{Name: "FaultsThatOnlyAStartOrALoginWouldShowAreFound", Test: testLateFaults},
		machine.Rule{Name: "SudoersFailsForExactlyTheOwnersAndModesThatSudoRefuses", Test: testSudoersModes},
		machine.Rule{Name: "OnlyAGroupWithNoOtherMemberMayWriteAUsersKeys", Test: testGroupWritableKeys},
		machine.Rule{Name: "CheckHostFindsEachFaultInTheProgramsWords", Test: testEachFault},
	)
}

const nginxConf = "/etc/nginx/conf.d/more.conf"

// withFile writes a file for the time of a rule.
func withFile(m *machine.Machine, name, text string) {
	m.Write(name, text)
	m.T.Cleanup(func() { m.Must("rm", "-f", name) })
}

func testRefusedRestart(t *testing.T, m *machine.Machine) {
	version := strings.TrimSpace(m.Must("ls", "/etc/postgresql"))
	for _, c := range []struct{ unit, server, verb, file, text string }{
		{"nginx", "nginx", "restart", nginxConf, "gzipp on;\n"},
		{"nginx", "nginx", "reload", nginxConf, "gzipp on;\n"},
		{"postgresql", "postgresql@" + version + "-main", "restart", "/etc/postgresql/" + version + "/main/conf.d/more.conf", "shared_buffers = 1G\n"},
	} {
		pid := m.PID(c.server)
		declare(m, file(c.file, c.text), triggered(c.unit, c.verb, c.file))
		said := m.ApplyFails(3)
		harness.SaysAll(t, said, "config:"+c.unit+" fails, so the server keeps running", `"`+strings.Fields(c.text)[0]+`"`)
		if m.PID(c.server) != pid || m.Exists(c.file) {
			t.Errorf("%s has a new process, or the file stays:\n%s", c.server, said)
		}
	}
	withFile(m, nginxConf, "gzipp on;\n") // broken before the run, and still after its rollback
	declare(m, file("/etc/other", "x"), triggered("nginx", "restart", "/etc/other"))
	lacks(t, m.ApplyFails(3), "after undoing")
	m.Is("nginx.service active")
	declare(m, file(nginxConf, "# mended\n"), triggered("nginx", "restart", nginxConf))
	m.Apply()
	m.Works("after the run that mends it")
	harness.Says(t, golem(m, 3, "destroy", "/root/site"), "config:nginx") // the bad file is back
}

func testSparedServer(t *testing.T, m *machine.Machine) {
	withFile(m, nginxConf, "server { listen 8443 ssl; ssl_certificate /etc/gone.crt; ssl_certificate_key /etc/gone.key; }\n")
	pid := m.PID("nginx")
	library := strings.Split(m.Sh("dpkg -S '*/libssl.so.*'"), ":")[0]
	m.RepoRebuild(library, "for so in usr/lib/*/libssl.so.*; do echo >>$so; done")
	harness.SaysAll(t, golem(m, 0, "upgrade", library), "nginx.service", "not restarted", "/etc/gone.crt")
	golem(m, 0, "rollback", "--upgrade")
	if m.PID("nginx") != pid {
		t.Error("nginx has lost its process")
	}
}

func testLeavesNothing(t *testing.T, m *machine.Machine) {
	withFile(m, nginxConf, "access_log /srv/new.log;\nproxy_cache_path /srv/cache keys_zone=new:1m;\n")
	m.Sh("systemctl stop nginx; sed -i 's/^user www-data/user shop/' /etc/nginx/nginx.conf; rmdir /var/lib/nginx/scgi")
	defer m.Sh("sed -i 's/^user shop/user www-data/' /etc/nginx/nginx.conf; rm " + nginxConf + "; systemctl start nginx")
	const list = `find /srv /run /var/lib/nginx /var/log/nginx /var/cache/apt -maxdepth 1 -printf '%p %u %m\n' | sort`
	before := m.Sh(list)
	harness.Says(t, m.Golem(0, "check", "--host").Stdout, "config:nginx")
	if after := m.Sh(list); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

const token = "variable \"token\" {\n  default = \"correcthorsebattery\"\n  sensitive = true\n}\n"

func testSecret(t *testing.T, m *machine.Machine) {
	declare(m, fmt.Sprintf("file %q {\n  content = \"gzip on; SEKRET on;\"\n  mode = \"0644\"\n  sensitive = true\n}\n", nginxConf))
	lacks(t, m.ApplyFails(3), "SEKRET")
	for _, trigger := range []string{"", triggered("nginx", "reload", nginxConf)} {
		declare(m, token, file(nginxConf, "${var.token} on;\n"), trigger)
		said := m.ApplyFails(3) + m.Run("golem", "history", "--json").Stdout
		harness.Says(t, said, nginxConf+":1: error")
		lacks(t, said, "correcthorse")
	}
}

func testHang(t *testing.T, m *machine.Machine) {
	m.Must("mkfifo", "/etc/ssh/sshd_config.d/pipe.conf")
	defer m.Must("rm", "/etc/ssh/sshd_config.d/pipe.conf")
	// The change may wait, since a reload would wait for the test's answer until the policy's timeout.
	declareIgnoring(m, "effect:ssh.service", file("/etc/ssh/sshd_config.d/more.conf", "# more\n"))
	if said := m.ApplyFails(0); strings.Count(said, "could not check config:sshd") != 1 {
		t.Errorf("the test is not named once:\n%s", said)
	}
	lacks(t, m.Must("ps", "-eo", "args"), "sshd -t")
}

func testNoRoot(t *testing.T, m *machine.Machine) {
	said := m.Sh("cd /; runuser -u alice -- golem check --host")
	harness.SaysAll(t, said, "unit:NAME", "that takes root")
	if strings.Count(said, "could not check") != 1 {
		t.Errorf("the tests are not named once:\n%s", said)
	}
}

func testOn(t *testing.T, m *machine.Machine) {
	m.Write("/root/.ssh/config", "IdentityFile /root/probe/key\nStrictHostKeyChecking no\n")
	withFile(m, nginxConf, "gzipp on;\n")
	harness.SaysAll(t, m.Golem(3, "--on", "alice@127.0.0.1", "--sudo", "check", "--host").Stdout, "config:nginx", "gzipp")
}

func testHeaders(t *testing.T, m *machine.Machine) {
	check := func(headers, want string) string {
		return fmt.Sprintf("check \"http\" {\n  url = \"http://127.0.0.1/\"\n  headers = { %s }\n  contains = %q\n}\n", headers, want)
	}
	declare(m, token, file(nginxConf, `server { listen 80; server_name echo.test; return 200 "key $http_x_key"; }`), triggered("nginx", "reload", nginxConf),
		check(`Host = "shop.test"`, "the shop"), check(`Host = "echo.test", X-Key = var.token`, "key corr"))
	said := m.Apply().Stdout + m.Golem(0, "check").Stdout
	harness.SaysAll(t, said, "as shop.test", "Passed: 2 checks")
	lacks(t, said, "correcthorse")
}

func testLateFaults(t *testing.T, m *machine.Machine) {
	cluster := "/postgresql/" + strings.TrimSpace(m.Must("ls", "/etc/postgresql")) + "/main"
	line := func(path, text string) string {
		return fmt.Sprintf("line \"bad\" {\n  path = %q\n  line = %q\n}\n", path, text)
	}
	for _, c := range [][2]string{
		{line("/etc"+cluster+"/pg_hba.conf", "host shop shop 192.0.2.7 md5"), "invalid IP mask"},
		{line("/etc/postfix/main.cf", "message_size_limit = 25M"), "bad numerical configuration"},
		{line("/etc/fstab", "tmpfs /mnt tmpfs rw,nosuid,size=1M,uid=alice,x-systemd.after=a,noaouto 0 0"), `tmpfs has no option "noaouto"`},
		{`directory "/var/lib` + cluster + `" { mode = "0755" }`, "has invalid permissions"},
		{`directory "/home/alice" { mode = "0777" }`, "bad ownership or modes for /srv/home/alice"}, // /home is a link, and sshd names the real path
		{`file "/usr/bin/sudo" { mode = "0755" }`, "setuid bit"},
	} {
		declare(m, c[0])
		harness.Says(t, m.ApplyFails(3), c[1])
	}
	m.Works("after the rollbacks")
}

// checkHost returns the outcome and cause of each check.
func checkHost(m *machine.Machine, code int) map[string]string {
	m.T.Helper()
	var answer struct {
		Checks []struct{ Check, Outcome, Cause string }
	}
	m.Check(json.Unmarshal([]byte(m.Golem(code, "check", "--host", "--json").Stdout), &answer))
	all := map[string]string{}
	for _, c := range answer.Checks {
		all[c.Check] = c.Outcome + " " + c.Cause
	}
	return all
}

func testEachFault(t *testing.T, m *machine.Machine) {
	m.Sh("systemctl stop nginx ssh; DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends apache2 haproxy php-fpm nftables")
	m.Write("/etc/sudoers.d/readable", "alice ALL=(ALL) ALL\n") // none of these is a fault
	m.Sh("printf '%s\n' 'UUID=1234 /mnt/usb ext4 nofail 0 0' 'tmpfs /mnt/new tmpfs defaults 0 0' >>/etc/fstab")
	m.Sh("printf '%s\n' 'UUID=4321 none swap nofail 0 0' '/swapfile none swap sw 0 0' >>/etc/fstab")
	// A program section is valid only with the unit's option -Ws.
	m.Write("/etc/haproxy/more.cfg", "program helper\n command /bin/sleep infinity\nbackend more\n")
	m.Sh(`printf 'frontend f\n bind :81\n default_backend more\n' >>/etc/haproxy/haproxy.cfg; echo 'EXTRAOPTS="-f /etc/haproxy/more.cfg"' >>/etc/default/haproxy`)
	faults := []struct{ check, file, line, says string }{
		{"config:sshd", "/etc/ssh/sshd_config", "PermitRootLogn no", "PermitRootLogn"},
		{"config:sudo", "/etc/sudoers.d/admins", "bob ALL=(ALL ALL", "syntax error"},
		{"config:nginx", nginxConf, "gzipp on;", `[emerg] unknown directive "gzipp"`},
		{"config:apache", "/etc/apache2/apache2.conf", "Listenn 81", "Listenn"},
		{"config:haproxy", "/etc/haproxy/more.cfg", " nosuchword roundrobin", "nosuchword"},
		{"config:php-fpm", "/etc/php/*/fpm/pool.d/www.conf", "pm.max_kids = 1", "pm.max_kids"},
		{"config:postgresql", "/etc/postgresql/*/main/postgresql.conf", "shared_bufers = 1GB", "shared_bufers"},
		{"config:nftables", "/etc/nftables.conf", "tabel inet t {}", "syntax error"},
		{"config:fstab", "/etc/fstab", "UUID=5678 /mnt/data ext4 defaults 0 2", "UUID=5678"},
		{"config:postfix", "/etc/postfix/main.cf", "relayhost mail", "relayhost"},
		{"config:apt", "/etc/apt/sources.list.d/more.list", "dep file:/srv/repo ./", "more.list"},
		{"dpkg", "/var/lib/dpkg/statoverride", "root gone 755 /opt/x", "group gone"},
		{"ca-bundle", "/etc/ssl/certs/ca-certificates.crt", "-----BEGIN CERTIFICATE-----", "can be read"},
		{"logins", "/etc/pam.d/common-auth", "auth required pam_gone.so", "pam_gone.so"},
		{"start:shop.service", "/etc/systemd/system/shop.service", "[Service]\nGroup=gone", "group gone"},
		{"unit:cron.service", "/etc/default/cron", "EXTRA_OPTS=--no-such", "exit"},
	}
	before := checkHost(m, 0)
	for _, f := range faults {
		m.Sh(fmt.Sprintf("cd %s; echo '%s' >>%s", path.Dir(f.file), f.line, path.Base(f.file)))
	}
	m.Must("systemctl", "restart", "cron")
	m.Until("cron has failed", func() bool { return m.Active("cron") == "failed" })
	after := checkHost(m, 3)
	for _, f := range faults {
		t.Log(f.check, after[f.check])
		if before[f.check] != "passed " || !strings.HasPrefix(after[f.check], "failed") || !strings.Contains(after[f.check], f.says) {
			t.Errorf("%s: %q, then %q; want %q", f.check, before[f.check], after[f.check], f.says)
		}
	}
	m.Write("/etc/golem/golem.hcl", "policy {\n  ignore_checks = [\"*:*\", \"ca-bundle\", \"logins\"]\n}\n")
	harness.SaysAll(t, m.Golem(3, "check", "--host").Stdout, "dpkg: unknown system group gone", "Failed: 1 of 1 check")
}
