package machine

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// A Machine is a Debian host of a test's own, booted with systemd, that the test may do
// anything to: a layer over the cached tree, with its own processes, network (loopback
// and nothing else) and packages (tree.go). It ends with the test.
type Machine struct {
	T      testing.TB
	name   string
	Tree   string   // what it is a layer over; "" for the tree of all
	Dir    string   // its layer, and what it wrote to its console
	Root   string   // where its file system is mounted
	Args   []string // systemd-nspawn's, beside the usual
	syncs  bool     // its syncs reach the disk
	nspawn *exec.Cmd
	ended  chan struct{} // closed when nspawn has ended
	Leader int           // its process 1, as seen from here
	// builder runs the commands of a machine that is not booted, in a chroot. It is nil for a booted one.
	builder *Machine
	// isOwnHost is true for the machine that runs the tests (throw_away.go).
	isOwnHost bool

	// WantsEffect makes a test fail if a successful apply warns that a change is not in effect, or quotes a logged error.
	WantsEffect bool
	HasRefused  bool // a scroll, before (refused)
}

var machines atomic.Int64

// Boot boots a machine and waits until it runs. More arguments go to systemd-nspawn.
func Boot(t testing.TB, args ...string) *Machine {
	t.Helper()
	return BootOver(t, "", args...)
}

// BootOver boots a machine that is a layer over a tree of its own.
func BootOver(t testing.TB, tree string, args ...string) *Machine {
	t.Helper()
	m := New(t, tree)
	m.Args = args
	m.mount()
	m.PowerOn()
	return m
}

// BootSyncing is BootOver for a machine whose syncs wait for the disk, as a real host's do.
func BootSyncing(t testing.TB, tree string) *Machine {
	t.Helper()
	m := New(t, tree)
	m.syncs = true
	m.mount()
	m.PowerOn()
	return m
}

// New returns a machine that has no file system yet, for a test that mounts one of its own. It waits for the test's turn.
func New(t testing.TB, tree string) *Machine {
	t.Helper()
	Need(t)
	harness.TakeSlot(t)
	return &Machine{T: t, name: fmt.Sprintf("golem-e2e-%d-%d", os.Getpid(), machines.Add(1)), Tree: tree}
}

// Check ends the test at an error.
func (m *Machine) Check(err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatal(err)
	}
}

// mount makes the machine's file system: a fresh layer over one with golem in it, over
// the tree.
func (m *Machine) mount() {
	m.T.Helper()
	m.mountCopyOf(nil)
}

// mountCopyOf is mount with a copy of another machine's layer, unless original is nil.
func (m *Machine) mountCopyOf(original *Machine) {
	m.T.Helper()
	tree, err := BaseTree()
	m.Check(err)
	if m.Tree != "" {
		tree = m.Tree
	}
	golem, err := GolemLayer()
	m.Check(err)
	m.Dir, err = os.MkdirTemp("", m.name+"-")
	m.Check(err)
	m.T.Cleanup(func() {
		if err := harness.RemoveLayer(m.Dir); err != nil {
			m.T.Error(err)
		}
	})
	var st unix.Statfs_t
	m.Check(unix.Statfs(m.Dir, &st))
	if st.Type == unix.OVERLAYFS_SUPER_MAGIC { // the upper layer of one cannot be another
		m.Check(unix.Mount("tmpfs", m.Dir, "tmpfs", 0, "mode=0700"))
		m.T.Cleanup(func() { m.Unmount(m.Dir) })
	}
	upper, work := filepath.Join(m.Dir, "upper"), filepath.Join(m.Dir, "work")
	m.Root = filepath.Join(m.Dir, "root")
	for _, dir := range []string{upper, work, m.Root} {
		m.Check(os.Mkdir(dir, 0o755))
		m.Check(os.Chmod(dir, 0o755)) // whatever the umask: upper's mode is that of /
	}
	if original != nil {
		m.Check(harness.Quiet(exec.Command("cp", "--archive", original.Dir+"/upper/.", upper)))
	}
	options := ",redirect_dir=on,index=on" // directories of the lower layers can be renamed, as on any other file system
	if !m.syncs {
		options += ",volatile" // its power never fails, so nothing needs to wait for the disk
	}
	layers := fmt.Sprintf("lowerdir=%s:%s,upperdir=%s,workdir=%s", golem, tree, upper, work)
	err = unix.Mount("overlay", m.Root, "overlay", 0, layers+options)
	if errors.Is(err, unix.EINVAL) { // an older kernel
		err = unix.Mount("overlay", m.Root, "overlay", 0, layers)
	}
	m.Check(err)
	m.T.Cleanup(func() { m.Unmount(m.Root) })
}

func (m *Machine) Unmount(dir string) {
	if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
		m.T.Errorf("unmount %s: %v", dir, err)
	}
}

// GolemLayer is a directory with golem where a machine has it.
var GolemLayer = sync.OnceValues(func() (string, error) {
	bin, err := harness.Binary()
	if err != nil {
		return "", err
	}
	layer := filepath.Join(harness.Tools, "layer")
	place := filepath.Join(layer, "usr/local/bin")
	if err := os.MkdirAll(place, 0o755); err != nil {
		return "", err
	}
	for dir := place; dir != harness.Tools; dir = filepath.Dir(dir) {
		if err := os.Chmod(dir, 0o755); err != nil { // whatever the umask
			return "", err
		}
	}
	return layer, harness.Quiet(exec.Command("cp", "--preserve=mode", bin, place))
})

