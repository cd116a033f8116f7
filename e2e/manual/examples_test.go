package manual

import (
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
	harness.Says(t, plan, "service:nginx.service start once it is installed")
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
