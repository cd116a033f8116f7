package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// reachable makes an ssh for a test that knows machines by name. It is the real one, and sshd answers it, over a pipe in
// place of a network.
func reachable(t testing.TB, hosts map[string]*machine.Machine) (path string) {
	t.Helper()
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v\n%s", err, out)
	}
	config := fmt.Sprintf("IdentityFile %s\nIdentitiesOnly yes\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\nUser root\n", key)
	for name, m := range hosts {
		if m == nil {
			config += fmt.Sprintf("Host %s\n  ProxyCommand false\n", name)
			continue
		}
		m.Write("/root/.ssh/authorized_keys", harness.ReadPage(t, key+".pub"))
		m.Sh("chmod 700 /root/.ssh; chmod 600 /root/.ssh/authorized_keys; mkdir -p /run/sshd")
		config += fmt.Sprintf("Host %s\n  ProxyCommand nsenter -t %d --all --root --wd -- /usr/sbin/sshd -i\n", name, m.Leader)
	}
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\nexec "+ssh+" -F "+dir+"/config \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return "PATH=" + dir + ":" + os.Getenv("PATH")
}

// TestOnManyHosts plans and applies on hosts that ssh reaches: one settles, one fails, one does not answer. Each applies
// the plan that was shown, and nothing stays there but the journal.
func TestOnManyHosts(t *testing.T) {
	t.Parallel()
	hosts := map[string]*machine.Machine{"web1": machine.Boot(t), "web2": machine.Boot(t), "web3": nil}
	c := harness.Call{Env: []string{reachable(t, hosts)}, Dir: t.TempDir()}
	for name, text := range map[string]string{
		"site/main.hcl": `variable "greeting" {}
policy {
  retry {
    max_attempts = 1
  }
}
file "/etc/greeting" {
  content  = "${var.greeting} from ${file("../name")}, to ${host.hostname}\n"
  validate = ["sh", "-c", "test ! -e /etc/broken || { echo it is broken here >&2; exit 1; }; test -e $0", "%s"]
}
`, "name": "the office",
	} {
		path := filepath.Join(c.Dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	hosts["web2"].Write("/etc/broken", "")
	for _, name := range []string{"web1", "web2"} { // the first login leaves its own traces
		cmd := exec.Command("ssh", name, "true")
		cmd.Path = filepath.Join(strings.TrimPrefix(strings.Split(c.Env[0], ":")[0], "PATH="), "ssh")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("log in to %s: %v\n%s", name, err, out)
		}
	}
	found := map[string][]string{"web1": hosts["web1"].Print(), "web2": hosts["web2"].Print()}
	on := []string{"--on", "ssh://web1", "--on", "ssh://web2", "--on", "ssh://web3", "--var", "greeting=it's me"}

	piped := harness.Call{Env: c.Env, Dir: c.Dir, Stdin: `greeting = "a pipe"`}
	harness.Says(t, piped.Must(t, 0, "--on", "ssh://web1", "--var-file", "-", "plan", "site").Stdout, "+a pipe from the office")

	a := c.Must(t, 1, append(on, "plan", "site")...)
	harness.Says(t, a.Stdout, "== web1, web2")
	harness.Says(t, a.Stdout, "+ file:/etc/greeting  create")
	harness.Says(t, a.Stdout, "+it's me from the office, to host1")
	harness.Says(t, a.Stderr, "web3 is left out: ")
	for name, was := range found {
		hosts[name].Same("after plan, "+name, was)
	}

	a = c.Must(t, 3, append(on, "apply", "--auto-approve", "site")...)
	harness.Says(t, a.Stdout, "web1  site@1  done ")
	harness.Says(t, a.Stdout, "web2  site@1  rolled back ")
	harness.Says(t, a.Stdout, "web2, site, file:/etc/greeting: ")
	harness.Says(t, a.Stdout, "it is broken here")
	harness.Says(t, a.Stdout, "Not done: 2 of 3 hosts.")
	if got := hosts["web1"].Read("/etc/greeting"); got != "it's me from the office, to host1\n" {
		t.Errorf("web1 has the greeting %q", got)
	}
	hosts["web2"].Same("after its apply failed, web2", found["web2"])

	// The page's loop over ssh, on hosts that have golem and the scroll.
	for _, name := range []string{"web1", "web2"} {
		hosts[name].Write("/etc/golem/host/main.hcl", "name = \"loop\"\nfile \"/etc/loop\" {\n  content = \"x\\n\"\n}\n")
	}
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	loop := exec.Command("sh", "-c", harness.Snippet(t, harness.ReadPage(t, "../../docs/reference/inventories.md"), "many hosts"))
	loop.Dir, loop.Env = c.Dir, append(os.Environ(), c.Env[0]+":"+filepath.Dir(bin))
	table, err := loop.CombinedOutput()
	if err == nil {
		t.Error("the loop's report exits 0, and web3 does not answer")
	}
	harness.Says(t, string(table), "host1 loop@1 done 1")
	harness.Says(t, string(table), "web3.json: ")
	harness.Says(t, string(table), "Not done: 1 of 3 hosts.")
	for _, name := range []string{"web1", "web2"} {
		hosts[name].Must("golem", "destroy", "--auto-approve", "/etc/golem/host")
		hosts[name].Must("rm", "-r", "/etc/golem")
	}

	a = c.Must(t, 0, append(on[:2:2], "--var", "greeting=", "destroy", "--auto-approve", "site")...)
	harness.Says(t, a.Stdout, "All done: 1 host.")
	hosts["web1"].Same("after destroy, web1", found["web1"])
	if left := strings.TrimSpace(hosts["web1"].Sh("ls -d /tmp/golem* 2>/dev/null || true")); left != "" {
		t.Errorf("left on web1: %s", left)
	}
}

// TestClustershell runs the page's line with the real clush, where that is installed: one host is done, one fails, one does not
// answer.
func TestClustershell(t *testing.T) {
	steady.Programs.Only(t, "it runs clustershell")
	if _, err := exec.LookPath("clush"); err != nil {
		t.Skip("clush is not installed: apt-get install clustershell")
	}
	t.Parallel()
	hosts := map[string]*machine.Machine{"web1": machine.Boot(t), "web2": machine.Boot(t), "web3": nil}
	path := reachable(t, hosts)
	for _, name := range []string{"web1", "web2"} {
		hosts[name].Write("/etc/golem/host/main.hcl", "name = \"fleet\"\nfile \"/etc/fleet\" {\n  content = \"x\\n\"\n}\n")
	}
	hosts["web2"].Must("mkdir", "/etc/fleet")
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	line := exec.Command("sh", "-c", harness.Snippet(t, harness.ReadPage(t, "../../docs/reference/inventories.md"), "clustershell"))
	line.Dir, line.Env = t.TempDir(), append(os.Environ(), path+":"+filepath.Dir(bin))
	out, err := line.CombinedOutput()
	if line.ProcessState.ExitCode() != 3 {
		t.Errorf("it exits %v, and two hosts are not done", err)
	}
	for _, part := range []string{"host1 fleet@1 done 1", "host1 - failed 0", "/etc/fleet is a directory", "reports/web3: there is no report", "Not done: 2 of 3 hosts."} {
		harness.Says(t, string(out), part)
	}
	if got := hosts["web1"].Read("/etc/fleet"); got != "x\n" {
		t.Errorf("web1 has %q", got)
	}
}

// TestTheAnsibleRole runs the example with the real ansible, where that is installed: one host is done, one fails, one does
// not answer.
func TestTheAnsibleRole(t *testing.T) {
	steady.Programs.Only(t, "it runs Ansible")
	if _, err := exec.LookPath("ansible-playbook"); err != nil {
		t.Skip("ansible is not installed: apt-get install ansible-core")
	}
	t.Parallel()
	hosts := map[string]*machine.Machine{"web1": machine.Boot(t), "web2": machine.Boot(t), "web3": nil}
	path := reachable(t, hosts)
	dir := filepath.Join(t.TempDir(), "ansible")
	if out, err := exec.Command("cp", "-r", "../../examples/ansible", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	deb, err := os.ReadFile(machine.DebianPackage(t, 0))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "golem.deb"), deb, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"web1", "web2"} {
		hosts[name].Must("apt-get", "install", "-y", "python3")
		hosts[name].Must("rm", "/usr/local/bin/golem")
	}
	hosts["web2"].Must("rm", "/etc/motd")
	hosts["web2"].Must("mkdir", "/etc/motd")
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("ansible-playbook", "-i", "web1,web2,web3", "site.yml")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), path+":"+filepath.Dir(bin), "LC_ALL=C.UTF-8", "ANSIBLE_PIPELINING=1",
		"ANSIBLE_SSH_EXECUTABLE="+filepath.Join(strings.TrimPrefix(strings.Split(path, ":")[0], "PATH="), "ssh"), "ANSIBLE_SSH_ARGS=")
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Error("the playbook exits 0, and two hosts are not done")
	}
	harness.Says(t, string(out), "Not done: 2 of 3 hosts.")
	harness.Says(t, string(out), "web3.json: ansible did not get as far as golem")
	if got := hosts["web1"].Read("/etc/motd"); got != "host1 is managed by golem\n" {
		t.Errorf("web1 has the motd %q; ansible says\n%s", got, out)
	}
}

func TestAScanOnAnotherHostIsWrittenOnThisMachine(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("echo hunter2 > /etc/closed; chmod 0600 /etc/closed; seq 100 > /etc/long")
	c := harness.Call{Env: []string{reachable(t, map[string]*machine.Machine{"web1": m})}, Dir: t.TempDir()}
	golem := func(args ...string) string {
		return c.Must(t, 0, append([]string{"--on", "ssh://web1"}, args...)...).Stdout
	}
	harness.Says(t, golem("adopt", "--scan", "--out", "site"), "golem wrote site/main.hcl")
	harness.Says(t, harness.ReadPage(t, filepath.Join(c.Dir, "site/secrets.auto.vars.hcl")), "hunter2")
	harness.SaysAll(t, golem("plan", "site"), "file:/etc/long", "file:/etc/fstab", "nothing changes on the host")
	if m.Exists("/root/site") {
		t.Error("the scan wrote on the host")
	}
}
