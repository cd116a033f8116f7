package kernel

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// vmRecipe is all that the root disk of a virtual machine is made from. Whoever changes a step below raises its version.
var vmRecipe = struct {
	version  string
	packages []string
	masked   []string
	files    map[string]string
}{
	version:  "2",
	packages: []string{"linux-image-amd64", "udev", "kmod", "zstd", "dosfstools"},
	masked:   append([]string{"getty.target", "systemd-logind.service", "ssh.service", "ssh.socket"}, machine.TreeRecipe.Disabled...),
	files: map[string]string{
		"etc/hostname":                      "box\n",
		"etc/fstab":                         "LABEL=root / ext4 errors=remount-ro 0 1\nLABEL=golem /usr/local/bin ext4 ro 0 0\nLABEL=EFI /boot/efi vfat umask=0077 0 2\n",
		"etc/initramfs-tools/conf.d/small":  "MODULES=list\nCOMPRESS=zstd\nCOMPRESSLEVEL=1\nRESUME=none\nFSTYPE=ext4\n",
		"etc/initramfs-tools/modules":       "virtio_pci\nvirtio_blk\next4\ncrc32c_generic\n",
		"etc/systemd/system.conf.d/90.conf": "[Manager]\nDefaultDeviceTimeoutSec=600\nDefaultTimeoutStartSec=600\n", // emulation is slow
		"etc/systemd/system/systemd-udev-trigger.service.d/disks.conf": "[Service]\nExecStart=\nExecStart=udevadm trigger --action=add -s block\n",
		// The second serial port takes a script as a line of base64. That also works in emergency mode.
		"usr/local/sbin/answer": `#!/bin/sh
exec <>/dev/ttyS1 >&0
stty raw -echo
echo; echo @@0
while read -r line; do
	echo "$line" | base64 -d >/run/asked
	sh -e /run/asked </dev/null >/run/said 2>&1
	code=$?
	cat /run/said; echo; echo "@@$code"
done
`,
		"etc/systemd/system/answer.service": "[Unit]\nDefaultDependencies=no\nIgnoreOnIsolate=yes\n[Service]\nEnvironment=HOME=/root\n" +
			"ExecStart=/bin/sh /usr/local/sbin/answer\n[Install]\nWantedBy=sysinit.target\n",
	},
}

