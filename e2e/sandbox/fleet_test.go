package sandbox

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// bootWithServers boots a workstation whose mirror has servers, and whose image has the name of golem's default.
func bootWithServers(t *testing.T) workstation {
	t.Helper()
	needPodman4(t)
	t.Parallel()
	w := machine.BootWorkstation(t)
	w.ImportBaseTreeWithServers()
	w.MustAsDev("podman tag " + machine.DebianImage + " docker.io/library/debian:12")
	return workstation{w}
}

func TestTheExampleFleetPassesWithoutAKey(t *testing.T) {
	w := bootWithServers(t)
	w.CopyTree("../../examples/fleet", machine.WorkDir)
	harness.SaysAll(t, w.exits(0, "golem test"), "Passed: web as web1", "Passed: db as db1", "Passed: jump and lb as lb1", "without a network, as 10.0.0.21")
}

func TestTheExampleFleetHasTodaysModules(t *testing.T) {
	for _, module := range []string{"postgresql", "firewall", "open-port"} {
		files, err := os.ReadDir(filepath.Join(machine.ModulesDir, module))
		harness.NoError(t, err)
		for _, file := range files {
			copied := filepath.Join("../../examples/fleet/modules", module, file.Name())
			if harness.ReadPage(t, copied) != harness.ReadPage(t, filepath.Join(machine.ModulesDir, module, file.Name())) {
				t.Errorf("%s is old; run golem add --update in examples/fleet", copied)
			}
		}
	}
}

func TestTheScrollsOfTheGuideToADatabaseHostPassWithoutAKey(t *testing.T) {
	w := bootWithServers(t)
	page := harness.ReadPage(t, "../../docs/database-host.md")
	w.MustAsDev("mkdir db web secrets; golem add firewall; golem add postgresql")
	for file, block := range map[string]string{
		"golem.hosts.hcl": "inventory", "db/main.hcl": "db", "web/main.hcl": "web", "web/database-for-tests.hcl": "stand-in",
	} {
		// The mirror lacks the package without a version. The stand-in installs psql.
		w.write(file, strings.Replace(harness.Snippet(t, page, block), `"postgresql-client"`, `"postgresql-client-common"`, 1))
	}
	for _, user := range []string{"shop", "shop_b"} {
		w.write("secrets/"+user+".age", harness.ReadPage(t, "../../examples/fleet/secrets/shop.age"))
	}
	harness.SaysAll(t, w.exits(0, harness.Snippet(t, page, "test")), "Passed: db as db1", "Passed: web as web1")
}

// twoHosts has web1 on the workstation's own address, so that a test can tell whether the real host answers.
const twoHosts = `group "all" { var_files = ["shop.age"] }
host "web1" {
  scroll  = "web.hcl"
  address = "ssh://root@` + machine.WorkstationAddress + `"
  vars    = { ip = "10.0.0.11" }
}
host "db1" {
  scroll = "db.hcl"
  vars   = { ip = "10.0.0.21" }
}`

// declareHosts writes twoHosts with their scrolls, and a file of variables for which the user has no key.
func (w workstation) declareHosts(web, db string) {
	w.T.Helper()
	w.write("golem.hosts.hcl", twoHosts)
	w.write("shop.age", harness.ReadPage(w.T, "../../examples/fleet/secrets/shop.age"))
	w.write("web.hcl", hurried+web)
	w.write("db.hcl", strings.Replace(hurried, "web", "db", 1)+db)
}

const motd = `file "/etc/motd" { content = "" }`

