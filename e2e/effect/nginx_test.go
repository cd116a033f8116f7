package effect

import (
	"fmt"
	"strings"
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
	harness.Says(t, fmt.Sprint(apply(m, 0).warns("nginx.service").Ports), "{nginx.service [80/tcp] []}")
	m.Must("nginx", "-s", "reload")
	m.Until("status sees the new workers", func() bool { return len(status(m).NotInEffect) == 0 })

	// None of these six files does anything.
	toy(m, "app")
	declare(m, noWatch, nginx, file(sshdConf, "PasswordAuthentication no\n"), listen(82), file("/etc/cron.d/my.job", "* * * * * root true"),
		file("/etc/sudoers.d/a.conf", "# none\n"), file("/etc/sysctl.d/x", "vm.swappiness = 1\n"),
		file("/etc/systemd/system/app.service.d/limit.conf", "[Service]\nLimitNOFIL=5000\n"))
	six := []string{"ssh.service", "nginx.service", `"app.service" { restart_on`, "newline", "sudo ignores", "must end in .conf"}
	plan(m).warns(six...)
	apply(m, 0).warns(append(six, "LimitNOFIL")...)
	status(m).warns("ssh.service", "nginx.service", "app.service")

	// A visitor asks for a missing page that is named like the changed file.
	visit := strings.Replace(machine.PageOf(83), "GET /", "GET "+site, 1)
	declare(m, fullWatch, nginx, listen(83), triggered("nginx", "reload", site), fmt.Sprintf(`check "command" { run = ["bash", "-c", %q] }`, visit))
	harness.Says(t, fmt.Sprint(apply(m, 0).warns().quotes().Ports), "{nginx.service [83/tcp] [81/tcp]}")
	harness.Says(t, m.Read("/var/log/nginx/error.log"), site)

	// sshd has this port.
	declare(m, fullWatch, nginx, listen(22), triggered("nginx", "reload", site))
	harness.SaysAll(t, m.Apply("--quiet").Stdout, "Logged errors", "bind() to 0.0.0.0:22 failed")
}
