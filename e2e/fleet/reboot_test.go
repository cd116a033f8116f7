package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A rebootingFleet is examples/fleet without its database: haproxy on lb1, and web servers on cables to it. ssh reaches each
// host's own ssh.service.
type rebootingFleet struct {
	t     *testing.T
	dir   string // the repository
	keys  string // ssh, its configuration, and each host's process 1
	hosts map[string]*machine.Machine
	// reboots has the names of the hosts that have rebooted, in order. A host in dead does not come back.
	reboots []string
	dead    map[string]bool
}

// toSSHD connects to port 22 of the host that a file names. The process must still be that host's.
const toSSHD = `#!/bin/bash
read -r pid root <"$1" && [ "/proc/$pid/root" -ef "$root" ] || { echo "connect: No route to host" >&2; exit 1; }
exec nsenter -t "$pid" --net -- bash -c 'exec 3<>/dev/tcp/127.0.0.1/22 || exit; cat <&0 >&3 2>/dev/null & exec cat <&3'
`

func blockOfWeb3(t *testing.T) string {
	t.Helper()
	return harness.Snippet(t, harness.ReadPage(t, "../../docs/fleet.md"), "new host")
}

// bootShop boots the balancer and the web servers, and applies their scrolls.
func bootShop(t *testing.T, webs ...string) *rebootingFleet {
	t.Helper()
	f := bootEmptyShop(t, webs...)
	inventory := f.dir + "/golem.hosts.hcl"
	f.write(inventory, harness.ReadPage(t, inventory)+blockOfWeb3(t))
	f.on(0, "lb1,"+strings.Join(webs, ","), "apply", "--auto-approve")
	return f
}

func bootEmptyShop(t *testing.T, webs ...string) *rebootingFleet {
	t.Helper()
	f := &rebootingFleet{t: t, dir: t.TempDir() + "/fleet", keys: t.TempDir(), dead: map[string]bool{}}
	f.hosts = map[string]*machine.Machine{"lb1": machine.BootBalancer(t)}
	harness.NoError(t, harness.Quiet(exec.Command("cp", "-r", "../../examples/fleet", f.dir)))
	harness.NoError(t, harness.Quiet(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f.keys+"/key")))
	ssh, err := exec.LookPath("ssh")
	harness.NoError(t, err)
	f.write(f.keys+"/ssh", "#!/bin/sh\nexec "+ssh+" -F "+f.keys+"/config \"$@\"\n")
	f.write(f.keys+"/proxy", toSSHD)
	f.write(f.keys+"/config", fmt.Sprintf("IdentityFile %[1]s/key\nIdentitiesOnly yes\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n"+
		"LogLevel ERROR\nKexAlgorithms curve25519-sha256\nProxyCommand %[1]s/proxy %[1]s/%%h.pid\n", f.keys))
	for _, name := range webs {
		f.hosts[name] = machine.Boot(t)
	}
	for name, m := range f.hosts {
		m.Write("/home/deploy/.ssh/authorized_keys", harness.ReadPage(t, f.keys+"/key.pub"))
		m.Sh(`apt-get install -y sudo; useradd -p '*' deploy; chown -R deploy /home/deploy; echo '127.0.0.1 localhost host1' >/etc/hosts
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy; systemctl enable --now ssh`)
		f.plugIn(name)
	}
	return f
}

func (f *rebootingFleet) write(path, text string) {
	f.t.Helper()
	harness.NoError(f.t, os.WriteFile(path, []byte(text), 0o755))
}

// plugIn connects a host that has just booted.
func (f *rebootingFleet) plugIn(name string) {
	f.t.Helper()
	m := f.hosts[name]
	if number, isWeb := strings.CutPrefix(name, "web"); isWeb {
		machine.Cable(f.hosts["lb1"], "10.0.0.1", m, "10.0.0.1"+number)
	}
	f.write(filepath.Join(f.keys, name+".pid"), fmt.Sprintln(m.Leader, m.Root))
}

