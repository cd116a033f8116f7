package modules

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestWrongInputsOfTheBaseModulesGetOneMessage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(filepath.Join(dir, "modules"), os.DirFS(machine.ModulesDir)))
	for _, c := range []struct{ module, inputs, message string }{
		{"admins", `admins = { "ALL" = [] }`, "A login name has"},
		{"admins", `leavers = ["root"]`, "not root"},
		{"admins", "admins = { ada = [] }\nleavers = [\"ada\"]", "Remove ada from admins or from leavers"},
		{"sshd", "port = 65536", "A port is a whole number"},
		{"sshd", `users = ["ada bob"]`, "each login name on its own"},
		{"firewall", "tcp = [22, 0]", "not 0"},
		{"firewall", "ssh_port = 0", "A port is a whole number"},
		{"firewall", `udp = ["90-80"]`, "not 90-80"},
		{"firewall", `rules = [{ tcp = [65536], from = ["::1"] }]`, "not 65536"},
		{"firewall", `rules = [{ tcp = [80], from = ["office"] }]`, "not office"},
		{"firewall", `rules = [{ tcp = [80], from = [""] }]`, "A source is an address"},
		{"firewall", `rules = [{ tcp = [80], from = [] }]`, "A rule needs a source"},
		{"firewall", `rules = [{ tcp = [80] }]`, "A rule needs a source"},
		{"firewall", `rules = [{ tcp = [80], udpp = [53], from = ["::1"] }]`, "not udpp"},
		{"firewall", `rules = [{ udpp = [53], from = ["::1"] }]`, "not udpp"},
		{"firewall", `trusted_interfaces = ["*"]`, "the name of an interface"},
		{"open-port", "name = \"../a\"\ntcp = [80]", "A name has"},
		{"open-port", `name = "a"`, "Write a port in tcp or udp"},
		{"open-port", "name = \"a\"\ntcp = [0]", "not 0"},
		{"open-port", "name = \"a\"\nudp = [\"90-80\"]", "not 90-80"},
		{"open-port", "name = \"a\"\ntcp = [80]\nfrom = [\"\"]", "A source is an address"},
		{"compose", `project = "../etc"`, "A project's name has"},
		{"compose", "project = \"a\"\ncompose = \"compose.yaml\"", "not its name"},
		{"compose", "project = \"a\"\nenv = { A = \"it's $5\" }", "a $ together with a single quote"},
		{"compose", "project = \"a\"\nlog_size = \"10 MB\"", "a size with k, m or g"},
		{"compose", "project = \"a\"\nlog_size = \"1m\"\ncompose = \"a: [\"", "cannot limit their logs"},
		{"auto-updates", `restart = ["*"]`, "names of services"},
		{"auto-updates", `reboot = "4 am"`, "a time of day"},
		{"auto-updates", `exclude = ["^linux"]`, "names of packages"},
		{"auto-updates", `origins = ["Docker"]`, "a pattern like"},
	} {
		harness.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(useModule(c.module, c.inputs)), 0o644))
		said := harness.Call{}.Must(t, 1, "validate", dir).Stderr
		harness.Says(t, said, c.message)
		if n := strings.Count(said, "Error:"); n != 1 {
			t.Errorf("%s gets %d messages:\n%s", c.inputs, n, said)
		}
	}
}

func TestTwoCertificatesOfOneNameContradictEachOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(filepath.Join(dir, "modules"), os.DirFS(machine.ModulesDir)))
	second := strings.Replace(useModule("certificate", `domains = ["a.test", "b.test"]`), "certificate", "second", 1)
	harness.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(useModule("certificate", `domains = ["a.test"]`)+second), 0o644))
	harness.Says(t, harness.Call{}.Must(t, 1, "validate", dir).Stderr, "file:/etc/certificates/a.test/manage")
}

// A baseHost has docker, a desk, and what it takes to see each of the five modules work.
type baseHost struct {
	desk
	inputs map[string]string
	works  map[string]func() bool
}

var baseModules = []string{"admins", "sshd", "firewall", "compose", "auto-updates"}

func bootBaseHost(t *testing.T) *baseHost {
	m := bootCompose(t)
	m.AddModules(baseModules...)
	listenOn(m, 81)
	h := &baseHost{desk: newDesk(m)}
	h.inputs = map[string]string{"admins": h.admins("ada"), "firewall": "tcp = [22, 80]", "compose": "project = \"site\"\n" + composeFile(8080, `serve, "80", one`)}
	says := func(a harness.Answer, text string) bool { return strings.Contains(a.Stdout+a.Stderr, text) }
	h.works = map[string]func() bool{
		"admins": func() bool { return says(m.Run(h.ssh(login{user: "ada", key: "ada"}, "sudo -n id")...), "uid=0") },
		"sshd": func() bool {
			return says(m.Run(h.ssh(login{user: "nobody", key: "ada"}, "true")...), "denied (publickey)")
		},
		"firewall": func() bool {
			return says(h.Run("bash", "-c", "exec 3<>/dev/tcp/"+machine.HostAddress+"/81"), "refused")
		},
		"compose": func() bool { return says(m.Run("/srv/repo/pod/pod", "ask", "127.0.0.1:8080"), "one") },
		"auto-updates": func() bool {
			return m.Active("apt-daily-upgrade.timer") == "active" && says(m.Run("apt-config", "dump"), `Unattended-Upgrade "1"`)
		},
	}
	return h
}

// has applies these modules, and wants exactly them to work.
func (h *baseHost) has(names ...string) {
	h.m.T.Helper()
	scroll := "policy { max_removes = 100 }\n"
	for _, name := range names {
		scroll += useModule(name, h.inputs[name])
	}
	h.m.Declare(scroll)
	h.m.Apply()
	h.m.Settled()
	h.uses(names...)
}

func (h *baseHost) uses(names ...string) {
	h.m.T.Helper()
	for _, name := range slices.Sorted(maps.Keys(h.works)) {
		if works := h.works[name](); works != slices.Contains(names, name) {
			h.m.T.Errorf("with %v, it is %t that %s works", names, works, name)
		}
	}
}

func TestEachBaseModuleGoesWhileTheOthersWork(t *testing.T) {
	t.Parallel()
	h := bootBaseHost(t)
	h.has(baseModules...)
	h.m.Reboot()
	h.desk = newDesk(h.m)
	h.uses(baseModules...)
	h.m.Settled()
	for i := range baseModules { // which also brings the one before back
		h.has(slices.Delete(slices.Clone(baseModules), i, i+1)...)
	}
}

func TestAHostThatHadTheExamplesKeepsItsDataWithTheModules(t *testing.T) {
	t.Parallel()
	h := bootBaseHost(t)
	m := h.m
	var old []string
	for _, name := range baseModules {
		m.ExampleFrom("../testdata/replaced-examples", name)
		old = append(old, strings.Replace(useModule(name, h.inputs[name]), "./modules/", "../", 1))
	}
	// The example's firewall flushes docker's rules, so docker starts after it.
	m.Declare(strings.Join(old[:3], ""))
	m.Apply()
	m.Sh("systemctl restart docker")
	m.Declare(strings.Join(old, ""))
	m.Apply()
	m.Write("/home/ada/notes", "notes\n")
	id, started := database(m, "site")

	h.has(baseModules...)
	m.Holds("/home/ada/notes", "notes\n")
	if nowID, nowStarted := database(m, "site"); nowID != id || nowStarted != started {
		t.Error("the database's container was replaced or restarted")
	}
	if enabled := m.Enabled("nftables.service"); enabled != "disabled" {
		t.Errorf("nftables.service is %s", enabled)
	}
}
