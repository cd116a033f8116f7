package effect

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestNginx(t *testing.T) {
	t.Parallel()
	const site = "/etc/nginx/sites-enabled/b"
	listen := func(port int) string { return file(site, fmt.Sprintf("server { listen %d; root /srv; }\n", port)) }
	m := machine.Boot(t)
	m.Must("systemctl", "start", "ssh")
	const nginx = `apt "nginx-light" {}`

	// The package starts nginx before golem writes the site.
	declare(m, noWatch, nginx, listen(81))
	harness.Says(t, m.Plan(), "reload nginx.service")
	harness.Says(t, fmt.Sprint(apply(m, 0).warns().Ports), "{nginx.service [80/tcp")
	m.Until("the site answers", func() bool { return m.Run("bash", "-c", machine.PageOf(81)).Code == 0 })

	// golem reloads two of these six files by itself, and the others would do nothing.
	toy(m, "app")
	const limit = "/etc/systemd/system/app.service.d/limit.conf"
	reloaded := file(sshdConf, "PasswordAuthentication no\n") + "\n" + listen(82)
	declare(m, noWatch, nginx, reloaded, file("/etc/cron.d/my.job", "* * * * * root true"),
		file("/etc/sudoers.d/a.conf", "# none\n"), file("/etc/sysctl.d/x", "vm.swappiness = 1\n"), file(limit, "[Service]\nLimitNOFIL=5000\n"))
	if output := m.ApplyFails(1); !strings.Contains(output, `  service "app.service" { restart_on = ["`+limit+`"] }`+"\n") {
		t.Errorf("the long block is not in one line:\n%s", output)
	}
	refused(m, `"app.service" { restart_on`, "newline", "sudo ignores", "must end in .conf")
	declare(m, noWatch, nginx, reloaded, file(limit, "[Service]\nLimitNOFIL=5000\n"), triggered("app", "restart", limit))
	harness.SaysAll(t, m.Plan(), "reload ssh.service", "reload nginx.service")
	apply(m, 3).warns("LimitNOFIL")
	harness.Says(t, failingStatus(m).warns().text, "LimitNOFIL")

	// A visitor asks for a missing page that is named like the changed file.
	visit := strings.Replace(machine.PageOf(83), "GET /", "GET "+site, 1)
	declare(m, fullWatch, nginx, listen(83), triggered("nginx", "reload", site), fmt.Sprintf(`check "command" { run = ["bash", "-c", %q] }`, visit))
	harness.Says(t, fmt.Sprint(apply(m, 0).warns("systemctl restart app.service").quotes().Ports), "{nginx.service [83/tcp] [82/tcp]}")
	harness.Says(t, m.Read("/var/log/nginx/error.log"), site)
	m.Must("systemctl", "restart", "app")

	// sshd has this port. The leaf fails each time, and nginx keeps the old site.
	declare(m, fullWatch, nginx, listen(22))
	const refuses = "still could not bind()"
	for attempt := range 2 {
		harness.SaysAll(t, m.ApplyFails(3), "it rejects its new configuration", "bind() to 0.0.0.0:22 failed")
		m.Holds(site, "server { listen 83; root /srv; }\n")
		m.Until("nginx gives up", func() bool { return strings.Count(m.Read("/var/log/nginx/error.log"), refuses) > attempt })
	}

	// A refusal that fails no leaf is not in effect, until a reload succeeds.
	declare(m, fullWatch+`on_worse = "ignore"`, nginx, listen(22), triggered("nginx", "reload", site))
	apply(m, 3).warns("It refused the reload")
	harness.Says(t, failingStatus(m).text, "It refused the reload")
	m.Until("nginx gives up", func() bool { return strings.Count(m.Read("/var/log/nginx/error.log"), refuses) > 2 })
	declare(m, fullWatch, nginx, listen(84), triggered("nginx", "reload", site))
	apply(m, 0).warns().quotes()
	lacks(t, status(m).text, "refused the reload")
}

// nginx tries a taken port for 2.5 seconds, and logs each try. sshd has the port 22.
func TestEachReloadOfNginxIsJudgedByItsOwnLines(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("systemctl", "start", "ssh")
	m.Must("apt-get", "install", "--yes", "nginx-light")
	m.Must("systemctl", "start", "nginx")
	site := func(n int) string { return fmt.Sprintf("/etc/nginx/sites-enabled/s%d", n) }
	answer := func(n int, text, more string) string {
		return fmt.Sprintf("server { listen 8%d; %s return 200 %s; }\n", n, more, text)
	}
	sites := func(policy, text, inSecond string) {
		leaf := func(name, glyph string) string { return fmt.Sprintf("scroll %q {\n%s\n}", name, glyph) }
		m.Declare(policy + strings.Join([]string{
			leaf("s1", file(site(1), answer(1, text, ""))), leaf("s2", file(site(2), answer(2, text, inSecond))),
			leaf("s3", file(site(3), answer(3, text, ""))), leaf("server", `service "nginx" { reload_on = ["/etc/nginx"] }`),
		}, "\n"))
	}
	serves := func(texts ...string) {
		t.Helper()
		for i, text := range texts {
			m.Holds(site(i+1), answer(i+1, text, ""))
			m.Until(fmt.Sprintf("site %d answers %s", i+1, text), func() bool {
				return strings.HasSuffix(strings.TrimSpace(m.Run("bash", "-c", machine.PageOf(81+i)).Stdout), text)
			})
		}
	}
	const takenPort = "listen 22;"
	sites(machine.NoWatch, "first", "")
	apply(m, 0)

	// The reloads of the search for the guilty leaf follow each other closely.
	for _, watch := range []string{"0s", "1s"} {
		sites(fmt.Sprintf("policy { stays_up = %q }\n", watch), "after"+watch, takenPort)
		harness.Says(t, m.ApplyFails(3), "bind() to 0.0.0.0:22 failed")
		serves("after"+watch, "first", "after"+watch)
	}

	// With nothing set, golem is killed during the tries. Their lines do not excuse the same port in the next run.
	m.Sh("rm -r /var/lib/golem; : >/var/log/nginx/error.log")
	m.Declare(file(site(2), answer(2, "killed", takenPort)) + "\n" + triggered("nginx", "reload", site(2)))
	run := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Until("nginx tries the port", func() bool { return strings.Contains(m.Read("/var/log/nginx/error.log"), "bind()") })
	m.Signal(run, syscall.SIGKILL)
	harness.Says(t, m.ApplyFails(3), "bind() to 0.0.0.0:22 failed")
	serves("after1s", "first", "after1s")
}
