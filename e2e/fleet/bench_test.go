package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// tenFiles is a scroll, and a playbook that says the same.
func tenFiles() (scroll, playbook string) {
	scroll, playbook = "name = \"ten\"\n", "- hosts: all\n  gather_facts: false\n  tasks:\n"
	for i := range 10 {
		scroll += fmt.Sprintf("file \"/etc/f%d\" { content = \"x\" }\n", i)
		playbook += fmt.Sprintf("    - copy: { dest: /etc/f%d, content: x }\n", i)
	}
	return scroll, playbook
}

// timeOf returns how long a command took by the clock.
func timeOf(b *testing.B, cmd *exec.Cmd) float64 {
	b.Helper()
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return time.Since(began).Seconds()
}

// BenchmarkOnAHost compares an apply that has nothing to do with a bare login, and with Ansible if that is installed.
func BenchmarkOnAHost(b *testing.B) {
	m, dir := machine.Boot(b), b.TempDir()
	path := reachable(b, map[string]*machine.Machine{"web1": m})
	ssh := filepath.Join(strings.TrimPrefix(strings.Split(path, ":")[0], "PATH="), "ssh")
	bin, _ := harness.Binary()
	scroll, playbook := tenFiles()
	m.Check(os.WriteFile(dir+"/main.hcl", []byte(scroll), 0o644))
	m.Check(os.WriteFile(dir+"/ten.yml", []byte(playbook), 0o644))
	run := func(argv ...string) float64 {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), path, "LC_ALL=C.UTF-8", "ANSIBLE_PIPELINING=1", "ANSIBLE_SSH_EXECUTABLE="+ssh,
			"ANSIBLE_SSH_ARGS=-o ControlMaster=auto -o ControlPersist=3s", "ANSIBLE_SSH_CONTROL_PATH_DIR="+dir)
		return timeOf(b, cmd)
	}
	apply := []string{bin, "--on", "web1", "apply", "--auto-approve"}
	run(apply...)
	var golem, login float64
	for b.Loop() {
		login += run(ssh, "web1", "true")
		golem += run(apply...)
	}
	b.ReportMetric(golem/login, "on/ssh-true")
	if _, err := exec.LookPath("ansible-playbook"); err == nil {
		m.Must("apt-get", "install", "-y", "python3")
		b.ReportMetric(run("ansible-playbook", "-i", "web1,", "ten.yml")/(golem/float64(b.N)), "ansible/on")
	}
}

// manyTrees has a host's own sshd serve 200 trees on its loopback, and notes each session's beginning and end.
const manyTrees = `mkdir -p /run/sshd /root/.ssh /srv/trees; cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
cat >/etc/ssh/sshd_config.d/trees.conf <<'END'
AcceptEnv TREE
ForceCommand cd /srv/trees/$TREE; echo + >>../open; sh -c "$SSH_ORIGINAL_COMMAND"; echo - >>../open
END
systemctl restart ssh
for i in $(seq 200); do mkdir -p /srv/trees/t$i/tree/etc; printf 'Host t%d\n  SetEnv TREE=t%d\n' $i $i; done >config
printf 'Host *\n  HostName 127.0.0.1\n  StrictHostKeyChecking accept-new\n  KexAlgorithms curve25519-sha256\n' >>config`

// BenchmarkOnManyTrees applies a scroll to 20 trees behind one sshd, and another one to 200, whose status it then asks for.
func BenchmarkOnManyTrees(b *testing.B) {
	m := machine.Boot(b)
	m.Sh(manyTrees)
	scroll, _ := tenFiles()
	apply := func(hosts, round int) (perHost float64, memory int64) {
		m.Write("/root/site/main.hcl", strings.ReplaceAll(scroll, `"x"`, strconv.Quote(fmt.Sprint(hosts, round))))
		argv := []string{"golem", "--root", "tree", "apply", "--auto-approve", "--quiet", machine.Site}
		for i := range hosts {
			argv = append(argv, "--on", fmt.Sprint("t", i+1))
		}
		cmd := m.Command(argv...)
		return timeOf(b, cmd) / float64(hosts), harness.MaxRSS(cmd)
	}
	apply(1, 0) // which sends golem
	var few, many float64
	var memory int64
	for round := 1; b.Loop(); round++ {
		small, _ := apply(20, round)
		large, held := apply(200, round)
		few, many, memory = few+small, many+large, max(memory, held)
	}
	b.ReportMetric(many/few, "200/20-a-host")
	b.ReportMetric(float64(memory)/(1<<20), "MiB-here")
	b.ReportMetric(float64(mostAtOnce(m.Read("/srv/trees/open"))), "connections")

	m.Sh(`for i in $(seq 200); do echo "host \"t$i\" {}"; done >/root/hosts.hcl`)
	cmd := m.Command("golem", "--root", "tree", "--inventory", "/root/hosts.hcl", "--on", "@all", "status")
	table, err := cmd.Output()
	m.Check(err)
	b.ReportMetric(float64(harness.MaxRSS(cmd))/(1<<20), "status-MiB")
	b.ReportMetric(float64(widest(string(table))), "status-columns")
}
