package modules

import (
	"os"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// moduleSetups prepare a host for each module, and return the module's inputs.
var moduleSetups = map[string]func(m *machine.Machine) []string{
	"admins":       func(m *machine.Machine) []string { return []string{newDesk(m).admins("ada")} },
	"auto-updates": func(*machine.Machine) []string { return nil },
	"firewall":     func(*machine.Machine) []string { return []string{"tcp = [22, 80]"} },
	"open-port": func(m *machine.Machine) []string {
		m.AddModules("firewall")
		m.Golem(0, "apply", "--auto-approve", declareRole(m, "common", useModule("firewall")))
		return []string{`name = "web"`, "tcp = [80]"}
	},
	"sshd": func(m *machine.Machine) []string {
		addSudoer(m, "ada")
		authorize(m, "ada", newDesk(m).key("ada"))
		return nil
	},
	"compose": func(m *machine.Machine) []string {
		machine.NeedCompose(m.T)
		m.StartDocker()
		return []string{`project = "site"`, composeFile(8080, `serve, "80", one`)}
	},
	"certificate": func(m *machine.Machine) []string {
		m.Sh("apt-get install -y -qq --no-install-recommends curl pebble >/dev/null 2>&1")
		preparePebble(m, "shop.test")
		startPebble(m)
		return []string{`domains = ["shop.test"]`, byPebble}
	},
	"site": func(m *machine.Machine) []string {
		m.Write("/srv/www/index.html", "the page\n")
		return []string{`domains = ["shop.test"]`, `root = "/srv/www"`}
	},
	"postgresql": func(m *machine.Machine) []string {
		removePostgreSQL(m)
		return []string{`name = "shop"`}
	},
	"python-app": func(m *machine.Machine) []string {
		addWheel(m, "greeting", "1")
		commit(m, "/srv/repo/shop", map[string]string{"app.py": greeter("first"), "requirements.txt": "greeting==1\n"})
		return []string{`name = "shop"`, `repository = "/srv/repo/shop"`, `command = ["python", "app.py"]`, "port = 8000", `health = "/"`}
	},
	"restic":  func(*machine.Machine) []string { return []string{inDirectory, withPassword, `paths = ["/var/mail"]`} },
	"mariadb": func(*machine.Machine) []string { return []string{`name = "shop"`} },
	"app": func(m *machine.Machine) []string {
		commit(m, "/srv/repo/shop", map[string]string{"index.html": "the page\n"})
		return []string{
			`name = "shop"`, `repository = "/srv/repo/shop"`, `packages = ["python3"]`, "port = 8000", `health = "/"`,
			`command = ["python3", "-m", "http.server", "8000"]`,
		}
	},
	"pull": func(m *machine.Machine) []string {
		r, byAda := newPulledRepo(m), "-S/root/ada"
		if machine.Suite == "bullseye" { // the git of Debian 11 cannot sign with an ssh key
			r, byAda = r.withOpenPGP(), "-Sada"
		}
		r.commit("1", byAda)
		return []string{`repository = "` + pulledFrom + `"`, `keys = [file("key")]`, `schedule = "2199-01-01"`}
	},
}

func TestFailMendApplyHoldsForEveryModule(t *testing.T) {
	steady.Failures.Only(t, "it applies each module six times")
	forEachModule(t, func(t *testing.T, m *machine.Machine, name string) {
		m.FailMendApply(machine.Site+"/modules/"+name+"/main.hcl", samples.BuiltKinds(t))
	})
}

// forEachModule runs test for each module, on a host of its own whose scroll uses that module.
func forEachModule(t *testing.T, test func(t *testing.T, m *machine.Machine, name string)) {
	t.Parallel()
	entries, err := os.ReadDir(machine.ModulesDir)
	harness.NoError(t, err)
	for _, entry := range entries {
		name := entry.Name()
		if _, err := os.Stat(machine.ModulesDir + "/" + name + "/main.hcl"); err != nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if moduleSetups[name] == nil {
				t.Fatal("add the module to moduleSetups")
			}
			var m *machine.Machine
			if name == "mariadb" { // the usual host's archive lacks the server
				m = machine.LargeServerHost(t)
			} else {
				m = machine.BootWhole(t)
			}
			m.Declare(hurried + use(m, name, name, moduleSetups[name](m)...))
			test(t, m, name)
		})
	}
}
