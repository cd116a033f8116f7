package fleet

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A bootedFleet is examples/fleet on a laptop, with the web servers and the database booted. Their user deploy has sudo; on db1 with a
// password. It has no order and no balancer: rebootingFleet has those.
type bootedFleet struct {
	harness.Call
	t     *testing.T
	hosts map[string]*machine.Machine
}

func bootFleet(t *testing.T) *bootedFleet {
	t.Helper()
	f := &bootedFleet{t: t, hosts: map[string]*machine.Machine{"web1": machine.Boot(t), "web2": machine.Boot(t), "db1": machine.BootServers(t)}}
	path := reachable(t, f.hosts)
	f.Dir = filepath.Join(t.TempDir(), "fleet")
	f.Env = []string{path, "GOLEM_IDENTITY=example-key.txt", "GOLEM_SUDO_PASSWORD=it's secret"}
	harness.NoError(t, harness.Quiet(exec.Command("cp", "-r", "../../examples/fleet", f.Dir)))
	inventory, _, _ := strings.Cut(harness.ReadPage(t, f.Dir+"/golem.hosts.hcl"), "\nhost \"lb1\"")
	inventory = regexp.MustCompile(`(?m)^  (needs|before|after) .*\n`).ReplaceAllString(inventory, "")
	harness.NoError(t, os.WriteFile(f.Dir+"/golem.hosts.hcl", []byte(inventory), 0o644))
	if machine.IsTesting { // the module postgresql knows only the versions of releases
		const module = "scroll \"postgresql\" {\n"
		db := strings.Replace(harness.ReadPage(t, f.Dir+"/db/main.hcl"), module, module+"  server_version = "+machine.PostgreSQLVersion()+"\n", 1)
		harness.NoError(t, os.WriteFile(f.Dir+"/db/main.hcl", []byte(db), 0o644))
	}
	for name, m := range f.hosts {
		rights := map[bool]string{true: "ALL", false: "NOPASSWD: ALL"}[name == "db1"]
		m.Sh(`rm /usr/local/bin/golem; apt-get install -y sudo; useradd -m -s /bin/bash deploy; echo "deploy:it's secret" | chpasswd
cp -r /root/.ssh /home/deploy; chown -R deploy /home/deploy; echo '127.0.0.1 localhost host1' >/etc/hosts
echo 'deploy ALL=(ALL) ` + rights + `' >/etc/sudoers.d/deploy; sed -i '1i echo Welcome' /home/deploy/.bashrc`)
	}
	return f
}

func (f *bootedFleet) on(code int, hosts string, args ...string) harness.Answer {
	f.t.Helper()
	return f.Must(f.t, code, append([]string{"--on", hosts}, args...)...)
}

// scroll writes a scroll beside those of the example.
func (f *bootedFleet) scroll(name, text string) {
	f.t.Helper()
	harness.NoError(f.t, os.WriteFile(filepath.Join(f.Dir, name+".hcl"), []byte("name = \""+name+"\"\n"+text), 0o644))
}

// atTerminal starts golem --on at a terminal.
func (f *bootedFleet) atTerminal(hosts string, args ...string) (*exec.Cmd, *harness.Terminal) {
	f.t.Helper()
	bin, _ := harness.Binary()
	cmd := exec.Command(bin, append([]string{"--on", hosts}, args...)...)
	cmd.Dir, cmd.Env = f.Dir, append([]string{"TERM=xterm", harness.StateHome(f.t)}, f.Env...)
	return cmd, (&office{Box: &harness.Box{T: f.t}}).atTerminal(cmd)
}

func (f *bootedFleet) ends(cmd *exec.Cmd, code int, term *harness.Terminal) string {
	f.t.Helper()
	(&harness.Box{T: f.t}).Ends(cmd, code, term.Shown)
	return term.Ended()
}

func (f *bootedFleet) eventually(what string, holds func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(harness.Patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatal("never: " + what)
		}
	}
}

