package kernel

import (
	"fmt"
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
		{"AServiceSurvivesEachChangeOfItsSwap", testSwapUnderPressure},
		{"AfterAWrongProfilesRollbackTheSiteAnswers", testWrongProfile},
		{"ABuildIsTheKernelsFirstVictim", testHungryBuild},
		{"APackagesProfileComesAndGoesWithATry", testProfileOfATry},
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

// holdMemory starts a service that fills some memory. The returned function fails the test unless that service still runs.
func (v *vm) holdMemory(megabytes int) (survives func()) {
	v.t.Helper()
	v.sh(fmt.Sprintf(`echo '$held = "x"; $held x= %d << 20; open F, ">/run/held"; sleep' >/run/holder.pl
rm -f /run/held; systemd-run -q --collect -u holder perl /run/holder.pl
until [ -e /run/held ]; do sleep 1; systemctl is-active -q holder; done`, megabytes))
	v.t.Cleanup(func() { v.sh("systemctl stop holder || true") })
	return func() {
		v.t.Helper()
		v.sh("systemctl is-active holder")
	}
}

func testSwapUnderPressure(t *testing.T, v *vm) {
	swapOfSize := func(size string) string { return fmt.Sprintf("swap \"/swapfile\" { size = %q }\n", size) }
	v.applyExits(0, swapOfSize("400M"))
	t.Cleanup(func() { v.sh("swapoff -a") })
	survives := v.holdMemory(450)
	has := func(size string) {
		t.Helper()
		survives()
		if got := strings.TrimSpace(v.sh("swapon --noheadings --raw --show=NAME,SIZE; ls -A / | grep golem || true")); got != "/swapfile "+size {
			t.Errorf("want only /swapfile with %s:\n%s", size, got)
		}
	}
	v.applyExits(0, swapOfSize("600M"))
	has("600M")
	v.applyExits(0, swapOfSize("300M"))
	has("300M")
	t.Log(v.sh("golem rollback --name web --auto-approve"))
	has("600M")
	harness.Says(t, v.applyExits(1, swapOfSize("1M")), "Stop a service that holds memory")
	has("600M")
}

func testWrongProfile(t *testing.T, v *vm) {
	const page = "curl -fsS -m 120 http://127.0.0.1/"
	v.sh("mkdir -p /srv/www; echo hello >/srv/www/index.html; sed -i 's|root /var/www/html|root /srv/www|' /etc/nginx/sites-available/default\n" +
		"systemctl restart nginx; " + page)
	v.declare(`file "/etc/apparmor.d/local/lsb_release" { content = "# mine" }`)
	harness.SaysAll(t, v.exits(1, "golem plan "+machine.Site), "Error: Refused", `service "apparmor.service" { reload_on`)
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

func testHungryBuild(t *testing.T, v *vm) {
	v.sh(`git init -q /srv/code; cd /srv/code; echo a >index.html; git add .; git -c user.name=t -c user.email=t@example.invalid commit -qm a
mkdir -p ` + machine.Site + "; cd " + machine.Site + "; golem add app")
	survives := v.holdMemory(220)
	v.declare(unwatched + `scroll "shop" {
  source     = "./modules/app"
  name       = "shop"
  repository = "/srv/code"
  build      = [["perl", "-e", "push @all, 'x' x 1e6 while 1"]]
}`)
	said := v.exits(3, "systemd-run -qP --wait --collect -E HOME=/root -p OOMPolicy=continue golem "+strings.Join(machine.ApplySite, " ")) // as the timer does
	t.Log(said)
	harness.SaysAll(t, said, "killed by the kernel: out of memory", "the kernel killed perl", `swap "/swapfile"`)
	harness.Hides(t, "exit status 137", said)
	if n := strings.Count(said, "the kernel killed"); n != 1 {
		t.Errorf("the kernel killed %d processes, and not one build", n)
	}
	survives()
}

func testProfileOfATry(t *testing.T, v *vm) {
	const isLoaded = "grep -q ^tcpdump /sys/kernel/security/apparmor/profiles"
	t.Log(v.sh("golem try --auto-approve --name tool -- dpkg -i /srv/debs/tcpdump*.deb; " + isLoaded))
	t.Log(v.sh("golem destroy --auto-approve --name tool"))
	v.exits(1, isLoaded)
}
