package kernel

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

var (
	//go:embed vm_selinux_packages.sh
	selinuxPackagesScript string
	//go:embed vm_selinux_disk.sh
	selinuxDiskScript string
)

// selinuxFiles are written over those of vmRecipe.
var selinuxFiles = map[string]string{
	"etc/fstab":           "LABEL=root / ext4 errors=remount-ro 0 0\n",
	"etc/hosts":           "127.0.0.1 localhost box\n",
	"etc/golem/golem.hcl": "policy { timeout = \"1h\" }\n",
}

// selinuxDisk returns the cached directory with a labelled root disk, its kernel and its initrd.
func selinuxDisk() (string, error) {
	packages, err := machine.CachedOver("vm-selinux-tree", func(base, tree string) error {
		return machine.TreeOver(base, tree, func(tree, mirror string) error {
			if err := writeFiles(tree, vmRecipe.files); err != nil {
				return err
			}
			return machine.WithSources(tree, machine.Source(mirror), func() error {
				return machine.InTree(tree)("sh", "-ec", selinuxPackagesScript)
			})
		})
	}, vmRecipe, selinuxPackagesScript)
	if err != nil {
		return "", err
	}
	return machine.CachedOver("vm-selinux", func(_, images string) error {
		return machine.Unsynced(images, func(dir string) error {
			tree := filepath.Join(dir, "tree")
			if err := errors.Join(harness.Quiet(exec.Command("cp", "-a", packages, tree)), writeFiles(tree, selinuxFiles)); err != nil {
				return err
			}
			return shellIn(dir, selinuxDiskScript, machine.LeanParts())
		})
	}, packages, selinuxFiles, selinuxDiskScript)
}

// An selinuxVM is Debian 12 with SELinux enforcing, auditd, sshd and nginx. It boots once, and each test begins with its saved state.
type selinuxVM struct {
	*vm
	monitor net.Conn // qemu's
}

func bootSELinux(t *testing.T) *selinuxVM {
	t.Helper()
	steady.SELinux.Only(t, "an emulated machine takes minutes")
	needEmulator(t)
	if machine.Suite != "bookworm" {
		t.Skipf("the machine with SELinux is a Debian 12, and these hosts run %s", machine.Suite)
	}
	disk, err := selinuxDisk()
	harness.NoError(t, err)
	golem, err := harness.Binary()
	harness.NoError(t, err)
	v := &selinuxVM{vm: &vm{
		t: t, dir: t.TempDir(), kernel: disk,
		bootArgs: "rw security=selinux systemd.service_watchdogs=0", // the clock jumps when a state is restored
		hardware: "-drive file=root.qcow2,if=virtio,cache=unsafe -drive file=golem.tar,format=raw,if=virtio,readonly=on " +
			"-monitor unix:monitor,server=on,wait=off",
	}}
	harness.NoError(t, shellIn(v.dir, `qemu-img create -q -f qcow2 -F raw -b "$1/root.img" root.qcow2; cp "$2" golem; tar -cf golem.tar golem`, disk, golem))
	t.Cleanup(v.cut)
	v.powerOn()
	v.monitor, err = net.Dial("unix", filepath.Join(v.dir, "monitor"))
	harness.NoError(t, err)
	t.Cleanup(func() { v.monitor.Close() })
	v.awaitPrompt()
	v.sh("systemctl start systemd-user-sessions") // the lean tree does not, and only root could log in
	harness.Says(t, v.login("tar -xf /dev/vdb -C /usr/bin; getenforce; id -Z"), "Enforcing unconfined_u:unconfined_r:unconfined_t")
	v.isClean("after the boot")
	v.tell("savevm booted")
	return v
}

// awaitPrompt returns the output of qemu's monitor, up to its next prompt.
func (v *selinuxVM) awaitPrompt() string {
	v.t.Helper()
	var said []byte
	for part := make([]byte, 4096); !bytes.HasSuffix(said, []byte("(qemu) ")); {
		n, err := v.monitor.Read(part)
		harness.NoError(v.t, err)
		said = append(said, part[:n]...)
	}
	return string(said)
}

