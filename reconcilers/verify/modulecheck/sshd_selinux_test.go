package modulecheck

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
)

func TestAPortThatSELinuxDeniesIsRefusedWithTheCommandThatAllowsIt(t *testing.T) {
	const store = "/var/lib/selinux/targeted/active/ports.local"
	for _, c := range []struct {
		port             int
		file, text, want string
	}{
		{2222, store, "", "semanage port -a -t ssh_port_t -p tcp 2222"},
		{2222, store, "portcon udp 2222 system_u:object_r:ssh_port_t:s0\n", "semanage port -a"},
		{2222, store, "# comment\nportcon tcp 2222 system_u:object_r:ssh_port_t:s0\n", ""},
		{2222, store, "portcon tcp 2200-2300 system_u:object_r:ssh_port_t:s0\n", ""},
		{2222, store, "portcon tcp 2222 system_u:object_r:http_port_t:s0\n", "semanage port -m -t ssh_port_t -p tcp 2222"},
		{2222, "/sys/fs/selinux/enforce", "0", ""},
		{22, store, "", ""},
		{40000, "/proc/sys/net/ipv4/ip_local_port_range", "32768\t60999\n", ""},
	} {
		policy := fake.SELinux{Root: t.TempDir()}
		if err := policy.Enable(); err != nil {
			t.Skipf("this user or file system cannot set an SELinux label: %v", err)
		}
		write := func(file, text string) error {
			return errors.Join(os.MkdirAll(filepath.Dir(policy.Root+file), 0o755), os.WriteFile(policy.Root+file, []byte(text), 0o755))
		}
		h, err := host.OpenHost(policy.Root)
		if err := errors.Join(err, write(c.file, c.text), write("/usr/sbin/sshd", ""), policy.Chcon("/usr/sbin/sshd", "sshd_exec_t")); err != nil {
			t.Fatal(err)
		}
		h.Booted = true
		err = newDropIn(h, fmt.Sprintln("Port", c.port)).checkNewPort(t.Context())
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("port %d, with %q in %s: got %v, want %q", c.port, c.text, c.file, err, c.want)
		}
		h.Close()
	}
}
