package manual

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestExampleNginxSiteServesReloadsAndComesBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	scroll := m.Example("nginx-site")
	found := m.Print()
	plan := m.Golem(0, "plan", scroll).Stdout
	harness.Says(t, plan, "+ apt:nginx-light install version")
	harness.Says(t, plan, "nginx-common") // pulled in, and named
	harness.Says(t, plan, "service:nginx.service start comes with apt:nginx-light")
	harness.Says(t, plan, "Units start nginx.service")
	m.Same("after plan", found)
	m.Golem(0, "apply", "--auto-approve", scroll)
	harness.Says(t, m.Page(8080), "<h1>It works</h1>")
	harness.Says(t, m.Golem(0, "plan", scroll).Stdout, "No changes.")

	// A change is read by a reload: the server is the same process, and answers throughout.
	pid := m.Must("systemctl", "show", "-P", "MainPID", "nginx.service")
	client := m.Start("bash", "-c", `while sleep 0.02; do
		exec 3<>/dev/tcp/127.0.0.1/80 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && grep -q 'HTTP/1.1 200' <&3 || { echo "no answer"; exit 1; }
		exec 3<&-
	done`)
	args := []string{scroll, "--var", "port=8081"}
	harness.Says(t, m.Golem(0, append([]string{"plan"}, args...)...).Stdout, "reload nginx.service file:/etc/nginx/conf.d/hello.conf changes")
	m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...)
	harness.Says(t, m.Page(8081), "<h1>It works</h1>")
	if now := m.Must("systemctl", "show", "-P", "MainPID", "nginx.service"); now != pid {
		t.Errorf("nginx was started anew: %s, then %s", pid, now)
	}
	if client.ProcessState != nil || strings.Contains(client.Stdout.(*machine.SyncBuffer).String(), "no answer") {
		t.Error("a client got no answer while the site changed")
	}
	m.Signal(client, 9)

	harness.Says(t, m.Golem(0, "plan", "--destroy", scroll).Stdout, "stop nginx.service")
	m.Golem(0, "destroy", "--auto-approve", scroll)
	m.Same("after destroy", found)
}

func TestExampleSshdIsReloadedAndNeverStopped(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	scroll := m.Example("sshd")
	found := m.Print()
	pid := m.Must("systemctl", "show", "-P", "MainPID", "ssh.service")
	harness.Says(t, m.Golem(0, "plan", scroll).Stdout, "Units reload ssh.service")
	m.Golem(0, "apply", "--auto-approve", scroll)
	harness.Says(t, m.Must("sshd", "-T"), "passwordauthentication no")
	if log := m.AwaitLog("ssh.service", "Received SIGHUP", 1); strings.Count(log, "Received SIGHUP") != 1 {
		t.Errorf("sshd was not reloaded once:\n%s", log)
	}
	harness.Says(t, m.Golem(0, "plan", "--destroy", scroll).Stdout, "reload ssh.service")
	m.Golem(0, "destroy", "--auto-approve", scroll)
	if log := m.AwaitLog("ssh.service", "Received SIGHUP", 2); strings.Count(log, "Received SIGHUP") != 2 {
		t.Errorf("sshd was not reloaded when its files were back:\n%s", log)
	}
	if now := m.Must("systemctl", "show", "-P", "MainPID", "ssh.service"); now != pid {
		t.Errorf("sshd was started anew: %s, then %s", pid, now)
	}
	m.Same("after destroy", found)
}

// Ubuntu's generator gives ssh.socket the ports of sshd's configuration. This one does the same on Debian, which has the socket, too.
const socketGenerator = `#!/bin/sh
ports=$(sed -n 's/^Port /ListenStream=/p' /etc/ssh/sshd_config.d/*.conf)
[ -n "$ports" ] || exit 0
mkdir -p $1/ssh.socket.d
printf '[Socket]\nListenStream=\n%s\n' "$ports" >$1/ssh.socket.d/addresses.conf
`

func TestTheRecipeForSSHSocketMovesThePort(t *testing.T) {
	t.Parallel()
	page := harness.ReadPage(t, "../../examples/sshd/README.md")
	recipe := regexp.MustCompile("(?s)```hcl\n(.*?)```.*Validate with\n`(.*?)`").FindStringSubmatch(page)
	if recipe == nil {
		t.Fatal("the page has no recipe")
	}
	m := machine.Boot(t)
	m.Write("/etc/systemd/system-generators/sshd-socket", socketGenerator)
	m.Sh("chmod +x /etc/systemd/system-generators/sshd-socket; systemctl disable -q --now ssh.service; systemctl enable -q --now ssh.socket; rm -rf /run/sshd")
	listens := func(port string) {
		t.Helper()
		harness.Says(t, m.Sh(`echo [ $(ss -Htln | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u) ]`), "[ "+port+" ]")
		harness.Says(t, m.Must("bash", "-c", "head -c 7 </dev/tcp/127.0.0.1/"+port), "SSH-2.0")
	}
	declare := func(port, more string) {
		m.Declare("file \"/etc/ssh/sshd_config.d/port.conf\" {\n content = \"Port " + port + "\\n\"\n validate = " + recipe[2] + "\n}\n" + recipe[1] + more)
	}
	for _, port := range []string{"2222", "2223"} { // before the first login, and after it
		declare(port, "")
		m.Apply()
		listens(port)
	}
	declare("2224", machine.FailsLast)
	m.ApplyFails(3)
	listens("2223")
	m.Destroy()
	listens("22")
}
