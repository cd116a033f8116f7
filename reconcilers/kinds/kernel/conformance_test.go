package kernel

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// write writes a file of a bench's host.
func write(b *laws.Bench, name, text string) {
	b.Must(os.MkdirAll(filepath.Dir(b.Root+name), 0o755))
	b.Must(os.WriteFile(b.Root+name, []byte(text), 0o644))
}

// print is a fingerprint of a bench's host. The kernel's files have no times.
func print(b *laws.Bench, kernel ...string) string {
	lines := slices.DeleteFunc(strings.SplitAfter(b.PrintFiles(), "\n"), func(line string) bool { return strings.HasPrefix(line, "/proc/") })
	for _, file := range kernel {
		text, err := os.ReadFile(b.Root + file)
		b.Must(err)
		lines = append(lines, file+" "+strings.TrimSpace(string(text)))
	}
	return strings.Join(lines, "")
}

func noPrograms(host.Command) (fake.Answer, bool, error) { return fake.Answer{}, false, nil }

func TestParameterConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: ParameterType(), Sweepers: []*port.ResourceType{file.Type()}, Lost: []string{"/etc/sysctl.d"}, InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.OneOf("the kernel", "the file") == "the kernel" {
				write(b, "/proc/sys/vm/swappiness", "33\n")
				return ""
			}
			b.EditByHand(parameterFile("vm.swappiness"), "= 10", "= 33")
			return "= 33"
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"sysctl": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"name": rapid.SampledFrom([]string{"vm.swappiness", "vm/swappiness"}).Draw(t, "name"), "value": "10"}
			},
		},
		Host: func(b *laws.Bench) func() string {
			laws.Programs(b.World.Host, noPrograms)
			write(b, "/proc/sys/vm/swappiness", rapid.SampledFrom([]string{"60\n", "10\n"}).Draw(b.T, "now"))
			write(b, "/etc/passwd", "")
			if boot := rapid.SampledFrom([]string{"", "vm.swappiness = 10\n", "# ours\n-vm/swappiness=5\n", "vm.* = 10"}).Draw(b.T, "at boot"); boot != "" {
				write(b, "/etc/sysctl.d/50-found.conf", boot)
			}
			if rapid.Bool().Draw(b.T, "own name is taken") {
				write(b, parameterFile("vm.swappiness"), "vm.swappiness = 7\n")
			}
			return func() string { return print(b, "/proc/sys/vm/swappiness") }
		},
	})
}

func TestModuleConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: ModuleType(), Sweepers: []*port.ResourceType{file.Type()}, Lost: []string{"/etc/modules-load.d"}, InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.OneOf("the kernel", "the file") == "the kernel" {
				b.EditByHand("/proc/modules", "bridge 1 1 br_netfilter, Live 0x0\nbr_netfilter 1 0 - Live 0x0\n", "bridge 1 0 - Live 0x0\n")
				return ""
			}
			b.EditByHand(moduleFile("br_netfilter"), "\nbr_netfilter", "\n# by hand")
			return "# by hand"
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"kernel_module": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"name": rapid.SampledFrom([]string{"br_netfilter", "br-netfilter", "ext4"}).Draw(t, "name")}
			},
		},
		Host: func(b *laws.Bench) func() string {
			write(b, "/etc/passwd", "")
			write(b, "/proc/sys/kernel/osrelease", "6.1.0\n")
			write(b, "/lib/modules/6.1.0/modules.builtin", "kernel/fs/ext4/ext4.ko\n")
			write(b, "/proc/modules", rapid.SampledFrom([]string{"", "bridge 1 0 - Live 0x0\n", "bridge 1 1 br_netfilter, Live 0x0\nbr_netfilter 1 0 - Live 0x0\n"}).Draw(b.T, "loaded"))
			if rapid.Bool().Draw(b.T, "loaded at boot") {
				write(b, "/etc/modules-load.d/found.conf", "# ours\nbr-netfilter\n")
			}
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				a, ok := fake.Kernel{Root: b.Root}.Run(c.Argv...)
				return a, ok, nil
			})
			return func() string { return print(b, "/proc/modules") }
		},
	})
}

func TestSysctlNamesAndValuesAreValidated(t *testing.T) {
	for name, good := range map[string]bool{
		"vm.swappiness": true, "net/ipv4/conf/eth0.100/forwarding": true, "net.ipv4.conf.eth0/100.forwarding": true, "net.bridge.bridge-nf-call-iptables": true,
		"": false, "swappiness": false, "vm..swappiness": false, "vm.swappiness=1": false, "/proc/sys/vm/swappiness": false, "vm.*": false, "../vm": false, "-vm.x": false,
	} {
		if problems := ParameterKind.Check(scrolls.Attrs{"name": name, "value": "1"}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", name, problems)
		}
	}
	for value, good := range map[string]bool{"1": true, "4096\t87380 6291456": true, "|/bin/false": true, "": false, "true": false, "1\n2": false} {
		if problems := ParameterKind.Check(scrolls.Attrs{"name": "vm.x", "value": value}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", value, problems)
		}
	}
	dots, slashes := scrolls.Attrs{"name": "net.ipv4.conf.eth0/100.forwarding"}, scrolls.Attrs{"name": "net/ipv4/conf/eth0.100/forwarding"}
	if a, b := ParameterKind.KeyOf(dots), ParameterKind.KeyOf(slashes); a != b {
		t.Errorf("one parameter has the keys %s and %s", a, b)
	}
	if file := procSys + sysctl.Exchanged(nameOf(dots)); file != "/proc/sys/net/ipv4/conf/eth0.100/forwarding" {
		t.Errorf("it is read from %s", file)
	}
}
