package effect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// monitorWithPorts returns a Monitor whose run has written /etc/app.conf. app.service listens on the ports 22 and 23, and on 631 through
// its socket unit. other.service has the ports 22 and 7070 on another address, and the kernel has 2049.
func monitorWithPorts(t *testing.T, settings string) *Monitor {
	t.Helper()
	root := t.TempDir()
	write := func(name, text string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(root+name), 0o755), os.WriteFile(root+name, []byte(text), 0o644))
	}
	err := errors.Join(write("/etc/app.conf", settings), write("/sys/fs/cgroup/system.slice/app.service/cgroup.procs", "20\n"))
	table := ""
	for inode, port := range []int{22, 23, 631, 22, 7070, 2049} {
		table += fmt.Sprintf("0: 0%d00007F:%04X 00000000:0000 0A 0:0 0:0 0 0 0 %d\n", inode, port, inode)
	}
	for pid, p := range map[int]struct {
		name   string
		inodes []int
	}{1: {"init", []int{2}}, 20: {"app", []int{0, 2}}, 21: {"app", []int{1}}, 30: {"other", []int{3, 4}}} {
		dir := fmt.Sprint("/proc/", pid)
		err = errors.Join(err, write(dir+"/comm", p.name+"\n"), write(dir+"/cgroup", "0::/system.slice/"+p.name+".service\n"), os.Mkdir(root+dir+"/fd", 0o755))
		for fd, inode := range p.inodes {
			err = errors.Join(err, os.Symlink(fmt.Sprintf("socket:[%d]", inode), fmt.Sprint(root, dir, "/fd/", fd)))
		}
	}
	h, openErr := host.OpenHost(root)
	if err := errors.Join(err, openErr, write("/proc/net/tcp", table)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	h.Booted = true
	return &Monitor{timeline: timeline{host: h, changes: []change{{path: "/etc/app.conf"}}}, root: rootfs.Root(root)}
}

func TestAnAddressInUseFailsALeafOnlyIfAnotherProgramHasAPortOfTheUnit(t *testing.T) {
	const inUse = "bind failed: Address already in use"
	for _, c := range []struct{ settings, line, want string }{
		{"port 7070\n", "port 7070: " + inUse, "free 127.0.0.4:7070/tcp, which other has"},
		{"port 2049\n", "port 2049: " + inUse, "free 127.0.0.5:2049/tcp, which the kernel has"},
		{"", "port 22: " + inUse, "free 127.0.0.3:22/tcp, which other has"},
		{"", inUse, "free 127.0.0.3:22/tcp, which other has"},
		{"", "port 7070: " + inUse, ""},
		{"# port 7070\n", "port 7070: " + inUse, ""},
		{"port 7070\n", "port 7070: bind failed: Permission denied", ""},
		{"port 23\nport 7070\n", "port 23: " + inUse, ""},
		{"port 631\n", "port 631: " + inUse, ""},
	} {
		u := &watch{action: action{verb: restart, unit: "app.service"}}
		search, cure := monitorWithPorts(t, c.settings).blame(u, logLine{text: c.line}, []string{"/etc/app.conf"}, nil)
		if (search != "") != (c.want != "") || !strings.HasSuffix(cure, c.want) {
			t.Errorf("with %q, the line %q gives %q and %q, want %q", c.settings, c.line, search, cure, c.want)
		}
	}
	if holder := monitorWithPorts(t, "port 7070\n").holderOfPort("app.service", logLine{text: "port 7070: " + inUse}, nil); holder != nil {
		t.Errorf("a file that has changed after the restart names the port of %s", holder.Program)
	}
}