// TestAFleetOfRealHosts has three hosts with sshd and sudo for its rules. Each goes on from the one before.
func TestAFleetOfRealHosts(t *testing.T) {
	t.Parallel()
	fleet := bootFleet(t)
	for _, rule := range []struct {
		name string
		test func(*bootedFleet)
	}{
		{"TheExampleIsAppliedByAUserWithSudo", testTheExampleIsAppliedByAUserWithSudo},
		{"ABadReleaseStopsAtTheFirstHost", testABadReleaseStopsAtTheFirstHost},
		{"ThePagesFirstSteps", testThePagesFirstSteps},
		{"ThePagesPipes", testThePagesPipes},
		{"AFailureOnTheThirdUndoesTheFirstTwo", testAFailureOnTheThirdUndoesTheFirstTwo},
		{"ALockOutHeals", testALockOutHeals},
		{"CtrlCBeginsNoFurtherHost", testCtrlCBeginsNoFurtherHost},
		{"AKilledRunIsRecovered", testAKilledRunIsRecovered},
		{"ABundleKeepsItsModes", testABundleKeepsItsModes},
		{"AnArchiveThatIsAwayStopsOnlyItsLeaf", testAnArchiveThatIsAwayStopsOnlyItsLeaf},
		{"EachHostMakesItsOwnSecret", testEachHostMakesItsOwnSecret},
		{"AKeyTravelsToAnotherHost", testAKeyTravelsToAnotherHost},
		{"ARebuildEndsWithItsSecondCommand", testARebuildEndsWithItsSecondCommand},
		{"ALostKeyStopsOnlyAnUnattendedRollout", testALostKeyStopsOnlyAnUnattendedRollout},
		{"QuietPrintsNoWarningOfATrigger", testQuietPrintsNoWarningOfATrigger},
		{"TryHasTheUsersTerminal", testTryHasTheUsersTerminal},
		{"TryReadsAScriptFromAPipe", testTryReadsAScriptFromAPipe},
		{"AWrongPasswordAndAMissingSudoAreTold", testAWrongPasswordAndAMissingSudoAreTold},
	} {
		t.Run(rule.name, func(t *testing.T) {
			own := bootedFleet{Call: fleet.Call, t: t, hosts: map[string]*machine.Machine{}}
			for name, m := range fleet.hosts {
				own.hosts[name] = new(*m)
				own.hosts[name].T = t
			}
			rule.test(&own)
		})
	}
}

const shopPage = "/srv/www/shop/index.html"

func testTheExampleIsAppliedByAUserWithSudo(f *bootedFleet) {
	t, web1, db1 := f.t, f.hosts["web1"], f.hosts["db1"]
	harness.Says(t, harness.Call{Dir: f.Dir}.Must(t, 0, "validate").Stdout, "web is valid for web1, web2")
	f.Must(t, 0, "fmt", "--check", "--recursive")
	web1.Sh("rm -r /var/lib/apt/lists/*") // as on a new server
	unplanned := f.on(1, "web1", "plan")
	harness.Says(t, unplanned.Stderr, "There are no lists on this host yet. An apply fetches them before it shows its plan.")
	saysNot(t, unplanned.Stdout+unplanned.Stderr, "apt-get update")
	web1.Sh("mount -t tmpfs -o noexec tmpfs /tmp")
	db1.Must("ip", "address", "add", "10.0.0.21/32", "dev", "lo")

	a := f.on(0, "@all", "apply", "--auto-approve")
	harness.Says(t, a.Stdout, "All done: 3 hosts.")
	saysNot(t, a.Stdout+a.Stderr, "only-an-example")
	web1.Holds("/etc/shop/database.env", "DATABASE_URL=postgresql://shop:only-an-example@db1.internal/shop\n")
	db1.Must("ip", "address", "add", "10.0.0.12/32", "dev", "lo")
	db1.Sh("ip route replace table local local 10.0.0.21 dev lo src 10.0.0.12") // so that the client is web2
	harness.Says(t, db1.Must("psql", "-Atc", "SELECT current_user", "postgresql://shop:only-an-example@db1.internal/shop"), "shop")
	harness.Says(t, f.on(0, "@all", "apply", "--auto-approve").Stdout, "web2 web@1 unchanged 0 - db1 db@1 unchanged")
	if left := web1.Sh("ls /var/lib/golem/planroom.db.bin; ls -A /tmp; find /home/deploy -name '*golem*'"); len(strings.Fields(left)) != 1 {
		t.Errorf("beside the journal and golem stays more:\n%s", left)
	}
	console := harness.Call{Dir: f.Dir, Env: f.Env, Stdin: "jsonencode(host.addresses)\n"}
	harness.Says(t, console.Must(t, 0, "--on", "db1", "console").Stdout, `[\"10.0.0.21\",\"10.0.0.12\"]`)

	f.on(0, "@web", "apply", "--auto-approve", "--var", "release=1.1", "--batch", "1", "--rollback-all")
	web1.Holds(shopPage, "<h1>Shop 1.1</h1>\n")
	harness.Says(t, f.on(0, "@all", "rollback", "--auto-approve").Stdout, "== db1 No changes.")
	web1.Holds(shopPage, "<h1>Shop 1.0</h1>\n")
}

