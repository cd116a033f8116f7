package modules

import (
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestExpressIsReleasedWithoutALostRequest(t *testing.T) {
	t.Parallel()
	h := bootExpress(t)
	h.declare(expressInputs, withSpare)
	h.release()
	h.rule("the download cache lies outside the release", func(t *testing.T) {
		harness.Says(t, h.Must("shop-run", "npm", "config", "get", "cache"), "/var/lib/shop/.npm")
		if machine.Suite != "bullseye" { // npm 7 caches nothing of a local archive
			h.Must("test", "-d", "/var/lib/shop/.npm/_cacache")
		}
	})
	h.rule("the site serves files and WebSockets, and no code", func(t *testing.T) {
		harness.Says(t, h.get("/release"), "release 1")
		harness.Says(t, h.get("/server.js"), "Cannot GET")
		harness.Says(t, h.Run("curl", "-si", "-HHost: shop.test", "-HUpgrade: websocket", "-HConnection: upgrade", "127.0.0.1").Stdout, "101 Switching")
	})
	h.testReleases(h.failsUnseen, "planted crash")
}

func TestBadInputLeavesAnApplicationRunning(t *testing.T) {
	steady.Programs.Only(t, "it makes many releases")
	t.Parallel()
	h := bootExpress(t)
	inputs := strings.Replace(expressInputs, `["npm", "ci", "--offline"]`, `["ln", "-s", "/usr/share/nodejs", "node_modules"]`, 1) // quicker
	h.Sh("mount -t tmpfs -o size=100M,mode=755 tmpfs /opt; mkdir -p /srv/data/rows; ln -s /srv/data " + shopRepository + "/out")
	h.Write("/etc/nginx/conf.d/other.conf", "server { listen 127.0.0.1:3002; return 200 other; }")
	const withoutSpare = "port = 3000\npolicy {\nretry { max_attempts = 9 }\n}"
	h.declare(inputs, withoutSpare)
	h.release()
	h.rule("a first spare port that is taken", func(*testing.T) {
		h.declare(inputs, "port = 3000", "spare_port = 3002")
		h.failsUnseen("port 3002 is taken")
	})
	h.declare(inputs, withSpare)
	h.release()
	for _, c := range []struct{ rule, fault, inputs, said string }{
		{"a new spare port that is taken", "", "port = 3000\nspare_port = 3002", "port 3002 is taken"},
		{"a shared path behind a link", "", withSpare + "\n" + `shared = ["out/rows"]`, "out/rows leaves the code"},
		{"a missing interpreter", "", withSpare + "\n" + `workers = { mail = ["ruby", "mail.rb"] }`, "the program ruby is missing"},
		{"a bad env", "", withSpare + "\n" + `env = { FAULT = "500" }`, "answers with status 500"},
		{"a crash after the first answer", "late", withSpare + "\n" + `policy { stays_up = "5s" }`, "process:shop-spare"},
		{"a bad release with changed units", "500", withSpare + "\n" + `after = ["nginx"]`, "answers with status 500"},
		{"a bad release with a new worker", "500", withSpare + "\n" + `workers = { idle = ["sleep", "1d"] }`, "answers with status 500"},
	} {
		h.rule(c.rule, func(*testing.T) {
			h.commit(c.fault)
			h.declare(inputs, c.inputs)
			h.failsUnseen(c.said)
			h.Must("test", "-d", "/srv/data/rows")
		})
	}
	h.rule("a full disk", func(*testing.T) {
		h.declare(inputs, withSpare)
		h.Sh("truncate -s 50M " + shopRepository + "/large; fallocate -l $(($(df --output=avail /opt | tail -1) - 500))K /opt/filler")
		defer h.Sh("rm /opt/filler " + shopRepository + "/large")
		h.commit("")
		h.failsUnseen("the disk of /opt/app/shop is full")
	})
	h.rule("a worker that fails takes changed units back without a lost request", func(*testing.T) {
		h.commit("")
		h.declare(inputs, withSpare, `after = ["nginx"]`, `workers = { mail = ["false"] }`, `policy { stays_up = "2s" }`)
		h.visit(func() { h.fails("shop-mail") })
	})
	h.rule("a new env reaches every program literally, and loses no request", func(t *testing.T) {
		const secret = "a'b\"c$d`e\\f%g\n h"
		h.declare(inputs, withSpare, `after = ["nginx"]`, `env = { SECRET = "a'b\"c$d`+"`"+`e\\f%g\n h" }`,
			`migrate = [["sh", "-c", "printenv SECRET >>~/migration"]]`, "checkpoint = []",
			`workers = { mail = ["sh", "-c", "printenv SECRET >~/worker; exec sleep 1d"] }`,
			`jobs = { tidy = { schedule = "2099-01-01", command = ["sh", "-c", "printenv SECRET >~/job"] } }`)
		h.visit(h.release)
		h.Must("systemctl", "start", "shop-tidy")
		harness.Says(t, h.get("/secret"), secret)
		for _, file := range []string{"migration", "worker", "job"} {
			h.Holds("/var/lib/shop/"+file, secret+"\n")
		}
	})
	h.rule("the spare goes alone", func(*testing.T) {
		h.declare(inputs, withoutSpare)
		h.release()
		h.Settled()
	})
}

func TestAStaticSiteIsBuiltFromAPrivateRepository(t *testing.T) {
	steady.Programs.Only(t, "it makes releases")
	t.Parallel()
	h := &appHost{Machine: machine.BootNode(t), path: "/"}
	h.commit("")
	h.Sh(`ssh-keygen -q -t ed25519 -N '' -f /root/key; mkdir -p /root/.ssh; cp /root/key.pub /root/.ssh/authorized_keys
systemctl start ssh; ssh-keyscan localhost >/root/known
nginx -t; rm /run/nginx.pid; ssh -i /root/key -o UserKnownHostsFile=/root/known localhost true # both leave files at their first use`)
	declare := func(page string) {
		h.declare(`repository = "root@localhost:`+shopRepository+`"`, `deploy_key = file("/root/key")`, `known_hosts = file("/root/known")`,
			`build = [["sh", "-ec", "git rev-parse HEAD; mkdir dist; cp public/release dist/$PAGE"]]`, `static = { "/" = "dist" }`, `env = { PAGE = "`+page+`" }`)
	}
	found := h.Print()
	declare("index.html")
	if strings.Contains(h.Plan("--verbose"), "PRIVATE KEY") {
		t.Error("the plan shows the key")
	}
	h.release()
	h.release()
	h.Settled()
	h.wantUnreadable("shop", "/opt/app/shop/.ssh/key")
	h.rule("a new env is a new build", func(*testing.T) {
		declare("other.html")
		h.fails("has no such page")
	})
	h.Destroy()
	h.SameButTimes("after destroy", found)
}

// expressByHand has the steps of a release as a person would script them.
const expressByHand = `cd /srv/by-hand; git pull -q
release=$(mktemp -d /opt/by-hand.XXXXXX); chmod 755 $release; git archive HEAD | tar -xC $release; cd $release; chown shop .
HOME=/var/lib/shop setpriv --reuid shop npm ci --offline
ln -sfn $release /opt/by-hand
for port in 4001 4000; do systemctl restart by-hand@$port; until curl -fs 127.0.0.1:$port; do sleep 0.05; done; done`

// BenchmarkExpressRelease measures a release with a spare port, by golem and by hand.
func BenchmarkExpressRelease(b *testing.B) {
	h := bootExpress(b)
	h.declare(expressInputs, withSpare)
	h.release()
	h.Must("git", "clone", "-q", shopRepository, "/srv/by-hand")
	h.Unit("by-hand@.service", "[Service]\nUser=shop\nWorkingDirectory=/opt/by-hand\nEnvironment=PORT=%i\nExecStart=node server.js\n")
	compareReleases(b, h.Machine, expressByHand, func() { h.commit(""); h.live++ }, h.wantLive)
}

// compareReleases reports the median times of an apply and of a script, each after a commit and up to the first answer. The
// declared scroll has no watch, so the apply is also timed with the default policy.
func compareReleases(b *testing.B, m *machine.Machine, byHand string, commit, wantAnswer func()) {
	const file, apply = machine.Site + "/main.hcl", "golem apply --auto-approve " + machine.Site
	took, unwatched := machine.Timings{}, m.Read(file)
	measure := func(unit, script string) {
		began := time.Now()
		m.Sh(script)
		wantAnswer()
		took.Add(unit, float64(time.Since(began).Milliseconds()))
	}
	for b.Loop() {
		m.Write(file, strings.NewReplacer(noWaits, "", machine.NoWatch, "").Replace(unwatched))
		commit()
		measure("golem-ms", apply)
		m.Write(file, unwatched)
		commit()
		measure("unwatched-ms", apply)
		measure("hand-ms", byHand)
	}
	took.Report(b)
}