func TestAHostOfAFleet(t *testing.T) {
	w := boot(t)
	w.rule(t, "TheContainerOwnsItsHostsAddresses", func(t *testing.T) {
		w.declareHosts(`service "ssh" {
  state   = "running"
  enabled = true
}
check "tcp" { address = "${hosts[host.name].vars.ip}:22" }`, motd)
		harness.SaysAll(t, w.test(0, "--host web1"), "as 10.0.0.11 and "+machine.WorkstationAddress, "web1: web: started")

		// The workstation's mirror answers at this address, but the container has no such server.
		w.declareHosts(motd+"\ncheck \"tcp\" { address = \""+machine.WorkstationAddress+":3142\" }", motd)
		harness.Says(t, w.test(3, "--host web1 --network"), "connection refused")
	})
	w.rule(t, "AnotherHostGetsAStandInAndNotTheNetwork", func(t *testing.T) {
		w.declareHosts(`command "migrate" { run = ["bash", "-c", "printf 'a\\tb\\n'; (: >/dev/tcp/${hosts.db1.vars.ip}/5432) 2>&1 | sed 's/.*: //'; false"] }`, motd)
		out := w.test(3, "--host web1")
		harness.Says(t, out, "This step needs a host of the inventory")
		if strings.Contains(out, "--network") || strings.Contains(out, `\u0009`) {
			t.Errorf("golem advises a network, or escapes a tab:\n%s", out)
		}
	})
	w.rule(t, "AMissingSecretStopsOnlyItsScrollAndNamesVarFile", func(t *testing.T) {
		w.declareHosts(`variable "users" {
  type      = map(string)
  sensitive = true
}
file "/etc/users" { content = jsonencode(var.users) }`, `variable "key" { sensitive = true }
file "/etc/key" {
  content  = var.key
  validate = ["grep", "-q", "PRIVATE", "%s"]
}`)
		out := w.test(3)
		harness.SaysAll(t, out, "shop.age: it is encrypted", "for any other, commit a file with values for tests, and add --var-file",
			"only a placeholder for var.key. If that is the cause, commit a file", "Not tested: web as web1", "Failed: db as db1")

		w.write("test.vars.hcl", "users = { ada = \"a test\" }\nkey = \"PRIVATE\"\n")
		w.test(0, "--var-file test.vars.hcl")
	})
	w.rule(t, "AMistakeInOneScrollStopsNoOther", func(t *testing.T) {
		w.declareHosts(`file "/etc/motd" { contnet = "" }`, motd)
		var doc struct {
			Passed bool
			Tests  []struct {
				Passed bool
				Error  string
			}
		}
		out := w.test(1, "--json")
		w.Check(json.Unmarshal([]byte(out), &doc))
		if doc.Passed || len(doc.Tests) != 2 || !strings.Contains(doc.Tests[0].Error, "contnet") || !doc.Tests[1].Passed {
			t.Errorf("want web's mistake, and db passed:\n%s", out)
		}
	})
	w.rule(t, "AHostsScrollsShareOneContainer", func(t *testing.T) {
		w.declareHosts(`data "file" "motd" { path = "/etc/motd" }
file "/etc/copy" {
  content = data.file.motd.content
  owner   = "apps"
}`, `user "apps" {}
file "/etc/motd" { content = "1" }`)
		w.write("golem.hosts.hcl", "group \"all\" { scrolls = [\"db.hcl\", \"web.hcl\"] }\nhost \"web1\" {}\nhost \"web2\" {}\n")
		w.MustAsDev(`git init -q .; git add db.hcl golem.hosts.hcl; git commit -qm one; sed -i '/motd/s/"1"/"2"/' db.hcl`)
		out := w.test(0, "--from HEAD")
		harness.SaysAll(t, out, "web1: web: created file:/etc/copy", "host web2", "Passed: db and web as web1")
		t.Log(out)
	})
	w.rule(t, "TargetAndExcludeSelectInEveryScroll", func(t *testing.T) {
		w.declareHosts(`scroll "site" {
  `+motd+`
  check "command" { run = ["test", "-e", "/etc/motd"] }
}
scroll "alarm" {
  apt "no-such-package" {}
  check "command" { run = ["false"] }
}`, motd)
		out := w.test(0, "--exclude alarm")
		harness.SaysAll(t, out, "leaf alarm", "Passed: web as web1", "Passed: db as db1")
		harness.SaysAll(t, w.test(0, "--target site"), "Passed: web as web1", "Skipped: db as db1")
		harness.SaysAll(t, w.test(1, "--exclude alrm --host web1"), `--exclude "alrm": there is no such key or leaf`, "did you mean alarm?")
		harness.Says(t, w.test(1, "--target file:/etc/mtod --host db1"), "did you mean file:/etc/motd?")
	})
}
