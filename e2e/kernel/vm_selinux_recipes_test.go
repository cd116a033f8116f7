package kernel

import (
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// recipe returns a block of the manual. Its guards get more time than a minute, because semanage is slow under emulation.
func (v *selinuxVM) recipe(name string) string {
	v.t.Helper()
	block := harness.Snippet(v.t, harness.ReadPage(v.t, "../../docs/rhel.md"), name)
	return strings.Replace(block, "{\n", "{\n  timeout = \"30m\"\n", 1)
}

// follow applies some recipes, and wants the next plan to be empty.
func (v *selinuxVM) follow(text string) {
	v.t.Helper()
	v.applyCleanly(text)
	v.login("golem plan --detailed-exitcode " + machine.Site)
}

func (v *selinuxVM) followsBooleanRecipe() {
	const reads = "getsebool httpd_can_network_connect | cut -d' ' -f3; grep -v '^#' /var/lib/selinux/default/active/booleans.local | xargs"
	v.follow(v.recipe("selinux-boolean"))
	v.prints(reads, "on\nhttpd_can_network_connect=1")
	v.destroyCleanly()
	v.prints(reads, "off\nhttpd_can_network_connect=0")
}

// The policy knows port 8000, and not port 8765.
func (v *selinuxVM) followsPortRecipe() {
	recipe := v.recipe("selinux-port")
	v.follow(recipe + strings.ReplaceAll(recipe, "8000", "8765") + `
file "/etc/nginx/conf.d/ports.conf" { content = "server { listen 8000; listen 8765; return 200 served; }\n" }
service "nginx" { restart_on = ["/etc/nginx/conf.d/ports.conf"] }`)
	v.serves(":8000", "served")
	v.serves(":8765", "served")
	v.destroyCleanly()
	v.prints("semanage port -l -C", "")
}

func (v *selinuxVM) followsContextRecipe() {
	v.login("mkdir /opt/shop; echo old >/opt/shop/old.html; ln -s /opt/shop /var/www/html/shop")
	found := v.login("ls -Z /opt/shop")
	v.follow(v.recipe("selinux-context") + `file "/opt/shop/new.html" { content = "new" }`)
	v.serves("/shop/old.html", "old")
	v.serves("/shop/new.html", "new")
	v.destroyCleanly()
	v.prints("ls -Z /opt/shop", found)
}
