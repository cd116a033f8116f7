package modules

import (
	"archive/zip"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheFirstPlanOfThreeModulesIsShortAndBeginsWithTheOpenPorts(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`mkdir /root/server; cd /root/server
for name in firewall certificate site; do golem add $name >>main.hcl 2>/dev/null; done
sed -i 's/# certificate =/certificate =/' main.hcl`)
	plan := m.Must("script", "-qec", "stty cols 80 rows 24; NO_COLOR=1 golem plan /root/server 2>/dev/null", "/dev/null")
	t.Log(plan)
	lines := strings.Split(strings.TrimSpace(plan), "\n")
	if len(lines) > 100 {
		t.Errorf("the plan has %d lines", len(lines))
	}
	harness.Says(t, strings.Join(lines[:min(len(lines), 24)], "\n"), "22, 80, 443")
}

// firstWithModules is the release whose copies have no origin.
const firstWithModules = "245d7e80"

func TestAHostFromTheFirstModulesIsUpdatedAndRenamedWithItsData(t *testing.T) {
	machine.NeedCompose(t)
	machine.NeedReleased(t)
	m := bootWhole(t)
	m.Sh("apt-get install -y -qq --no-install-recommends python3 >/dev/null 2>&1") // for the wheel
	addShop(m)
	m.StartDocker()
	preparePebble(m, "shop.test")
	startPebble(m)
	client := newDesk(m)

	const dir, upload = machine.Site, "/var/lib/shop/upload.png"
	scroll, err := machine.OfHistory("show", firstWithModules+":examples/server/scroll.hcl").Output()
	m.Check(err)
	m.Write(dir+"/scroll.hcl", string(scroll))
	m.Write(dir+"/compose.yaml", `{ services: { web: { image: "`+machine.PodImage+`", command: [serve, "80", tool] } } }`)
	m.Write(dir+"/test.auto.vars.hcl", "repository = \"/srv/repo/shop\"\ndomain = \"shop.test\"\n"+byPebble+"\n"+client.admins("ada")+"\n")
	m.CopyIn(machine.ReleasedGolem(t, firstWithModules), "/root/released")
	m.Sh(`chmod +x /root/released; cd ` + dir + `
for name in $(sed -n 's,.*"./modules/\(.*\)",\1,p' scroll.hcl); do /root/released add $name >/dev/null 2>&1; done
sed -i '/ssl_certificate_key/a\    add_header X-Edited yes;' modules/site/site.conf.tftpl`)
	m.Must("/root/released", "apply", "--auto-approve", dir)
	m.SQL("postgresql", "shop", "SET ROLE shop; CREATE TABLE orders AS SELECT 'a row' AS text")
	m.Must("runuser", "-u", "shop", "--", "sh", "-c", "echo picture >"+upload)
	password := strings.TrimSpace(m.Must("/root/released", "secret", "shop-database"))
	serves(m, "shop.test", "Pebble")
	certificate, container := served(m, "shop.test"), m.Must("docker", "ps", "-q")

	hasItsData := func() {
		t.Helper()
		answers(m, 443, "shop.test", "/health", "visits")
		harness.Says(t, ask(m, 443, "shop.test", "/health"), "X-Edited: yes")
		harness.Says(t, m.Must("psql", "-XAtc", "TABLE orders", "postgresql://shop:"+password+"@127.0.0.1/shop"), "a row")
		harness.Says(t, m.Must("runuser", "-u", "shop", "cat", upload), "picture")
		harness.Says(t, served(m, "shop.test"), certificate)
		harness.Says(t, m.Must("docker", "ps", "-q"), container)
		wantOrders(m, 1)
		client.logsIn(login{user: "ada", key: "ada"})
	}
	units := []string{"shop", "nginx", "ssh", "docker", machine.ServerUnit("postgresql")}
	applyWithRestarts := func(most int) {
		t.Helper()
		before := countStarts(m, units)
		t.Log(m.Apply().Stdout)
		m.Settled()
		for unit, n := range countStarts(m, units) {
			if n-before[unit] > most {
				t.Errorf("%s was started %d times, want at most %d", unit, n-before[unit], most)
			}
		}
	}
	m.Settled() // today's golem, with the old copies

	harness.Says(t, m.Must("env", "-C", dir, "golem", "add", "--update"), "merged site.conf.tftpl")
	applyWithRestarts(1)
	hasItsData()
	m.Golem(0, "check", dir)

	t.Log(m.Golem(0, "rollback", "--auto-approve", dir).Stdout)
	m.Must("systemctl", "restart", "shop")
	hasItsData()
	applyWithRestarts(1)

	m.Write(dir+"/scroll.hcl", regexp.MustCompile(`scroll "|scroll\.|needs += \["`).ReplaceAllString(string(scroll), "${0}new-"))
	harness.Says(t, m.Plan(), "with no effect on the host")
	applyWithRestarts(0)
	hasItsData()

	renew(m, "shop.test")
	m.Until("nginx serves the renewed certificate", func() bool { return served(m, "shop.test") != certificate })
}