// vmImages returns the cached directory with a kernel, its initrd and a root disk. The script setUp has run in that disk's tree.
func vmImages(setUp string) (string, error) {
	cache, err := harness.CacheDir()
	if err != nil {
		return "", err
	}
	key := fmt.Sprintf("vm-%.8x", sha256.Sum256(fmt.Append(nil, vmRecipe, setUp, machine.Suite, machine.TreeRecipe.Packages)))
	return machine.CachedTree(cache, key, func(images string) error {
		var errs []error
		for _, mirror := range append(machine.OwnMirrors(), machine.UsualMirror()...) {
			err := machine.Unsynced(images, func(dir string) error { return makeVMImages(dir, mirror, setUp) })
			if err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// fetchesOtherKernel puts the package of a second, small kernel into /srv/kernel.
const fetchesOtherKernel = `mkdir -p /srv/kernel; cd /srv/kernel
apt-get download $(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: //p')`

func makeVMImages(dir, mirror, setUp string) error {
	tree := filepath.Join(dir, "tree")
	if err := machine.Debootstrap(machine.Suite, tree, mirror); err != nil {
		return err
	}
	if err := writeFiles(tree, vmRecipe.files); err != nil {
		return err
	}
	in := machine.InTree(tree)
	err := machine.WithSources(tree, machine.Source(mirror), func() error {
		install := []string{"apt-get", "install", "--yes", "--no-install-recommends", "-o", "Dpkg::Options::=--force-confold"}
		return errors.Join(in(append(install, vmRecipe.packages...)...), in("sh", "-ec", setUp))
	})
	if err != nil {
		return err
	}
	if err := in("sh", "-ec", "mkdir /boot/efi; systemctl enable answer; systemctl mask "+strings.Join(vmRecipe.masked, " ")); err != nil {
		return err
	}
	return shellIn(dir, "cp tree/boot/vmlinuz-* vmlinuz; cp tree/boot/initrd.img-* initrd; mkfs.ext4 -q -L root -d tree root.img 3G; rm -r tree")
}

func writeFiles(tree string, files map[string]string) error {
	for name, text := range files {
		name = filepath.Join(tree, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			return err
		}
	}
	return nil
}

func shellIn(dir, script string, args ...string) error {
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	return harness.Quiet(cmd)
}

// A vm is Debian with a kernel of its own, under qemu without acceleration and without a network device. Beside its root it has
// a vfat disk on /boot/efi, and two spare ones: LABEL=data is ext4, and LABEL=pool is btrfs.
type vm struct {
	t         *testing.T
	dir       string
	kernel    string // the directory with the kernel and the initrd to boot; "": the firmware boots from the disk
	bootArgs  string // for that kernel, beside vmKernelArgs
	hardware  string // qemu's arguments for the disks and the firmware
	megabytes int    // of memory; 0 means 1024
	qemu      *exec.Cmd
	serial    io.Writer
	said      *os.File
	lines     *bufio.Reader
}

const vmDisks = `qemu-img create -q -f qcow2 -F raw -b "$1/root.img" root.qcow2
mkdir bin; cp "$2" bin/golem; mkfs.ext4 -q -L golem -d bin golem.img 200M
mkfs.vfat -n EFI -C efi.img 40000
mkfs.ext4 -q -L data data.img 64M
truncate -s 320M pool.img; mkfs.btrfs -q -L pool pool.img`

func needVM(t *testing.T) {
	t.Helper()
	steady.Qemu.Only(t, "an emulated machine takes minutes")
	needEmulator(t)
}

func needEmulator(t *testing.T) {
	t.Helper()
	if runtime.GOARCH != "amd64" {
		t.Skip("the virtual machine is an amd64")
	}
	machine.Need(t)
}

// bootVM boots a new virtual machine.
func bootVM(t *testing.T) *vm {
	t.Helper()
	return bootVMWith(t, fetchesOtherKernel, 1024)
}

// bootVMWith boots a virtual machine whose disk the script setUp has prepared, with a mirror at hand. megabytes is its memory.
func bootVMWith(t *testing.T, setUp string, megabytes int) *vm {
	t.Helper()
	needVM(t)
	images, err := vmImages(setUp)
	harness.NoError(t, err)
	golem, err := harness.Binary()
	harness.NoError(t, err)
	v := &vm{t: t, megabytes: megabytes, kernel: images, dir: t.TempDir(), hardware: "-drive file=root.qcow2,if=virtio"}
	for _, disk := range []string{"golem", "efi", "data", "pool"} {
		v.hardware += " -drive file=" + disk + ".img,format=raw,if=virtio"
	}
	harness.NoError(t, shellIn(v.dir, vmDisks, images, golem))
	t.Cleanup(v.cut)
	v.powerOn()
	return v
}

// vmKernelArgs spare the emulator work.
const vmKernelArgs = "console=ttyS0 loglevel=3 mitigations=off cryptomgr.notests no_timer_check init_on_alloc=0 norandmaps"

// start starts qemu, which ends when the machine reboots.
func (v *vm) start() {
	v.t.Helper()
	args := strings.Fields("-accel tcg -nodefaults -nic none -display none -no-reboot -device virtio-rng-pci -serial file:console -serial stdio " +
		v.hardware)
	args = append(args, "-m", strconv.Itoa(cmp.Or(v.megabytes, 1024)))
	if v.kernel != "" {
		args = append(args, "-kernel", v.kernel+"/vmlinuz", "-initrd", v.kernel+"/initrd", "-append", "root=LABEL=root ro "+vmKernelArgs+" "+v.bootArgs)
	}
	v.qemu = exec.Command("qemu-system-x86_64", args...)
	said, says, err := os.Pipe()
	harness.NoError(v.t, err)
	defer says.Close()
	v.qemu.Dir, v.qemu.Stdout, v.qemu.Stderr = v.dir, says, os.Stderr
	v.qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	v.serial, err = v.qemu.StdinPipe()
	harness.NoError(v.t, err)
	harness.NoError(v.t, v.qemu.Start())
	v.said, v.lines = said, bufio.NewReader(said)
}

func (v *vm) powerOn() {
	v.t.Helper()
	v.start()
	v.answer()
	state := v.sh(`while state=$(systemctl is-system-running); case $state in running|degraded|maintenance) false;; esac; do sleep 2; done; echo $state`)
	if strings.TrimSpace(state) != "running" {
		v.t.Fatalf("the boot ends in the state %s%s", state, v.sh("systemctl --failed"))
	}
}

// takesNewestKernel copies the newest kernel out of the root disk, as a boot loader would choose it.
const takesNewestKernel = `qemu-img convert -O raw root.qcow2 now.img
release=$(debugfs -R 'ls -p /boot' now.img | sed -n 's,.*/vmlinuz-\([^/]*\)/.*,\1,p' | sort -V | tail -1)
debugfs -R "dump /boot/vmlinuz-$release vmlinuz" now.img; debugfs -R "dump /boot/initrd.img-$release initrd" now.img
rm now.img`

// awaitReboot waits until the machine reboots by itself, and leaves it off.
func (v *vm) awaitReboot() {
	v.t.Helper()
	harness.NoError(v.t, v.said.SetReadDeadline(time.Now().Add(30*time.Minute)))
	_, err := io.Copy(io.Discard, v.lines)
	if err != nil {
		v.t.Fatalf("the machine does not reboot: %v\n%s", err, v.console())
	}
	v.cut()
}

// console returns the output of the last boot.
func (v *vm) console() string {
	v.t.Helper()
	text, err := os.ReadFile(filepath.Join(v.dir, "console"))
	harness.NoError(v.t, err)
	return string(text)
}

// comeBack waits for the machine's own reboot, and boots the newest kernel in its /boot.
func (v *vm) comeBack() {
	v.t.Helper()
	v.awaitReboot()
	harness.NoError(v.t, shellIn(v.dir, takesNewestKernel))
	v.kernel = v.dir
	v.powerOn()
}

// cut ends the machine as a power cut does: what it has not sent to its disks is gone.
func (v *vm) cut() {
	if v.qemu != nil && v.qemu.Process != nil {
		_ = v.qemu.Process.Kill() // it may have ended by itself
		_ = v.qemu.Wait()
		v.said.Close()
	}
	v.qemu = nil
}

// answer reads what a script printed, and its exit code.
func (v *vm) answer() (string, int) {
	v.t.Helper()
	harness.NoError(v.t, v.said.SetReadDeadline(time.Now().Add(30*time.Minute)))
	var text strings.Builder
	for {
		line, err := v.lines.ReadString('\n')
		if err != nil {
			v.t.Fatalf("the machine does not answer: %v\n%s%s", err, text.String(), v.console())
		}
		if rest, ends := strings.CutPrefix(line, "@@"); ends {
			code, err := strconv.Atoi(strings.TrimSpace(rest))
			harness.NoError(v.t, err)
			return text.String(), code
		}
		text.WriteString(line)
	}
}

// send starts a shell script.
func (v *vm) send(script string) {
	v.t.Helper()
	_, err := fmt.Fprintln(v.serial, base64.StdEncoding.EncodeToString([]byte(script)))
	harness.NoError(v.t, err)
}

// exits runs a shell script, wants an exit code, and returns all output.
func (v *vm) exits(want int, script string) string {
	v.t.Helper()
	v.send(script)
	text, code := v.answer()
	if code != want {
		v.t.Fatalf("%s: exit %d, want %d\n%s", script, code, want, text)
	}
	return text
}

func (v *vm) sh(script string) string {
	v.t.Helper()
	return v.exits(0, script)
}

func (v *vm) declare(text string) {
	v.t.Helper()
	v.sh("mkdir -p " + machine.Site + "; cat >" + machine.Site + "/main.hcl <<'END'\nname = \"web\"\n" + text + "\nEND")
}

// apply applies a scroll, and wants the next plan to be empty.
func (v *vm) apply(text string) string {
	v.t.Helper()
	v.declare(text)
	return v.sh("golem " + strings.Join(machine.ApplySite, " ") + "; golem plan --detailed-exitcode " + machine.Site)
}

func (v *vm) destroy() string {
	v.t.Helper()
	return v.sh("golem " + strings.Join(machine.DestroySite, " "))
}

// print is the fingerprint of the kernel and of the files that the boot reads.
func (v *vm) print() []string {
	v.t.Helper()
	return append(machine.MountLines(v.sh("cat /proc/1/mountinfo")), strings.Split(v.sh(`hostname; cut -d' ' -f1 /proc/modules | sort; cat /proc/swaps
sysctl -a -r '^(vm\.(dirty|overcommit|swappiness)|kernel\.(kexec|unprivileged)|net\.(ipv4\.(conf|ip_|tcp_[ac])|core\.(somax|default)))'
find /etc/fstab /etc/hostname /etc/sysctl.d /etc/modules-load.d /boot/efi /srv -type f -exec sha256sum {} + -o -print | sort`), "\n")...)
}