func testABadReleaseStopsAtTheFirstHost(f *bootedFleet) {
	module := f.Dir + "/modules/site/main.hcl"
	good := harness.ReadPage(f.t, module)
	harness.NoError(f.t, os.WriteFile(module, []byte(strings.Replace(good, "listen 8080", "lisen 8080", 1)), 0o644))
	a := f.on(3, "@web", "apply", "--auto-approve", "--var", "release=2", "--batch", "1")
	harness.NoError(f.t, os.WriteFile(module, []byte(good), 0o644))
	harness.Says(f.t, a.Stdout, "Skipped, because web1 failed: web2.")
	harness.Says(f.t, a.Stdout, "web1 web@4 rolled back 0") // its other leaves had nothing to do
	harness.Says(f.t, a.Stdout, "web2 web@3 skipped")
	for _, name := range []string{"web1", "web2"} {
		f.hosts[name].Holds(shopPage, "<h1>Shop 1.0</h1>\n")
	}
}

func testAFailureOnTheThirdUndoesTheFirstTwo(f *bootedFleet) {
	f.scroll("third", `policy {
  retry { max_attempts = 1 }
}
file "/etc/issue" { content = "new\n" }
check "command" { run = ["test", host.name, "!=", "db1"] }
`)
	found := f.hosts["web1"].Read("/etc/issue")
	f.hosts["web1"].Write("/etc/golem/golem.hcl", `on_failure = ["touch", "/root/heard"]`)
	f.hosts["db1"].Write("/etc/golem/golem.hcl", `on_failure = ["touch", "/root/heard"]`)
	harness.Says(f.t, f.on(3, "@all", "apply", "--auto-approve", "--batch", "1", "--rollback-all", "third.hcl").Stdout, "Rolled back, because db1 failed: web1, web2.")
	for name, m := range f.hosts {
		if m.Holds("/etc/issue", found); m.Exists("/root/heard") != (name == "db1") {
			f.t.Errorf("on_failure must run on db1 alone, and %s differs", name)
		}
	}
}

func testALockOutHeals(f *bootedFleet) {
	const dropIn = "/etc/ssh/sshd_config.d/lock.conf"
	f.scroll("lock", `file "`+dropIn+`" { content = host.name == "web1" ? "DenyUsers deploy\n" : "MaxAuthTries 5\n" }`+"\n")
	harness.Says(f.t, f.on(0, "web2", "apply", "--auto-approve", "--confirm-within", "1h", "lock.hcl").Stdout, "Confirmed by a new login: web2.")
	harness.Says(f.t, f.on(1, "web2", "confirm").Stderr, "no run is waiting")

	a := f.on(3, "web1", "apply", "--auto-approve", "--confirm-within", "5s", "lock.hcl")
	harness.Says(f.t, a.Stdout, "web1 lock@1 unconfirmed")
	harness.Says(f.t, a.Stdout, "golem cannot log in any more")
	f.eventually("the lock-out ends", func() bool { return !f.hosts["web1"].Exists(dropIn) })
	harness.Says(f.t, f.on(3, "web1", "apply", "--auto-approve", "--lock-timeout", "1m", "lock.hcl").Stderr, "this same scroll was rolled back")
}

