package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// example copies an example into the machine, and says where it lies there.
func (m *machine) example(name string) string {
	m.t.Helper()
	root := filepath.Join("..", "examples", name)
	err := filepath.WalkDir(root, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		text, err := os.ReadFile(path)
		m.write("/root/"+name+"/"+rel, string(text))
		return err
	})
	m.check(err)
	return "/root/" + name
}

// page is what a web server in the machine answers.
func (m *machine) page(port int) string {
	m.t.Helper()
	return m.must("bash", "-c", pageOf(port))
}

// pageOf is a command of bash that asks a web server for its first page.
func pageOf(port int) string {
	return fmt.Sprintf(`exec 3<>/dev/tcp/127.0.0.1/%d && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && cat <&3`, port)
}

func TestExampleNginxSiteServesReloadsAndComesBack(t *testing.T) {
	t.Parallel()
	m := boot(t)
	scroll := m.example("nginx-site")
	found := m.print()
	plan := m.golem(0, "plan", scroll).stdout
	says(t, plan, "+ apt:nginx-light install version")
	says(t, plan, "nginx-common") // pulled in, and named
	says(t, plan, "service:nginx.service start comes with apt:nginx-light")
	says(t, plan, "Units start nginx.service")
	m.same("after plan", found)
	m.golem(0, "apply", "--auto-approve", scroll)
	says(t, m.page(8080), "<h1>It works</h1>")
	says(t, m.golem(0, "plan", scroll).stdout, "No changes.")

	// A change is read by a reload: the server is the same process, and answers throughout.
	pid := m.must("systemctl", "show", "-P", "MainPID", "nginx.service")
	client := m.start("bash", "-c", `while sleep 0.02; do
		exec 3<>/dev/tcp/127.0.0.1/80 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && grep -q 'HTTP/1.1 200' <&3 || { echo "no answer"; exit 1; }
		exec 3<&-
	done`)
	args := []string{scroll, "--var", "port=8081"}
	says(t, m.golem(0, append([]string{"plan"}, args...)...).stdout, "reload nginx.service file:/etc/nginx/conf.d/hello.conf changes")
	m.golem(0, append([]string{"apply", "--auto-approve"}, args...)...)
	says(t, m.page(8081), "<h1>It works</h1>")
	if now := m.must("systemctl", "show", "-P", "MainPID", "nginx.service"); now != pid {
		t.Errorf("nginx was started anew: %s, then %s", pid, now)
	}
	if client.ProcessState != nil || strings.Contains(client.Stdout.(*syncBuffer).String(), "no answer") {
		t.Error("a client got no answer while the site changed")
	}
	m.signal(client, 9)

	says(t, m.golem(0, "plan", "--destroy", scroll).stdout, "stop nginx.service")
	m.golem(0, "destroy", "--auto-approve", scroll)
	m.same("after destroy", found)
}

func TestExampleSshdIsReloadedAndNeverStopped(t *testing.T) {
	t.Parallel()
	m := boot(t)
	scroll := m.example("sshd")
	found := m.print()
	pid := m.must("systemctl", "show", "-P", "MainPID", "ssh.service")
	says(t, m.golem(0, "plan", scroll).stdout, "Units reload ssh.service")
	m.golem(0, "apply", "--auto-approve", scroll)
	says(t, m.must("sshd", "-T"), "passwordauthentication no")
	if log := m.awaitLog("ssh.service", "Received SIGHUP", 1); strings.Count(log, "Received SIGHUP") != 1 {
		t.Errorf("sshd was not reloaded once:\n%s", log)
	}
	says(t, m.golem(0, "plan", "--destroy", scroll).stdout, "reload ssh.service")
	m.golem(0, "destroy", "--auto-approve", scroll)
	if log := m.awaitLog("ssh.service", "Received SIGHUP", 2); strings.Count(log, "Received SIGHUP") != 2 {
		t.Errorf("sshd was not reloaded when its files were back:\n%s", log)
	}
	if now := m.must("systemctl", "show", "-P", "MainPID", "ssh.service"); now != pid {
		t.Errorf("sshd was started anew: %s, then %s", pid, now)
	}
	m.same("after destroy", found)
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
	page := readPage(t, "../examples/sshd/README.md")
	recipe := regexp.MustCompile("(?s)```hcl\n(.*?)```.*Validate with\n`(.*?)`").FindStringSubmatch(page)
	if recipe == nil {
		t.Fatal("the page has no recipe")
	}
	m := boot(t)
	m.write("/etc/systemd/system-generators/sshd-socket", socketGenerator)
	m.sh("chmod +x /etc/systemd/system-generators/sshd-socket; systemctl disable -q --now ssh.service; systemctl enable -q --now ssh.socket; rm -rf /run/sshd")
	listens := func(port string) {
		t.Helper()
		says(t, m.sh(`echo [ $(ss -Htln | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u) ]`), "[ "+port+" ]")
		says(t, m.must("bash", "-c", "head -c 7 </dev/tcp/127.0.0.1/"+port), "SSH-2.0")
	}
	declare := func(port, more string) {
		m.declare("file \"/etc/ssh/sshd_config.d/port.conf\" {\n content = \"Port " + port + "\\n\"\n validate = " + recipe[2] + "\n}\n" + recipe[1] + more)
	}
	for _, port := range []string{"2222", "2223"} { // before the first login, and after it
		declare(port, "")
		m.apply()
		listens(port)
	}
	declare("2224", failsLast)
	m.applyFails(3)
	listens("2223")
	m.destroy()
	listens("22")
}
