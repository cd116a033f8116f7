package sysctl

import "testing"

func TestSysctlValuesAreNormalizedAsTheKernelPrintsThem(t *testing.T) {
	for _, c := range []struct{ name, value, now, want string }{
		{"net.ipv4.tcp_fastopen", "0x403", "1", "1027"},
		{"vm.x", "010", "", "8"},
		{"kernel.shmmax", "18446744073692774399", "1", "18446744073692774399"},
		{"kernel.printk", "3 4", "7 4 1 7", "3 4 1 7"},
		{"kernel.domainname", "0x10", "(none)", "0x10"},
		{"net.ipv4.ip_local_reserved_ports", "9100,8081,8080,9000-9099,9050", "", "8080-8081,9000-9100"},
		{"net.ipv4.ip_local_reserved_ports", "9-1", "", "9-1"},
		{"net.ipv6.conf.lo.stable_secret", "1::2", "", "0001:0000:0000:0000:0000:0000:0000:0002"},
	} {
		if got := KernelForm(c.name, c.value, c.now); got != c.want {
			t.Errorf("%s = %s is %q, want %q", c.name, c.value, got, c.want)
		}
	}
}