// waitingScroll waits in a command while the host has /root/wait.
const waitingScroll = `file "/etc/slow" { content = "x" }
command "slow" {
  run  = ["sh", "-c", "echo $PPID >/root/golem.pid; while test -e /root/wait; do sleep 0.05; done"]
  undo = ["true"]
}
`

// slowAt starts an apply of waitingScroll, and waits until a host is in its command.
func (f *bootedFleet) slowAt(m *machine.Machine, hosts string) (*exec.Cmd, *harness.Terminal) {
	f.scroll("slow", waitingScroll)
	m.Sh("touch /root/wait; rm -f /root/golem.pid")
	cmd, term := f.atTerminal(hosts, "--parallel", "1", "apply", "--auto-approve", "slow.hcl")
	f.eventually("the command runs", func() bool { return m.Exists("/root/golem.pid") && m.Read("/root/golem.pid") != "" })
	return cmd, term
}

func testCtrlCBeginsNoFurtherHost(f *bootedFleet) {
	cmd, term := f.slowAt(f.hosts["web1"], "@all")
	harness.NoError(f.t, cmd.Process.Signal(os.Interrupt))
	term.Await("no other host is begun")
	f.hosts["web1"].Must("rm", "/root/wait")
	harness.Says(f.t, f.ends(cmd, 130, term), "web2 slow@0 skipped 0 - db1 slow@0 skipped")
	for _, name := range []string{"web2", "db1"} {
		if f.hosts[name].Exists("/etc/slow") {
			f.t.Errorf("%s was begun", name)
		}
	}
}

func testAKilledRunIsRecovered(f *bootedFleet) {
	web2 := f.hosts["web2"]
	cmd, term := f.slowAt(web2, "web2")
	web2.Sh("kill -KILL $(cat /root/golem.pid); rm /root/wait")
	harness.Says(f.t, f.ends(cmd, 3, term), "web2: golem died there before the run ended")
	harness.Says(f.t, f.on(0, "web2", "plan", "slow.hcl").Stdout, "interrupted")
	harness.Says(f.t, f.on(0, "web2", "apply", "--auto-approve", "slow.hcl").Stdout, "web2 slow@2 done")
	web2.Holds("/etc/slow", "x")
}

func testABundleKeepsItsModes(f *bootedFleet) {
	harness.NoError(f.t, os.Mkdir(f.Dir+"/app", 0o755))
	harness.NoError(f.t, os.WriteFile(f.Dir+"/app/run", []byte("#!/bin/sh\nexec sleep 1000\n"), 0o755))
	harness.NoError(f.t, os.WriteFile(f.Dir+"/app/helper", []byte("\x7fELF"), 0o755))
	f.scroll("bundle", "process \"app\" {\n  command = [\"run\"]\n  bundle = \"app\"\n}\n")
	f.on(0, "web2", "apply", "--auto-approve", "bundle.hcl")
	harness.Says(f.t, f.hosts["web2"].Must("stat", "-c", "%a", "/usr/local/lib/golem/app/helper"), "755")
	f.on(0, "web2", "plan", "--detailed-exitcode", "bundle.hcl")
}

func testAnArchiveThatIsAwayStopsOnlyItsLeaf(f *bootedFleet) {
	f.scroll("away", `scroll "archive" {
  repository "none" {
    url    = "file:/srv/none"
    suites = ["./"]
  }
}
scroll "file" {
  file "/etc/reached" { content = "yes" }
}
`)
	harness.SaysAll(f.t, f.on(3, "web2", "apply", "--auto-approve", "away.hcl").Stdout, "Not planned", "partly done")
	harness.Says(f.t, f.hosts["web2"].Read("/etc/reached"), "yes")
}

func testEachHostMakesItsOwnSecret(f *bootedFleet) {
	f.scroll("token", "data \"secret\" \"token\" {}\nfile \"/etc/token\" {\n  content = \"${data.secret.token.value}\\n\"\n  mode = \"0600\"\n}\n")
	harness.Says(f.t, f.on(0, "@web", "plan", "token.hcl").Stdout, "known during the run")
	a := f.on(0, "@web", "apply", "--auto-approve", "token.hcl")
	token := f.on(0, "web1", "secret", "token").Stdout
	f.hosts["web1"].Holds("/etc/token", token)
	saysNot(f.t, a.Stdout+a.Stderr+f.hosts["web2"].Read("/etc/token"), strings.TrimSpace(token))
	f.on(0, "@web", "plan", "--detailed-exitcode", "token.hcl")
}

