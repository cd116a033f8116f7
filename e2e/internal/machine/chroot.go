package machine

import (
	"fmt"
	"strings"
	"testing"
)

// ChrootDir is where a builder has its image.
const ChrootDir = "/mnt/image"

// Chroot returns a machine that is not booted, and a booted builder that has it at ChrootDir. Both are layers over the same
// tree; "" is the tree of all. The image has the builder's /proc, /sys and /dev, and any further directories like /run.
//
// The image's commands run in a chroot of the builder, until LeaveChroot boots it. Its files can be read and written, and Paths
// and Packages work. The methods that ask systemd do not.
func Chroot(t testing.TB, tree string, shared ...string) (image, builder *Machine) {
	t.Helper()
	image = New(t, tree)
	image.mount()
	builder = BootOver(t, tree, "--bind="+image.Root+":"+ChrootDir)
	builder.Must("hostname", "builder")
	image.builder = builder
	image.Share(append([]string{"/proc", "/sys", "/dev"}, shared...)...)
	return image, builder
}

// Share mounts directories of the builder in the chroot. A new mount of proc would let it write the real kernel's parameters.
func (m *Machine) Share(dirs ...string) {
	m.T.Helper()
	m.builder.Sh(fmt.Sprintf(`for d in %s; do mount --rbind $d %s$d; mount --make-rslave %[2]s$d; done`, strings.Join(dirs, " "), ChrootDir))
}

// Unshare unmounts a directory of the builder in the chroot.
func (m *Machine) Unshare(dir string) {
	m.T.Helper()
	m.builder.Must("umount", "--lazy", ChrootDir+dir)
}

// LeaveChroot boots an image as a machine of its own.
func (m *Machine) LeaveChroot() {
	m.T.Helper()
	m.builder = nil
	m.PowerOn()
}

// LeaveChrootDegraded is like LeaveChroot, but allows units that fail.
func (m *Machine) LeaveChrootDegraded() {
	m.T.Helper()
	m.builder = nil
	m.start()
	m.awaitBoot("running", "degraded")
}

// runningState prints a builder's name, network parameters, modules, swap space and processes. It omits the parameters that
// count or follow the machine's traffic, its own processes, and Debian 13's DHCP proxy of netavark, which ends 30 s after the boot.
const runningState = `hostname
sysctl -a --pattern '^net\.(ipv[46]|core)\.' 2>/dev/null
cut -d' ' -f1 /proc/modules /proc/swaps 2>/dev/null || true
ps -e -o pid=,sid=,stat=,comm= | awk '$2 != 0 && $3 !~ /Z/ && $4 != "netavark" { print "process", $1, $4 }'`

// PrintBuilder is Print for the builder of a Chroot, without the image and with the state of the kernel and the processes.
func (m *Machine) PrintBuilder() []string {
	m.T.Helper()
	var lines []string
	for _, line := range append(m.Print(), strings.Split(m.Sh(runningState), "\n")...) {
		if !strings.Contains(line, ChrootDir) {
			lines = append(lines, line)
		}
	}
	return lines
}