// tell runs a command of qemu's monitor.
func (v *selinuxVM) tell(command string) {
	v.t.Helper()
	_, err := fmt.Fprintln(v.monitor, command)
	harness.NoError(v.t, err)
	if said := v.awaitPrompt(); strings.Contains(said, "Error") {
		v.t.Fatalf("%s: %s", command, said)
	}
}

// reset restores the state after the boot, for a test.
func (v *selinuxVM) reset(t *testing.T) {
	t.Helper()
	v.t = t
	v.tell("loadvm booted")
}

// loginExits runs a script through sshd, so in the domain of root's login. It wants an exit code, and returns all output.
func (v *selinuxVM) loginExits(want int, script string) string {
	v.t.Helper()
	// ssh is confined, too, and may write to a pipe, but not to the file of the answer.
	return v.exits(want, "cat >/root/asked <<'ASKED'\n"+script+"\nASKED\n"+
		`bash -o pipefail -c 'ssh -n root@127.0.0.1 sh -e /root/asked 2>&1 | cat'`)
}

func (v *selinuxVM) login(script string) string {
	v.t.Helper()
	return strings.TrimSpace(v.loginExits(0, script))
}

// prints wants all output of a script.
func (v *selinuxVM) prints(script, want string) {
	v.t.Helper()
	if got := v.login(script); got != want {
		v.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

// applyExits applies a scroll from a login, and returns golem's output.
func (v *selinuxVM) applyExits(want int, text string, flags ...string) string {
	v.t.Helper()
	v.declare(text)
	return v.loginExits(want, "golem "+strings.Join(slices.Concat(machine.ApplySite, flags), " "))
}

// applyCleanly applies a scroll from a login, and wants neither a wrong label nor a denial.
func (v *selinuxVM) applyCleanly(text string, flags ...string) {
	v.t.Helper()
	v.applyExits(0, text, flags...)
	v.isClean("after the apply")
}

// destroyCleanly is applyCleanly for the undo. It also wants sshd and nginx to work.
func (v *selinuxVM) destroyCleanly() {
	v.t.Helper()
	v.login("golem " + strings.Join(machine.DestroySite, " "))
	harness.Says(v.t, v.login("curl -fsS 127.0.0.1"), "Welcome to nginx")
	v.isClean("after the undo")
}

// serves wants nginx to answer with a text.
func (v *selinuxVM) serves(page, want string) {
	v.t.Helper()
	v.prints("curl -sS 127.0.0.1"+page, want)
}

// findsFaults prints the wrong labels and the denials. It waits for a message of its own, so that auditd has written all earlier ones.
const findsFaults = `labels=$(restorecon -nviR /etc /home /opt /root/.ssh /srv /swapfile /usr/lib/locale /usr/local /var/lib/golem /var/spool /var/www)
echo "$labels" | sed "/not reset as customized/d"
mark=$(cat /proc/sys/kernel/random/uuid); auditctl -m $mark
timeout 120 sh -c "until grep -qa $mark /var/log/audit/audit.log; do sleep 1; done"
sed -nE '/avc: +denied|SELINUX_ERR/p' /var/log/audit/audit.log`

// policyGap matches two denials that Debian's policy also gives without golem: for userdel in `apt-get purge memcached`, and for
// load_policy if the output of setsebool or semanage goes to a pipe.
var policyGap = regexp.MustCompile(`(?m)^.*(\{ sys_ptrace \} .* comm="userdel"|\{ write \} .* comm="load_policy" path="pipe:).*\n?`)

func (v *selinuxVM) isClean(when string) {
	v.t.Helper()
	if faults := policyGap.ReplaceAllString(v.login(findsFaults), ""); faults != "" {
		v.t.Errorf("%s, SELinux finds:\n%s", when, faults)
	}
}
