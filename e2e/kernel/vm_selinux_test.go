package kernel

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestUnderSELinux(t *testing.T) {
	v := bootSELinux(t)
	for _, story := range []struct {
		name string
		run  func(*selinuxVM)
	}{
		{"TheCopyForARollbackIsAProgram", (*selinuxVM).rollsBackUnconfirmedRun},
		{"PathsHaveThePolicysLabels", (*selinuxVM).labelsPaths},
		{"ACheckoutIsServed", (*selinuxVM).labelsCheckout},
		{"UnitsRun", (*selinuxVM).runsUnits},
		{"ThePlanNamesTheLabelOfSshdsPort", (*selinuxVM).movesSshd},
		{"ACheckpointKeepsLabels", (*selinuxVM).restoresCheckpoint},
		{"ACapturedCommandKeepsLabels", func(v *selinuxVM) { v.capturesCommand("true") }},
		{"ALiveCommandKeepsLabels", func(v *selinuxVM) { v.capturesCommand(`"live"`) }},
		{"ACapturedCommandCannotChangeSELinux", (*selinuxVM).confinesCapturedCommand},
		{"APackageRunsInItsDomain", (*selinuxVM).installsPackage},
		{"TheTimersRunSetsLabels", (*selinuxVM).appliesAsService},
		{"TheReportQuotesADenial", (*selinuxVM).quotesDenial},
		{"TheRecipeForABooleanWorks", (*selinuxVM).followsBooleanRecipe},
		{"TheRecipeForAPortWorks", (*selinuxVM).followsPortRecipe},
		{"TheRecipeForAFileContextWorks", (*selinuxVM).followsContextRecipe},
	} {
		t.Run(story.name, func(t *testing.T) {
			v.reset(t)
			story.run(v)
		})
	}
}

// Debian's policy lets systemd run any file. Enterprise Linux's does not, so the label matters.
func (v *selinuxVM) rollsBackUnconfirmedRun() {
	v.applyExits(0, `file "/etc/risky" { content = "x" }`, "--confirm-within=1h")
	harness.Says(v.t, v.login("ls -Z /var/lib/golem/planroom.db.golem /etc/risky"), ":bin_t:s0 /var/lib/golem/planroom.db.golem")
	v.login("golem confirm")
	v.applyExits(0, `file "/etc/risky" { content = "y" }`, "--confirm-within=5s")
	v.login(`timeout 600 sh -c 'while test -e /var/lib/golem/planroom.db.golem; do sleep 3; done'`)
	v.prints("cat /etc/risky", "x")
	v.destroyCleanly()
}

// userWithKey declares a user as whom root can log in.
func (v *selinuxVM) userWithKey(name string) string {
	return fmt.Sprintf("user %q { authorized_keys = [%q] }\n", name, v.login("cat /root/.ssh/id_ed25519.pub"))
}

func (v *selinuxVM) admits(user string) {
	v.t.Helper()
	v.prints("ssh -n "+user+"@127.0.0.1 id -un 2>&1 | cat", user)
}

const pathsScroll = `
group "staffers" {}
user "bob" {
  password = "$6$salt$00000000000000000000000000000000000000000000000000000000000000000000000000000000000000"
  groups   = ["staffers"]
}
file "/var/www/html/shop/public/index.html" { content = "new" }
file "/var/www/html/index.nginx-debian.html" { content = "replaced" }
file "/etc/nginx/conf.d/shop.conf" { content = "# nothing\n" }
file "/etc/hosts" { content = "127.0.0.1 localhost box db\n" }
file "/etc/hosts.allow" { content = "# none\n" }
file "/etc/ethers" { content = "# none\n" }
file "/etc/motd" { ensure = "absent" }
file "/etc/cron.d/job" { content = "# none\n" }
file "/etc/sudoers.d/ops" {
  content  = "nobody ALL=(ALL) /bin/true\n"
  mode     = "0440"
  validate = ["visudo", "--check", "--file", "%s"]
}
archive "/var/www/html/site" { source = "site.tar" }
link "/var/www/html/current.html" { target = "index.nginx-debian.html" }
file "/etc/resolv.own" { content = "nameserver 127.0.0.1\n" }
link "/etc/resolv.conf" { target = "/etc/resolv.own" }
swap "/swapfile" { size = "16M" }
command "confined" {
  run   = ["chpasswd", "--encrypted"]
  stdin = "games:!from-stdin\n"
}
`