// intoMachine is the script that becomes systemd-nspawn: in the control groups of the
// machine's own, since two machines in one would take each other's for theirs; with a
// /proc of its own process ids; and with a place for what it notes about machines that
// ends with it.
const intoMachine = `
while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs"; shift; done
shift
mount -t proc proc /proc
mkdir -p /run/systemd/nspawn
mount -t tmpfs tmpfs /run/systemd/nspawn
exec "$@"
`

// PowerOn boots the mounted machine.
func (m *Machine) PowerOn() {
	m.T.Helper()
	m.start()
	m.awaitBoot("running")
}

func (m *Machine) start() {
	m.T.Helper()
	log, err := os.OpenFile(filepath.Join(m.Dir, "console"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	m.Check(err)
	defer log.Close()
	groups, err := cgroups(m.name)
	m.Check(err)
	if m.Tree != "" { // what runs containers makes groups of its own everywhere
		more, err := controllers(m.name)
		m.Check(err)
		groups = append(groups, more...)
	}
	argv := append([]string{"-ec", intoMachine, "sh"}, groups...)
	argv = append(argv, "--", "systemd-nspawn", "--quiet", "--boot", "--directory="+m.Root, "--machine="+m.name, "--hostname=host1",
		"--register=no", "--keep-unit", "--console=pipe", "--private-network",
		"--link-journal=no", "--resolv-conf=off", "--timezone=off",
		"--setenv=SYSTEMD_SECCOMP=0") // nspawn's own filter is around them all
	if IsTesting && slices.Contains(m.Args, AllowKeyrings) { // with cgroups v2, runc limits a container's devices by a BPF program
		argv = append(argv, "--system-call-filter=bpf")
	}
	m.nspawn = exec.Command("/bin/sh", append(argv, m.Args...)...)
	// /tmp is a directory on the disk, as Debian has it.
	m.nspawn.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "SYSTEMD_NSPAWN_TMPFS_TMP=0"}
	if IsTesting { // since 258, systemd boots only with cgroups v2
		m.nspawn.Env = append(m.nspawn.Env, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
	}
	m.nspawn.Stdout, m.nspawn.Stderr = log, log
	// As process 1 of a namespace of its own it takes every process of the machine with
	// it when it dies, and it dies with the tests.
	m.nspawn.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig: syscall.SIGKILL, Setpgid: true,
	}
	m.Check(m.nspawn.Start())
	m.ended = make(chan struct{})
	go func(cmd *exec.Cmd, ended chan struct{}) { _ = cmd.Wait(); close(ended) }(m.nspawn, m.ended)
	m.T.Cleanup(func() {
		m.Cut()
		for _, dir := range groups {
			removeCgroup(dir)
		}
	})
}

// awaitBoot waits for the machine's process 1, and until that is in one of some states.
func (m *Machine) awaitBoot(states ...string) {
	m.T.Helper()
	deadline := time.Now().Add(harness.Patience)
	state := "nothing"
	for ; time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		select {
		case <-m.ended:
			m.T.Fatalf("the machine ended while it booted:\n%s", m.console())
		default:
		}
		if m.Leader = leaderOf(m.nspawn.Process.Pid); m.Leader == 0 || !m.Exists(busSocket) {
			continue
		}
		m.ask(func(b *bus) error { return b.property(manager, "Manager", "SystemState", &state) })
		switch {
		case slices.Contains(states, state):
			m.isInside()
			return
		case state == "degraded":
			m.T.Fatalf("the machine runs, but not all of it:\n%s", m.Run("systemctl", "--failed", "--no-pager").Stdout)
		}
	}
	m.T.Fatalf("the machine does not run after two minutes, but is %s:\n%s", state, m.console())
}

// isInside ends the test unless commands run where files are read and written, before one
// could do to this host what it was to do to the machine.
func (m *Machine) isInside() {
	m.T.Helper()
	var st unix.Stat_t
	m.Check(unix.Stat(m.Inside("/"), &st))
	if got, want := strings.TrimSpace(m.Must("stat", "-c", "%d %i", "/")), fmt.Sprint(st.Dev, st.Ino); got != want {
		m.T.Fatalf("commands do not run in the machine: / is %s there and %s here", got, want)
	}
}

// leaderOf is the process 1 that an nspawn started, once it is systemd; else 0.
func leaderOf(nspawn int) int {
	for _, pid := range childrenOf(nspawn) {
		if exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); err == nil && filepath.Base(exe) == "systemd" {
			return pid
		}
	}
	return 0
}

// console is what the machine wrote to its console.
func (m *Machine) console() string {
	data, err := os.ReadFile(filepath.Join(m.Dir, "console"))
	if err != nil {
		return err.Error()
	}
	return string(data)
}

// Cut ends the machine as a power cut would, and every process in it.
func (m *Machine) Cut() {
	_ = m.nspawn.Process.Kill()
	<-m.ended
	m.Leader = 0
}

// Reboot shuts the machine down in good order and boots it again, on the same disk.
func (m *Machine) Reboot() {
	m.T.Helper()
	m.Check(unix.Kill(m.Leader, unix.Signal(34+4))) // SIGRTMIN+4: power off
	select {
	case <-m.ended:
	case <-time.After(100 * time.Second):
		m.T.Fatalf("the machine does not shut down:\n%s", m.console())
	}
	m.Cut()
	m.PowerOn()
}