func testTryHasTheUsersTerminal(f *bootedFleet) {
	cmd, term := f.atTerminal("web2", "try", "--name", "tried", "--", "sh", "-c", "printf 'N%s? ' ame; read name; echo $name $(stty size) >/etc/tried")
	term.Await("Name? ")
	term.TypeIn("Ada\r")
	term.Await(harness.Prompt)
	term.TypeIn("yes\r")
	f.ends(cmd, 0, term)
	f.hosts["web2"].Holds("/etc/tried", "Ada 24 80\n")

	cmd, term = f.atTerminal("web2", "destroy", "--name", "tried")
	term.Await(harness.Prompt)
	term.TypeIn("yes\n")
	f.ends(cmd, 0, term)
	if f.hosts["web2"].Exists("/etc/tried") {
		f.t.Error("what was tried is still there")
	}
}

func testTryReadsAScriptFromAPipe(f *bootedFleet) {
	piped := f.Call
	piped.Stdin = "echo piped >/etc/piped\n"
	piped.Must(f.t, 0, "--on", "db1", "try", "--auto-approve", "--", "sh") // whose sudo reads a password first
	f.hosts["db1"].Holds("/etc/piped", "piped\n")
}

func testAWrongPasswordAndAMissingSudoAreTold(f *bootedFleet) {
	if machine.HasRustTools {
		f.t.Skip("sudo-rs has other settings and words: the room ubuntu tests its refusals")
	}
	f.Env = append(f.Env[:2:2], "GOLEM_SUDO_PASSWORD=wrong")
	f.hosts["web2"].Write("/etc/sudoers.d/deploy", "deploy ALL=(ALL) NOPASSWD: /usr/bin/true\nDefaults !authenticate\n")
	a := f.on(1, "@all", "history")
	harness.Says(f.t, a.Stdout, "== web1")
	harness.Says(f.t, a.Stderr, "db1: sudo refused the password")
	harness.Says(f.t, a.Stderr, "web2: Sorry, user deploy is not allowed to execute /usr/bin/sh as root")

	f.hosts["web1"].Sh("hostname unresolved; echo 'Defaults requiretty' >/etc/sudoers.d/tty")
	f.hosts["web2"].Sh("rm /usr/bin/sudo")
	a = f.on(1, "@web", "history")
	harness.Says(f.t, a.Stderr, "web1: sudo: sorry, you must have a tty to run sudo hint: golem uses no terminal")
	harness.Says(f.t, a.Stderr, "web2: sudo is not installed hint:")
	harness.Says(f.t, f.on(3, "ssh://deploy@web1:22", "rollback", "--auto-approve").Stderr, "root has one in /var/lib/golem. To work with that, add --sudo")

	f.scroll("needsroot", "apt \"cron\" {}\n")
	harness.Says(f.t, f.on(3, "ssh://deploy@web1:22", "apply", "--auto-approve", "needsroot.hcl").Stdout, "hint: --sudo runs golem as root there")
}

func testQuietPrintsNoWarningOfATrigger(f *bootedFleet) {
	const warning = "never fires"
	f.scroll("typo", `file "/etc/typo" { content = "" }
command "tell" {
  run          = ["true"]
  undo         = ["true"]
  triggered_by = ["/etc/tpyo"]
}`)
	apply := func() string {
		a := f.on(0, "web1,web2", "apply", "--auto-approve", "--quiet", "typo.hcl")
		return a.Stdout + a.Stderr
	}
	harness.Says(f.t, f.on(0, "web1,web2", "plan", "typo.hcl").Stdout, warning)
	said := apply()
	harness.Says(f.t, said, "file:/etc/typo")
	saysNot(f.t, said, warning)
	if said = apply() + apply(); said != "" { // the second one is remembered
		f.t.Errorf("with nothing to do, --quiet prints:\n%s", said)
	}
	f.on(0, "web1,web2", "destroy", "--auto-approve", "--name", "typo")
}
