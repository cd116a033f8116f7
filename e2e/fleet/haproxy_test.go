package fleet

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// killsTheJob stands in for a CI runner that dies while a host is drained.
const killsTheJob = `[ $1 = drain ] || { kill -9 $PPID; exit; }
set -eu`

// edit changes a file of the repository, and returns the function that changes it back.
func (f *rebootingFleet) edit(name, old, text string) (restore func()) {
	f.t.Helper()
	path := f.dir + "/" + name
	before := harness.ReadPage(f.t, path)
	harness.Says(f.t, before, old)
	f.write(path, strings.Replace(before, old, text, 1))
	return func() { f.write(path, before) }
}

// dropPolicies deletes the policy of each scroll that the balancer and the web servers get.
func (f *rebootingFleet) dropPolicies() {
	f.t.Helper()
	policy := regexp.MustCompile(`(?ms)^policy \{([^\n]*\}|\n.*?^\})$`)
	for _, dir := range []string{"lb", "jump", "web", "modules/base", "modules/site"} {
		path := f.dir + "/" + dir + "/main.hcl"
		f.write(path, policy.ReplaceAllString(harness.ReadPage(f.t, path), ""))
		saysNot(f.t, harness.ReadPage(f.t, path), "policy {")
	}
}

// pasteApproved runs the commands of a snippet of the page on many hosts. Each must exit with this code.
func (f *rebootingFleet) pasteApproved(code int, name string) (said string) {
	f.t.Helper()
	for line := range strings.Lines(harness.Snippet(f.t, harness.ReadPage(f.t, "../../docs/fleet.md"), name)) {
		words := strings.Fields(strings.Replace(line, "@db,", "", 1)) // this fleet has no database
		said += f.on(code, words[2], append(words[3:], "--auto-approve")...).Stdout
	}
	return said
}

// serveRelease wants nginx on both web servers to answer with a release, and haproxy to use both.
func (f *rebootingFleet) serveRelease(number string) {
	f.t.Helper()
	for _, name := range []string{"web1", "web2"} {
		harness.SaysAll(f.t, f.hosts[name].Page(8080), "200 OK", "Shop "+number+"<")
	}
	f.awaitServers("web1=UP web2=UP")
}

// servers returns haproxy's view, like "web1=UP web2=DRAIN".
func (f *rebootingFleet) servers() string {
	const query = `echo show stat | socat stdio /run/haproxy/admin.sock | awk -F, '$2 ~ /^web/ { split($18, s, " "); print $2 "=" s[1] }'`
	return strings.Join(strings.Fields(f.hosts["lb1"].Sh(query)), " ")
}

func (f *rebootingFleet) awaitServers(want string) {
	f.t.Helper()
	f.hosts["lb1"].Until("haproxy has "+want, func() bool { return f.servers() == want })
}

// Each rule goes on from the one before. No scroll has a policy.
func TestAClientOfHAProxyLosesNoRequest(t *testing.T) {
	t.Parallel()
	f := bootEmptyShop(t, "web1", "web2", "web3")
	inventory := regexp.MustCompile(`(?s)host "db1" \{.*?\n\}\n`).ReplaceAllString(harness.ReadPage(t, f.dir+"/golem.hosts.hcl"), "")
	f.write(f.dir+"/golem.hosts.hcl", inventory)
	f.dropPolicies()
	f.on(0, "@all", "apply", "--auto-approve")
	release := func(code int, number string, flags ...string) string {
		t.Helper()
		f.write(f.dir+"/web/release.auto.vars.hcl", `release = "`+number+`"`)
		return f.on(code, "@all", append([]string{"apply", "--auto-approve"}, flags...)...).Stdout
	}
	event := func(name string, do func()) {
		t.Log(name)
		f.losesNoRequest(do)
	}

	event("an apply without --batch", func() { release(0, "2") })

	event("the guide's rollout of a root that is wrong on the second host", func() {
		defer f.edit("modules/site/main.hcl", "root /srv/www/shop;", `root ${host.name == "web1" ? "/srv/www/shop/" : "/srv/www/shpo"};`)()
		harness.SaysAll(t, f.pasteApproved(3, "rollout"), "404", "Rolled back, because web2 failed: web1.")
		f.serveRelease("2")
		harness.Says(t, f.hosts["web1"].Read("/etc/nginx/conf.d/shop.conf"), "root /srv/www/shop;")
	})

	event("a killed job and its repetition", func() {
		restore := f.edit("balancer.sh", "set -eu", killsTheJob)
		release(-1, "3", "--batch", "1")
		restore()
		f.awaitServers("web1=DRAIN web2=UP")
		harness.Says(t, f.on(3, "web1", "status").Stdout, "a rollout has drained the host")
		harness.Says(t, release(0, "3", "--batch", "1"), "Brought back after an earlier rollout: web1.")
	})

	f.hosts["web2"].Must("systemctl", "stop", "nginx")
	f.awaitServers("web1=UP web2=DOWN")
	event("a release while one host is broken", func() {
		harness.Says(t, release(0, "4", "--batch", "1"), "BATCH HOSTS SCROLL PLAN 1 web2")
	})

	f.write(f.dir+"/golem.hosts.hcl", inventory+blockOfWeb3(t))
	event("a host joins", func() {
		f.pasteApproved(0, "add")
		f.awaitServers("web1=UP web2=UP web3=UP")
	})

	event("the host retires", func() {
		f.pasteApproved(0, "retire")
		if servers := f.servers(); strings.Contains(servers, "web3=UP") {
			t.Errorf("the empty host is back: %s", servers)
		}
		f.write(f.dir+"/golem.hosts.hcl", inventory)
		release(0, "4")
		f.awaitServers("web1=UP web2=UP")
	})

	t.Log("the balancer's check notices a wrong port of the web servers")
	f.edit("lb/main.hcl", ":8080", ":8008")
	harness.SaysAll(t, f.on(3, "lb1", "apply", "--auto-approve").Stdout, "shop.example", "503", "rolled back")
	f.on(0, "@all", "check")
}