func (v *selinuxVM) labelsPaths() {
	const listsLabels = "stat -c '%C %n' /etc/passwd /etc/shadow /etc/group /etc/gshadow /etc/resolv.conf /etc/motd /etc/hosts | cut -d: -f3-"
	v.login(`useradd -m bob; mkdir -p ` + machine.Site + ` v1/cgi-bin v1/logs; printf v1 | tee v1/index.html v1/cgi-bin/run v1/logs/x
tar --selinux -C v1 -cf ` + machine.Site + `/site.tar .`)
	found := v.login(listsLabels)
	v.applyCleanly(v.userWithKey("ada") + pathsScroll)
	v.admits("ada")
	for page, text := range map[string]string{"/": "replaced", "/shop/public/": "new", "/site/": "v1", "/current.html": "replaced"} {
		v.serves(page, text)
	}
	v.prints("getent shadow games | cut -d: -f2", "!from-stdin")
	harness.Says(v.t, v.login("swapoff /swapfile; systemctl start swapfile.swap; cat /proc/swaps"), "/swapfile")
	v.destroyCleanly()
	v.prints(listsLabels, found)
}

func (v *selinuxVM) labelsCheckout() {
	const commits = "git add -A; git -c user.name=t -c user.email=t@example.invalid commit -qm x; git rev-parse HEAD"
	checkoutOf := func(commit string) string {
		return fmt.Sprintf("git \"/srv/www\" {\n  source = \"/root/code\"\n  version = %q\n}", commit)
	}
	v.applyCleanly(checkoutOf(v.login("ln -s /srv/www /var/www/html/www; git init -q -b main code; cd code; echo one >index.html; " + commits)))
	v.serves("/www/", "one")
	v.applyCleanly(checkoutOf(v.login("cd code; mkdir logs cgi-bin; echo two | tee index.html logs/x >cgi-bin/run; " + commits)))
	v.serves("/www/", "two")
	v.destroyCleanly()
}

func (v *selinuxVM) runsUnits() {
	v.applyCleanly(`
file "/usr/local/bin/worker" {
  content = "#!/bin/sh\nexec sleep infinity\n"
  mode    = "0755"
}
file "/etc/systemd/system/worker.service" { content = "[Service]\nExecStart=/usr/local/bin/worker\n" }
service "worker" { state = "running" }
process "watch" {
  command = ["./watch.sh"]
  bundle  = { "watch.sh" = "#!/bin/sh\nexec sleep infinity\n" }
  env     = { TOKEN = sensitive("a-secret-token") }
}`)
	v.prints("systemctl is-active worker watch", "active\nactive")
	v.destroyCleanly()
	v.loginExits(1, "pgrep -fx 'sleep infinity'")
}

func (v *selinuxVM) movesSshd() {
	const (
		scroll  = "scroll \"sshd\" {\n  source = \"./modules/sshd\"\n  port = 2222\n}"
		command = "semanage port -a -t ssh_port_t -p tcp 2222"
	)
	v.declare("")
	v.login("cd " + machine.Site + "; golem add sshd")
	v.declare(scroll)
	harness.Says(v.t, v.login("golem plan "+machine.Site), command)
	harness.Says(v.t, v.applyExits(3, scroll), command)
	v.isClean("after the refusal") // sshd has not tried the port

	v.login(command)
	v.applyExits(0, scroll)
	v.sh("sed -i '1i Port 2222' /root/.ssh/config")
	v.isClean("on the new port")
	v.login("golem " + strings.Join(machine.DestroySite, " ") + "; sed -i 1d /root/.ssh/config")
	v.isClean("after the undo")
}