// on runs golem --on, wants an exit code, and meanwhile boots the hosts that reboot.
func (f *rebootingFleet) on(code int, hosts string, args ...string) harness.Answer {
	f.t.Helper()
	bin, err := harness.Binary()
	harness.NoError(f.t, err)
	var stdout, stderr machine.SyncBuffer
	cmd := exec.CommandContext(f.t.Context(), bin, append([]string{"--on", hosts}, args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = f.dir, &stdout, &stderr
	cmd.Env = []string{"PATH=" + f.keys + ":" + os.Getenv("PATH"), "GOLEM_IDENTITY=example-key.txt", harness.StateHome(f.t)}
	harness.NoError(f.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for f.reboots = nil; len(ended) == 0; time.Sleep(20 * time.Millisecond) {
		for name, m := range f.hosts {
			if m.IsDown() && !f.dead[name] {
				m.ComeBack()
				f.plugIn(name)
				f.reboots = append(f.reboots, name)
			}
		}
	}
	a := harness.Answer{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
	if a.Code != code {
		f.t.Fatalf("golem --on %s %s: exit %d, want %d\n%s%s", hosts, strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	return a
}

func (f *rebootingFleet) wantReboot(names ...string) {
	for _, name := range names {
		f.hosts[name].Write("/run/reboot-required", "")
	}
}

func (f *rebootingFleet) rebooted(want string) {
	f.t.Helper()
	if got := strings.Join(f.reboots, " "); got != want {
		f.t.Errorf("the reboots are %q, want %q", got, want)
	}
}

// asks is a client that notes the first line of each answer.
const asks = `until test -e /run/enough; do
	line="no answer"
	exec 3<>/dev/tcp/127.0.0.1/80 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && read -r line <&3
	echo "$line" >>/run/answers; sleep 0.02
done`

// losesNoRequest has a client ask the balancer all the time while do runs.
func (f *rebootingFleet) losesNoRequest(do func()) {
	f.t.Helper()
	lb := f.hosts["lb1"]
	lb.Sh("rm -f /run/enough; : >/run/answers")
	client := lb.Start("bash", "-c", asks)
	lb.Until("the client has its first answer", func() bool { return lb.Read("/run/answers") != "" })
	do()
	lb.Write("/run/enough", "")
	harness.NoError(f.t, client.Wait())
	answers := lb.Read("/run/answers")
	if all, good := strings.Count(answers, "\n"), strings.Count(answers, " 200 OK"); good < all || all < 20 {
		f.t.Errorf("%d of %d requests were answered:\n%s", good, all, lb.Sh("uniq -c /run/answers"))
	}
}

// addToWeb adds a leaf to the web servers' scroll, in place of the one that it added before.
func (f *rebootingFleet) addToWeb(blocks string) {
	f.write(f.dir+"/web/more.hcl", "scroll \"more\" {\n"+blocks+"\n}\n")
}

// This drop-in keeps nginx from starting. Nothing restarts nginx before a reboot, and the test of its configuration still passes.
const (
	breaksAtBoot     = "/etc/systemd/system/nginx.service.d/bad.conf"
	breaksAtBootText = "[Service]\nExecStartPre=/usr/sbin/nginx -t -g 'nonsense;'\n"
)

var rollingReboot = []string{"apply", "--auto-approve", "--batch", "1", "--reboot"}

func TestARolloutRebootsOneHostAtATimeAndLosesNoRequest(t *testing.T) {
	t.Parallel()
	f := bootShop(t, "web1", "web2")
	f.losesNoRequest(func() {
		f.wantReboot("web1", "web2")
		f.addToWeb("file \"/etc/only-web1\" {\n  when = host.name == \"web1\"\n  content = \"\"\n}")
		a := f.on(0, "web1,web2", append(rollingReboot, "--confirm-within", "10m")...)
		harness.Says(t, a.Stdout, "BATCH HOSTS REBOOT PLAN 1 web1 yes 1 to create 2 web2 yes no changes")
		harness.Says(t, a.Stdout, "Confirmed by a new login: web1. Rebooted, and the checks passed: web1, web2.")
		f.rebooted("web1 web2")
	})
	f.hosts["web1"].Holds("/etc/only-web1", "")
	ended(t, f.on(0, "web1,web2", append(rollingReboot, "--json")...), "web1=settled web2=settled")
	f.rebooted("")
}

func TestARolloutWithRebootsStopsAtTheFirstBadHost(t *testing.T) {
	t.Parallel()
	f := bootShop(t, "web1", "web2", "web3")
	f.losesNoRequest(func() {
		t.Log("a version that fails only after a boot")
		f.wantReboot("web1", "web2", "web3")
		f.addToWeb(fmt.Sprintf("file %q { content = %q }", breaksAtBoot, breaksAtBootText))
		a := f.on(3, "@web", append(rollingReboot, "--rollback-all")...)
		harness.SaysAll(t, a.Stdout, "Skipped, because web1 failed: web2, web3.", "web1 web@3 rolled back 0", "unit:nginx.service: it failed", `unknown directive "nonsense"`)
		saysNot(t, a.Stdout, "drained")
		f.rebooted("web1 web1")
		harness.Says(t, f.on(3, "@web", rollingReboot...).Stderr, "this same scroll was rolled back")
		f.rebooted("")

		t.Log("sshd is restarted, and the connection ends")
		f.wantReboot("web1")
		f.addToWeb(`file "/etc/ssh/sshd_config.d/more.conf" { content = "MaxAuthTries 5\n" }
service "ssh.service" {
  state      = "running"
  restart_on = ["file:/etc/ssh/sshd_config.d/*"]
}
command "hang up" {
  run  = ["sh", "-c", "p=$$; until grep -q ^sshd /proc/$p/comm; do p=$(ps -o ppid= -p $p | tr -d ' '); done; kill $p"]
  undo = ["true"]
}`)
		harness.SaysAll(t, f.on(0, "@web", "apply", yes, "--reboot").Stdout, "The hosts of a group change and reboot one by one.",
			"Confirmed by a new login: web1, web2, web3.", "Rebooted, and the checks passed: web1, web2, web3.")
		f.rebooted("web1 web2 web3")

		t.Log("a host that does not come back")
		f.wantReboot("web1", "web2", "web3")
		f.dead["web2"] = true
		a = f.on(3, "web2,web3", append(rollingReboot, "--reboot-timeout", "5s", "--json")...)
		ended(t, a, "web2=not_back web3=skipped")
		harness.SaysAll(t, a.Stdout, `"drained": true`, "not back within 5s after its reboot")
		f.rebooted("")
	})
	f.on(0, "lb1,web1,web3", "destroy", "--auto-approve")
}

func TestRebootIsRefusedBeforeAnyHostIsReached(t *testing.T) {
	t.Parallel()
	o := shop(t)
	harness.Says(t, o.apply(1, "@web", "--reboot").Stderr, "--reboot does not go with --root")
	harness.Says(t, o.apply(1, "@web", "--reboot-timeout", "1m").Stderr, "--reboot-timeout goes with --reboot")
	harness.Says(t, o.apply(1, "@web", "--reboot", "--reboot-timeout", "0s").Stderr, "at least a second")
	o.saw("")
}
