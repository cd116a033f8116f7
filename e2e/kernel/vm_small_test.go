package kernel

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// smallServer prepares the disk of a server with AppArmor and nginx. tcpdump, which brings a profile, waits in /srv/debs.
const smallServer = `apt-get install --yes --no-install-recommends apparmor nginx-light git curl libpcap0.8
mkdir -p /srv/debs; cd /srv/debs; apt-get download tcpdump`

// unwatched spares the emulator the checks of the whole host.
const unwatched = "policy {\non_worse = \"ignore\"\nstays_up = \"0s\"\ntimeout = \"20m\"\nretry { max_attempts = 2 }\n}\n"

// TestASmallServer has 512 MB of memory, and AppArmor.
func TestASmallServer(t *testing.T) {
	t.Parallel()
	v := bootVMWith(t, smallServer, 512)
	for _, r := range []struct {
		name string
		test func(*testing.T, *vm)
	}{
		{"AfterAWrongProfilesRollbackTheSiteAnswers", testWrongProfile},
	} {
		t.Run(r.name, func(t *testing.T) {
			own := *v
			own.t = t
			own.sh("rm -rf /var/lib/golem")
			r.test(t, &own)
		})
	}
}

// applyExits applies a scroll without the checks of the whole host, and wants an exit code.
func (v *vm) applyExits(code int, scroll string) string {
	v.t.Helper()
	v.declare(unwatched + scroll)
	said := v.exits(code, "golem "+strings.Join(machine.ApplySite, " "))
	v.t.Log(said)
	return said
}

func testWrongProfile(t *testing.T, v *vm) {
	const page = "curl -fsS -m 120 http://127.0.0.1/"
	v.sh("mkdir -p /srv/www; echo hello >/srv/www/index.html; sed -i 's|root /var/www/html|root /srv/www|' /etc/nginx/sites-available/default\n" +
		"systemctl restart nginx; " + page)
	v.declare(`file "/etc/apparmor.d/local/lsb_release" { content = "# mine" }`)
	harness.Says(t, machine.PlanSection(v.sh("golem plan "+machine.Site), "Not in effect"), `service "apparmor.service" { reload_on`)
	said := v.applyExits(3, `file "/etc/apparmor.d/usr.sbin.nginx" {
  content = "profile nginx /usr/sbin/nginx {\n  capability, network, signal, unix,\n  /{usr,etc,run,dev,proc,sys,var}/** rwmk,\n}\n"
}
service "apparmor.service" { reload_on = ["file:/etc/apparmor.d/*"] }
service "nginx.service" { restart_on = ["file:/etc/apparmor.d/usr.sbin.nginx"] }
check "http" {
  url     = "http://127.0.0.1/"
  timeout = "2m"
}`)
	harness.SaysAll(t, said, `kernel: apparmor="DENIED"`, `name="/srv/www/index.html"`, "golem unloaded the AppArmor profile nginx")
	harness.Says(t, v.sh(page), "hello")
}
