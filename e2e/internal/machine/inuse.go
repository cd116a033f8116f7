package machine

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

//go:embed inuse_probe.sh
var probeScript string

// BootInUse boots a host that people have used for a while; inuse_setup.sh has all that they did.
// /var and /srv are file systems of their own, and /home is a link to /srv/home. A kernel and GRUB's modules are installed.
// nginx, PostgreSQL, postfix, cron, sshd and the handmade shop.service run. Arguments go to systemd-nspawn.
func BootInUse(t testing.TB, args ...string) *Machine {
	t.Helper()
	Need(t)
	tree, err := inUseTree()
	if err != nil {
		t.Fatalf("no tree for a host in use: %v", err)
	}
	m := New(t, filepath.Join(tree, "root"))
	m.Args = args
	m.mount()
	m.mountImage(filepath.Join(tree, "var.img"), "/var")
	m.mountLayer(filepath.Join(tree, "srv"), "/srv")
	m.PowerOn()
	m.MountTmp()
	m.Works("after its first boot") // the first login and the first mail create files, which every fingerprint then has
	return m
}

// mountImage mounts a copy of an ext4 image in the machine's root, and is unmounted with that root. No sync waits for the disk.
func (m *Machine) mountImage(image, at string) {
	m.T.Helper()
	own := filepath.Join(m.Dir, filepath.Base(image))
	m.Check(harness.Quiet(exec.Command("cp", "--sparse=always", image, own)))
	m.Check(harness.Quiet(exec.Command("mount", "-t", "ext4", "-o", "loop,nobarrier,noinit_itable", own, m.Root+at)))
}

// mountLayer mounts a new overlay of a directory in the machine's root, and is unmounted with that root.
func (m *Machine) mountLayer(lower, at string) {
	m.T.Helper()
	upper, work := m.Dir+at+".upper", m.Dir+at+".work"
	m.Check(errors.Join(os.Mkdir(upper, 0o755), os.Chmod(upper, 0o755), os.Mkdir(work, 0o755)))
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s,redirect_dir=on,index=on,volatile", lower, upper, work)
	m.Check(unix.Mount("overlay", m.Root+at, "overlay", 0, options))
}

// Probe uses a host in use without golem's code, and returns a line for each use that fails, as "mail: cause".
func (m *Machine) Probe() []string {
	m.T.Helper()
	return strings.FieldsFunc(m.Must("sh", "-c", probeScript), func(r rune) bool { return r == '\n' })
}

// Works wants a host in use to pass its probe.
func (m *Machine) Works(when string) {
	m.T.Helper()
	if failed := m.Probe(); len(failed) > 0 {
		m.T.Errorf("%s, the host does not work:\n%s", when, strings.Join(failed, "\n"))
	}
}

// RebootDegraded is Reboot for a host on which units may fail.
func (m *Machine) RebootDegraded() {
	m.T.Helper()
	m.Check(unix.Kill(m.Leader, unix.Signal(34+5))) // SIGRTMIN+5: reboot
	m.ComeBack()
}

// RepoRebuild puts a later version of an installed package into the archive: the same files and scripts, after a shell script has
// edited the unpacked package in its current directory. It returns the new version.
func (m *Machine) RepoRebuild(name, edit string) string {
	m.T.Helper()
	installed := m.Must("dpkg-query", "-W", "-f", "${Version}", name)
	prefix, version := name+"_"+strings.ReplaceAll(installed, ":", "~"), installed+"+b99"
	file := prefix + "+b99_rebuilt.deb"
	control := m.Sh(fmt.Sprintf(`cd /srv/repo; dpkg-deb --raw-extract %s_*.deb unpacked
(cd unpacked; sed -i 's/^Version: .*/Version: %s/' DEBIAN/control; rm -f DEBIAN/md5sums
%s
) >&2
dpkg-deb -Znone --build unpacked %s >&2; cat unpacked/DEBIAN/control; rm -r unpacked`, prefix, version, edit, file))
	stanza, err := archiveStanza(m.Inside("/srv/repo/"+file), []byte(control))
	m.Check(err)
	index := m.Index()
	index[file] = stanza
	m.SetIndex(index)
	return version
}
