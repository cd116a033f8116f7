package modules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// wordServer is an application that answers with the variable WORD.
const wordServer = `import os
from http.server import BaseHTTPRequestHandler, HTTPServer
class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(("release " + os.environ["WORD"]).encode())
HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Page).serve_forever()
`

// declareAllModules declares each of the 13 modules, and commits the scroll for the module pull. Each has a change in version 2.
func declareAllModules(h *machine.HostWithPast, d desk, version int) {
	pick := func(first, second string) string { return []string{first, second}[version-1] }
	word := fmt.Sprintf("env = { WORD = %d }", version)
	m := h.Machine
	m.Declare("policy {\nstays_up = \"0s\"\nmax_removes = 1000\n}\n" +
		use(m, "admins", "admins", d.admins([]string{"ada", "bob"}[:version]...), `groups = ["sudo", "sshusers"]`) +
		use(m, "sshd", "sshd", pick("", `users = ["ada", "bob", "me", "old"]`)) +
		use(m, "firewall", "firewall", pick("tcp = [22, 80, 443, 8443]", "tcp = [22, 80, 443]")) +
		use(m, "updates", "auto-updates", pick("", `exclude = ["nginx"]`)) +
		use(m, "postgresql", "postgresql", `name = "shop"`, fmt.Sprint("dumps_kept = ", version)) +
		use(m, "mariadb", "mariadb", `name = "blog"`, fmt.Sprint("dumps_kept = ", version)) +
		use(m, "shop", "app", `name = "shop"`, `repository = "/srv/repo/code"`, `command = ["python3", "app.py"]`, "port = 8000", `health = "/"`, word) +
		use(m, "blog", "python-app", `name = "blog"`, `repository = "/srv/repo/code"`, `command = ["python", "app.py"]`, "port = 8100", `health = "/"`,
			"requirements = null", word) +
		use(m, "tools", "compose", `project = "tools"`, composeFile(8080, fmt.Sprintf(`serve, "80", tool%d`, version))) +
		use(m, "tls", "certificate", pick(`domains = ["shop.test"]`, `domains = ["shop.test", "www.shop.test"]`), `acme = "https://`+outsideACME+`:14000/dir"`) +
		use(m, "site", "site", `domains = ["shop.test"]`, "app = scroll.shop.site", "certificate = scroll.tls.files",
			pick("", `basic_auth = { ada = "a-long-password" }`+"\n"+`allow = ["192.0.2.0/24"]`)) +
		use(m, "blog-site", "site", `domains = ["blog.test"]`, "app = scroll.blog.site") +
		use(m, "backup", "restic", `repository = "`+outsideBackups+`"`, `password = "a-long-test-password"`, "verify = false",
			fmt.Sprint("keep_snapshots = ", version)) +
		use(m, "pull", "pull", `repository = "`+outsideScroll+`"`, pick(`schedule = "2199-01-01"`, `schedule = "2199-01-02"`)))
	m.Sh("cd " + machine.Site + "; git init -q -b main; git add -A; git -c user.name=a -c user.email=a@b commit -qm next")
}

// wantVersion sets what the client wants of a host with a version of declareAllModules.
func wantVersion(h *machine.HostWithPast, version int) {
	pick := func(first, second string) string { return []string{first, second}[version-1] }
	h.WantLogin("ada", "logged in")
	h.WantLogin("bob", pick("Permission denied", "logged in"))
	h.WantPage("https://shop.test", pick("release 1", "401 Authorization Required"))
	h.WantPage("https://ada:a-long-password@shop.test", fmt.Sprint("release ", version))
	h.WantPage("http://blog.test", fmt.Sprint("release ", version))
	h.WantPage("http://"+machine.HostAddress+":8443", pick("the tool", "connections: 0"))
	h.Until("the container answers", func() bool {
		return strings.Contains(h.Run("/srv/repo/pod/pod", "ask", "127.0.0.1:8080").Stdout, fmt.Sprint("tool", version))
	})
}

// runTimersJobs starts the service of each timer, and wants those that need the outside to use the proxy.
func runTimersJobs(h *machine.HostWithPast) {
	h.T.Helper()
	h.Must("mv", golemOfALogin, "/root/aside")
	defer h.Must("mv", "/root/aside", golemOfALogin)
	issued := served(h.Machine, "shop.test")
	h.Sh("sed -i '1i renew_before_expiry = 100 years' /etc/letsencrypt/renewal/golem-shop.test.conf")
	needsProxy := []string{"certbot", "golem-pull", "golem-restic"}
	for _, job := range append([]string{"dump-shop", "dump-blog", "apt-daily", "apt-daily-upgrade"}, needsProxy...) {
		h.Is(job + ".timer active")
		connections := h.Proxy.Connections.Load()
		if h.Run("systemctl", "start", job+".service").Code != 0 {
			h.T.Errorf("%s fails:\n%s", job, h.Must("journalctl", "--unit", job))
		}
		if slices.Contains(needsProxy, job) && h.Proxy.Connections.Load() == connections {
			h.T.Errorf("%s did not use the proxy", job)
		}
	}
	h.Until("nginx serves the renewed certificate", func() bool { return served(h.Machine, "shop.test") != issued })
}

// golemOfALogin comes first in the PATH, and gives golem the variables of /etc/environment, as a login does.
const golemOfALogin = "/usr/local/sbin/golem"

func TestAllModulesHaveTheirWholeLifeOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	machine.NeedCompose(t)
	h := machine.BootWithPast(t)
	m, d := h.Machine, desk{h.Outside, h.Machine}
	m.StartDocker()
	startOutside(m, "shop.test", "www.shop.test")
	commit(m, "/srv/repo/code", map[string]string{"app.py": wordServer})
	d.key("bob")
	m.Write(golemOfALogin, "#!/bin/sh\nset -a; . /etc/environment; exec /usr/local/bin/golem \"$@\"\n")
	m.Must("chmod", "755", golemOfALogin)

	declareAllModules(h, d, 1)
	m.Apply()
	m.Settled()
	wantVersion(h, 1)
	h.StillWorks("after the first apply")

	declareAllModules(h, d, 2)
	harness.Says(t, m.Apply().Stdout, "8443/tcp (busybox)")
	wantVersion(h, 2)
	h.StillWorks("after the change")

	runTimersJobs(h)
	h.StillWorks("after the timers' jobs")

	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	wantVersion(h, 1)
	h.StillWorks("after the rollback")

	m.Destroy()
	h.WantLogin("ada", "Permission denied")
	for _, url := range []string{"https://shop.test", "https://ada:a-long-password@shop.test", "http://blog.test"} {
		h.WantPage(url, "the wiki")
	}
	h.StillWorks("after the destroy")
}
