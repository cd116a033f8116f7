package fleet

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestExecOnARealSSHServer has one booted host. As web1, it is reached through itself as a jump host.
func TestExecOnARealSSHServer(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	f := &bootedFleet{t: t, hosts: map[string]*machine.Machine{"bastion.example": m, "dead": nil}}
	path, page := reachable(t, f.hosts), harness.ReadPage(t, "../../docs/fleet.md")
	f.Dir, f.Env = t.TempDir(), []string{path, "GOLEM_SUDO_PASSWORD=it's secret"}
	config := filepath.Join(strings.TrimPrefix(strings.Split(path, ":")[0], "PATH="), "config")
	m.Check(os.WriteFile(config, []byte(harness.ReadPage(t, config)+harness.Snippet(t, page, "jump host")+"Host web1\n  HostName 127.0.0.1\n"), 0o600))
	m.Check(os.WriteFile(f.Dir+"/golem.hosts.hcl", []byte("host \"web1\" {\n  address = \"deploy@web1\"\n  groups = [\"web\"]\n}\n"), 0o644))
	m.Sh(`apt-get install -y sudo; useradd -m -s /bin/bash deploy; echo "deploy:it's secret" | chpasswd; systemctl start ssh
cp -r /root/.ssh /home/deploy; chown -R deploy /home/deploy; echo 'deploy ALL=(ALL) ALL' >/etc/sudoers.d/deploy; sed -i '1i echo Welcome' /home/deploy/.bashrc`)
	isSleeping := func() bool { return m.Run("sh", "-c", "grep -aqs '^sleep.7654' /proc/[0-9]*/cmdline").Code == 0 }
	const sleeper = "trap '' TERM; echo begun; sleep 7654 | cat"

	t.Log("a jump host, sudo with a password, and a dead host")
	got := execHosts(t, f.on(3, "web1,dead", "--sudo", "exec", "--json", "--", "id -un; cat"))
	if got[0] != (execHost{Host: "web1", Outcome: "settled", Stdout: "root\n"}) || got[1].Outcome != "not_reached" {
		t.Errorf("%+v", got)
	}
	wrong := harness.Call{Dir: f.Dir, Env: []string{path, "GOLEM_SUDO_PASSWORD=wrong"}}
	harness.Says(t, wrong.Must(t, 3, "--on", "web1", "--sudo", "exec", "--", "true").Stderr, "sudo refused the password")

	t.Log("--raw passes words, bytes and the exit code")
	a := f.on(0, "web1", append([]string{"--sudo", "exec", "--raw", "--", "printf", "<%s>"}, oddWords...)...)
	if a.Stdout != "<"+strings.Join(oddWords, "><")+">" || a.Stderr != "" {
		t.Errorf("%+v", a)
	}
	data := make([]byte, 3<<20)
	rand.Read(data)
	piped := harness.Call{Dir: f.Dir, Env: f.Env, Stdin: string(data)}
	if a := piped.Must(t, 42, "--on", "web1", "--sudo", "exec", "--raw", "--", "tee /root/data >&2; exit 42"); a.Stderr != string(data) || a.Stdout != "" {
		t.Errorf("%d bytes of standard error differ from the input, and the output is %q", len(a.Stderr), a.Stdout)
	}
	if f.on(0, "web1", "--sudo", "exec", "--raw", "--", "cat", "/root/data").Stdout != string(data) {
		t.Error("cat gives other bytes")
	}

	t.Log("each host gets the input, also after sudo's password")
	a = piped.Must(t, 0, "--on", "web1,bastion.example", "--sudo", "exec", "--", `cmp - /root/data && echo "$GOLEM_HOST"`)
	harness.Says(t, a.Stdout, "== web1 web1 == bastion.example bastion.example")

	t.Log("a time-out stops the programs that leave the process group")
	for _, line := range []string{"timeout 7654 sleep 7654", `su - deploy -c "(sleep 7654 &); trap '' TERM; sleep 7654; true"`, "setsid --wait sleep 7654; true"} {
		a = f.on(3, "web1", "--sudo", "exec", "--timeout", "1s", "--", line+" >/dev/null 2>&1")
		harness.Says(t, a.Stderr, "golem stopped the command")
		if isSleeping() {
			t.Fatalf("%s runs after its time-out", line)
		}
	}

	t.Log("a daemon, and a process of another user, may still run")
	m.Write("/etc/sudoers.d/more", "deploy ALL=(ALL) NOPASSWD: /usr/bin/setsid\n")
	const writesPid = `sh -c 'echo $$ >/tmp/pid; exec sleep 7654' >/dev/null 2>&1`
	for _, line := range []string{"env -i setsid --fork " + writesPid + "; sleep 60", "sudo setsid --fork --wait " + writesPid} {
		a = f.on(3, "web1", "exec", "--timeout", "1s", "--", line)
		harness.SaysAll(t, a.Stderr, "a part of the command may still run, with pid", strings.TrimSpace(m.Read("/tmp/pid")))
		m.Sh("kill $(cat /tmp/pid); rm /tmp/pid")
	}

	t.Log("a time-out stops a command that ignores SIGTERM")
	a = f.on(3, "web1", "--sudo", "exec", "--timeout", "2s", "--", sleeper)
	harness.SaysAll(t, a.Stdout+a.Stderr, "== web1 · timed out begun", "web1: timed out after 2s; golem stopped the command")
	if isSleeping() {
		t.Error("the command runs after its time-out")
	}

	t.Log("Ctrl-C stops the command, and begins no further host")
	cmd, term := f.atTerminal("web1,bastion.example", "--parallel", "1", "exec", "--", "sleep", "7654")
	f.eventually("the command runs", isSleeping)
	m.Check(cmd.Process.Signal(syscall.SIGINT))
	harness.SaysAll(t, f.ends(cmd, 130, term), "web1 · cut short", "bastion.example · skipped", "web1: interrupted; golem stopped the command")
	if isSleeping() {
		t.Error("the command runs after Ctrl-C")
	}

	t.Log("the page's commands")
	m.Write("/etc/hosts", "127.0.0.1 localhost\n")
	harness.Says(t, f.paste("exec", 0), "Filesystem")
	if copied := harness.ReadPage(t, f.Dir+"/web1.hosts"); copied != m.Read("/etc/hosts") {
		t.Errorf("the copy has %q", copied)
	}
	if left := m.Sh("find /var/lib /root /home -name '*golem*' -o -name 'planroom*'"); strings.TrimSpace(left) != "" {
		t.Errorf("exec left %s", left)
	}
}

