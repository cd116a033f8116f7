package manual

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A module is an example as a part of a larger scroll.
type module struct {
	example string
	// first and changed are its inputs, before a change and after it.
	first, changed string
	// steady is a unit that the change does not stop, and anew one that it starts anew.
	steady, anew string
	// ask is a command that shows that the example does its work. answers are what it says, before and after the change.
	ask     []string
	answers [2]string
	// named are things that the plan of a destroy says will stay, and stays is a script that removes them.
	named []string
	stays string
}

// serverModules are what most servers need.
var serverModules = []module{{
	example: "hardening",
	first:   `parameters = { "net.ipv4.conf.all.accept_redirects" = "0", "net.ipv4.tcp_max_syn_backlog" = "4096" }`,
	changed: `parameters = { "net.ipv4.conf.all.accept_redirects" = "0" }` + "\nssh_users = [\"ada\"]",
	steady:  "ssh.service", ask: []string{"sshd", "-T"}, answers: [2]string{"passwordauthentication no", "allowusers ada"},
}, {
	example: "binary-service", first: `arguments = ["--one"]`, changed: `arguments = ["--two"]`, anew: "hello.service",
	ask: []string{"systemctl", "show", "--property=User,ExecStart", "hello.service"}, answers: [2]string{"hello --one", "hello --two"},
}, {
	example: "web-sites",
	first:   `sites = { a = { port = 8080, page = "one" } }`,
	changed: `sites = { a = { port = 8080, page = "two" }, b = { port = 8081, page = "more" } }`,
	steady:  "nginx.service", ask: []string{"bash", "-c", "(" + machine.PageOf(8080) + "); (" + machine.PageOf(8081) + ")"}, answers: [2]string{"one", "more"},
}}

// dearModules take long to install.
var dearModules = []module{{
	example: "postgresql", first: `database = "shop"`, changed: `database = "shop"` + "\nsettings = { work_mem = \"9MB\" }",
	steady: "postgresql@*-main.service",
	ask:    []string{"runuser", "-u", "postgres", "--", "psql", "--no-align", "--command", "SHOW work_mem", "shop"}, answers: [2]string{"8MB", "9MB"},
	named: []string{"Data that stays /var/lib/postgresql", "postgresql-" + machine.PostgreSQLVersion(), "the configuration stays: it belongs to the data"},
	stays: `dpkg-query --show --showformat '${db:Status-Abbrev} ${Package}\n' | sed -n 's/^rc *//p' | DEBIAN_FRONTEND=noninteractive xargs dpkg --purge >/dev/null 2>&1
userdel postgres; groupdel ssl-cert; rm -f /run/adduser`, // the lock of adduser stays with the accounts
}}

// TestExamplesOfAServerComeChangeAndGo applies examples as modules of one scroll, in one run. It plans nothing more, changes
// each without stopping what need not stop, and undoes all.
func TestExamplesOfAServerComeChangeAndGo(t *testing.T) {
	t.Parallel()
	t.Run("server", func(t *testing.T) {
		t.Parallel()
		m := machine.Boot(t)
		m.MountTmp()
		network := m.Network()
		tryModules(m, serverModules)
		if now := m.Network(); now != network {
			t.Errorf("the parameters are not as they were:\n%s", harness.Difference(strings.Split(network, "\n"), strings.Split(now, "\n")))
		}
	})
	t.Run("database", func(t *testing.T) {
		t.Parallel()
		tryModules(machine.Boot(t), dearModules)
	})
	t.Run("the rows of a host that had the example with dropdb stay", func(t *testing.T) {
		t.Parallel()
		m := machine.Boot(t)
		old, err := os.ReadFile("../testdata/postgresql-that-drops/scroll.hcl")
		m.Check(err)
		m.Write("/root/postgresql/scroll.hcl", string(old))
		sql := func(text string) string {
			return m.Must("runuser", "-u", "postgres", "--", "psql", "--no-align", "--command", text, "shop")
		}
		run := func(verb string, args ...string) {
			m.Golem(0, append([]string{verb, "--auto-approve", "/root/postgresql"}, args...)...)
		}
		run("apply", "--var", "database=shop")
		sql("CREATE TABLE orders AS SELECT 'a row' AS text")
		m.Example("postgresql")
		for _, step := range [][]string{{"apply"}, {"apply", "--var", "database=shop"}, {"rollback"}, {"destroy"}, {"apply", "--var", "database=shop"}} {
			run(step[0], step[1:]...)
		}
		harness.Says(t, sql("TABLE orders"), "a row")
	})
}

// tryModules applies examples, changes them, and takes them back.
func tryModules(m *machine.Machine, all []module) {
	m.T.Helper()
	for _, mod := range all {
		m.Example(mod.example)
	}
	found := m.Print()
	running := func() map[string]string {
		units := map[string]string{}
		for _, mod := range all {
			for _, unit := range []string{mod.steady, mod.anew} {
				if unit != "" {
					units[unit] = m.PID(unit)
				}
			}
		}
		return units
	}
	scroll := func(inputs func(module) string) {
		var text strings.Builder
		for _, mod := range all {
			fmt.Fprintf(&text, "scroll %q {\nsource = \"../%[1]s\"\n%s\n}\n", mod.example, inputs(mod))
		}
		m.Declare(text.String())
		m.Apply()
		m.Settled()
	}
	answer := func(at int) {
		for _, mod := range all {
			m.Until(mod.example+" says "+mod.answers[at], func() bool { // what is reloaded may take a moment
				said := m.Run(mod.ask...)
				return strings.Contains(said.Stdout, mod.answers[at])
			})
		}
	}
	scroll(func(mod module) string { return mod.first })
	answer(0)
	before := running()
	scroll(func(mod module) string { return mod.changed })
	answer(1)
	now := running()
	for _, mod := range all {
		if before[mod.steady] != now[mod.steady] || mod.anew != "" && before[mod.anew] == now[mod.anew] {
			m.T.Errorf("%s: the change stopped %q, or did not start %q anew", mod.example, mod.steady, mod.anew)
		}
	}
	goes := m.Golem(0, "plan", "--destroy", machine.Site).Stdout
	m.Destroy()
	for _, mod := range all {
		harness.SaysAll(m.T, goes, mod.named...)
		m.Sh(mod.stays)
	}
	m.SameButTimes("after destroy", found)
}

func TestExamplesPutANewProgramAndNewSettingsIntoEffect(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/golem/golem.hcl", "policy {\n  stays_up = \"0s\"\n}\n")
	m.Must("systemctl", "start", "ssh")
	harness.Says(t, m.Golem(0, "apply", "--auto-approve", m.Example("hardened-server")).Stdout, "reloaded service:ssh.service")

	dir := m.Example("binary-service")
	for _, version := range []string{"first", "second"} {
		m.Write(dir+"/program", "#!/bin/sh\necho "+version+"\nexec sleep infinity\n")
		m.Golem(0, "apply", "--auto-approve", dir, "--var", "program=program")
		m.AwaitLog("hello", version, 1)
	}
}