func (v *selinuxVM) restoresCheckpoint() {
	const scroll = `
variable "v" { default = "1" }
file "/etc/app.version" { content = var.v }
command "migrate" {
  run          = ["sh", "-c", "grep -q 2 /etc/app.version || exit 0; cd /var/www/html; rm -r data/sub; echo new | tee data/index.html one.html"]
  triggered_by = ["/etc/app.version"]
  checkpoint   = ["/var/www/html/data", "/var/www/html/one.html"]
}`
	v.login("cd /var/www/html; mkdir -p data/sub; echo old | tee data/index.html data/sub/f one.html")
	v.applyCleanly(scroll)
	v.applyCleanly(scroll, "--var", "v=2")
	v.serves("/data/", "new")
	v.login("restorecon -R /var/lib/golem; golem rollback --data --auto-approve")
	for _, page := range []string{"/data/", "/data/sub/f", "/one.html"} {
		v.serves(page, "old")
	}
	v.destroyCleanly()
}

func (v *selinuxVM) capturesCommand(how string) {
	v.applyCleanly(`
command "install" {
  run = ["sh", "-ec", <<-EOT
    useradd -m dora; groupadd carl; sed -i s/box/box2/ /etc/hosts; touch /etc/ethers
    mkdir /tmp/unpacked; echo made >/tmp/unpacked/index.html; mv /tmp/unpacked /var/www/html/c
    mkdir /srv/public; chcon -t public_content_t /srv/public
  EOT
  ]
  capture = ` + how + `
}`)
	v.serves("/c/", "made")
	v.prints("stat -c %C /etc/shadow /etc/gshadow /etc/hosts /srv/public | cut -d: -f3", "shadow_t\nshadow_t\nnet_conf_t\npublic_content_t")
	v.destroyCleanly()
	v.loginExits(2, "getent passwd dora")
}

func (v *selinuxVM) confinesCapturedCommand() {
	const scroll = "policy {\n  retry { max_attempts = 1 }\n}\ncommand \"c\" {\n  run = [\"sh\", \"-c\", %q]\n  capture = true\n}"
	for _, command := range []string{"setenforce 0", "setsebool httpd_can_network_connect on"} {
		harness.Says(v.t, v.applyExits(1, fmt.Sprintf(scroll, command)), "a captured command cannot change SELinux's mode, booleans or policy")
	}
	v.prints("getenforce; getsebool httpd_can_network_connect", "Enforcing\nhttpd_can_network_connect --> off")
}

func (v *selinuxVM) installsPackage() {
	v.applyCleanly(`apt "memcached" { recommends = false }`)
	harness.Says(v.t, v.login("ps -o label= -C memcached"), ":memcached_t:")
	v.prints("restorecon -nvR /var/lib/dpkg /usr/bin/memcached", "")
	v.destroyCleanly()
	v.prints("test ! -e /usr/bin/memcached; restorecon -nvR /var/lib/dpkg", "")
}

// The host needs no reboot. With that flag, the service has systemd test a copy of golem.
func (v *selinuxVM) appliesAsService() {
	v.declare(v.userWithKey("tim") + `
file "/var/www/html/timer/index.html" { content = "timer" }
process "tick" { command = ["/usr/bin/sleep", "infinity"] }
command "domain" { run = ["sh", "-c", "id -Z >/run/domain"] }`)
	v.login(`printf '[Service]\nType=oneshot\nExecStart=/usr/bin/golem ` + strings.Join(machine.ApplySite, " ") + ` --reboot\n' >/etc/systemd/system/golem.service
systemctl start golem.service || { journalctl -u golem.service -o cat; false; }`)
	harness.Says(v.t, v.login("cat /run/domain"), "system_u:system_r:")
	v.admits("tim")
	v.serves("/timer/", "timer")
	v.prints("systemctl is-active tick", "active")
	v.isClean("after the service's run")
	v.destroyCleanly()
}

// This story also proves that findsFaults finds a wrong label and a denial.
func (v *selinuxVM) quotesDenial() {
	v.login("cd /var/www/html; echo old >hidden.html; chcon -t admin_passwd_exec_t hidden.html")
	said := v.applyExits(3, `
policy {
  retry { max_attempts = 1 }
}
file "/var/www/html/hidden.html" { content = "new" }
check "command" { run = ["curl", "-fsS", "127.0.0.1/hidden.html"] }`)
	harness.SaysAll(v.t, said, `SELinux avc: denied { getattr } for comm="nginx" path="/var/www/html/hidden.html"`, ":admin_passwd_exec_t:")
	harness.SaysAll(v.t, v.login(findsFaults), "Would relabel /var/www/html/hidden.html", "avc: denied")
}