// BenchmarkExec compares exec -- true with ssh, for one host and for 200 at once, and lets a host print without end.
func BenchmarkExec(b *testing.B) {
	m := machine.Boot(b)
	m.Sh("echo 'MaxStartups 300' >/etc/ssh/sshd_config.d/many.conf\n" + manyTrees + "\nssh t1 true\n" +
		`for i in $(seq 200); do echo "host \"t$i\" {}"; done >/root/hosts.hcl`)
	const golem = "golem --inventory /root/hosts.hcl --parallel 200 --on "
	figures := machine.Timings{}
	for b.Loop() {
		for range 7 {
			figures.Add("one/ssh", m.Milliseconds(golem+"t1 exec -- true >/dev/null")/m.Milliseconds("ssh t1 true </dev/null"))
		}
		bare := m.Milliseconds("for i in $(seq 200); do ssh t$i true </dev/null & done; wait")
		many := m.Command(strings.Fields(golem + "@all exec -- true")...)
		figures.Add("200/ssh", timeOf(b, many)*1000/bare)
		figures.Add("200-MiB", float64(harness.MaxRSS(many))/(1<<20))
		endless := m.Command("sh", "-c", fmt.Sprintf("%s t1 exec --timeout 5s -- yes >/dev/null; test $? = 3", golem))
		timeOf(b, endless)
		figures.Add("endless-MiB", float64(harness.MaxRSS(endless))/(1<<20))
	}
	figures.Report(b)
}