// countStarts returns how often systemd has started each of some running units.
func countStarts(m *machine.Machine, units []string) map[string]int {
	m.T.Helper()
	m.Must("journalctl", "--sync")
	starts := map[string]int{}
	for _, unit := range units {
		name := fmt.Sprintf("UNIT=%s.service", strings.TrimSuffix(unit, ".service"))
		starts[unit] = strings.Count(m.Must("journalctl", "--output=cat", name), "Started ")
		if starts[unit] == 0 {
			m.T.Errorf("systemd's log has no start of %s", unit)
		}
	}
	return starts
}

func TestADjangoSiteOfTheSecondModulesIsUpdatedWithoutABuildOrALostRequest(t *testing.T) {
	const release = "3ab9d3d7"
	machine.NeedCommit(t, release)
	s := bootShop(t)
	s.declare("app", shopReleaseInputs, shopEnv)
	copies, err := zip.OpenReader("../testdata/released/" + release + "/modules.zip")
	s.Check(err)
	defer copies.Close()
	s.Must("rm", "-r", machine.Site+"/modules")
	s.Check(os.CopyFS(s.Inside(machine.Site+"/modules"), copies))
	s.CopyIn(machine.ReleasedGolem(t, release), "/root/released")
	s.Sh("chmod +x /root/released; /root/released apply --auto-approve " + machine.Site + "; shop-run sh -c 'echo picture >$UPLOADS/a.txt'")
	s.SQL("postgresql", "shop", "CREATE TABLE kept AS SELECT 'a row'")
	s.Settled()
	current := s.Must("readlink", shopDir+"/current")

	s.Must("env", "-C", machine.Site, "golem", "add", "--update")
	s.visit(func() { harness.Says(t, s.Apply().Stdout, "file:"+shopDir+"/release") })
	s.Settled()
	harness.Says(t, s.Must("readlink", shopDir+"/current"), current)

	s.Must("sed", "-i", "s/^proxy = .*/app = scroll.app.site/; /^static = try/d", machine.Site+"/main.hcl")
	s.Sh("cd " + shopRepository + "; mkdir staticfiles; ln -s ../vendor /etc/hostname staticfiles")
	s.commit(map[string]string{"vendor/lib.js": "library"})
	s.visit(func() { s.Apply() })
	s.serves(2)
	harness.Says(t, ask(s.Machine, 80, "shop.test", "/static/vendor/lib.js"), "library")
	harness.Says(t, ask(s.Machine, 80, "shop.test", "/static/hostname"), "403 Forbidden")
	harness.Says(t, ask(s.Machine, 80, "shop.test", "/media/a.txt"), "picture")
	harness.Says(t, s.SQL("postgresql", "shop", "TABLE kept"), "a row")
}
