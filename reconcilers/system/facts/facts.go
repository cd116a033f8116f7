// Package facts reads the values that a scroll can take from its host.
//
//   - facts.go and route_linux.go build the language's `host` object.
//   - data.go implements the data blocks "command", "file" and "http"; secret.go and key_pair.go implement "secret".
//   - nginx.go and nginx_warnings.go implement the data block "nginx".
//   - reboot.go and kernels.go detect that the host needs a reboot.
package facts

import (
	"bytes"
	"cmp"
	"net"
	"os"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
)

// Of returns the facts of a host. For a directory tree (--root), it reads them from the tree's files, but the kernel,
// processors and memory are always the running machine's.
func Of(h *host.Host) map[string]any {
	release, name := osRelease(h), Hostname(h)
	way := defaultRoute(h)
	return map[string]any{
		"hostname":  name,
		"name":      name, // an inventory may override name and groups
		"groups":    []any{},
		"addresses": addresses(h),
		"address":   way.address,
		"interface": way.device,
		"os": map[string]any{
			"id": release["ID"], "version_id": release["VERSION_ID"], "codename": release["VERSION_CODENAME"],
			"like": port.AnyList(strings.Fields(release["ID_LIKE"])),
		},
		"selinux":      selinuxMode(h),
		"arch":         debianArch(),
		"kernel":       kernel(),
		"cpus":         runtime.NumCPU(),
		"memory_bytes": memory(),
		"init":         h.InitName(),
		"booted":       h.Systemd(),
		"container":    container(h),
		"test":         isTest(h),
		"key_file":     "", // the caller fills this in, because the path depends on the journal's location
	}
}

// Blank returns all facts with zero values, for use without a host. Only booted is true, as on most hosts.
func Blank() map[string]any {
	return map[string]any{
		"hostname": "", "name": "", "groups": []any{}, "addresses": []any{}, "os": map[string]any{"id": "", "version_id": "", "codename": "", "like": []any{}},
		"arch": "", "kernel": "", "cpus": 0, "memory_bytes": int64(0), "init": "", "container": "", "address": "", "interface": "",
		"key_file": "", "test": false, "booted": true, "selinux": "",
	}
}

// An exit is the interface of the default route, and the host's address on it.
type exit struct{ device, address string }

// addresses returns the host's global unicast IP addresses: IPv4 first, then IPv6, each in the order of the interfaces.
// A directory tree has none.
func addresses(h *host.Host) []any {
	v4, v6 := []any{}, []any{}
	if !h.Booted {
		return v4
	}
	all, _ := net.InterfaceAddrs() // fails in a sandbox without netlink; the list is then empty
	for _, addr := range all {
		switch network, ok := addr.(*net.IPNet); {
		case !ok || !network.IP.IsGlobalUnicast():
		case network.IP.To4() != nil:
			v4 = append(v4, network.IP.String())
		default:
			v6 = append(v6, network.IP.String())
		}
	}
	return append(v4, v6...)
}

// Hostname returns the name of the running system, or the content of /etc/hostname if the host is not booted.
func Hostname(h *host.Host) string {
	if h.IsUp() {
		if name, err := os.Hostname(); err == nil {
			return name
		}
	}
	return cmp.Or(strings.TrimSpace(port.ReadOrEmpty(h, "/etc/hostname")), "localhost")
}

// osRelease parses os-release(5). Missing values are empty.
func osRelease(h *host.Host) map[string]string {
	text := port.ReadOrEmpty(h, "/etc/os-release")
	if text == "" {
		text = port.ReadOrEmpty(h, "/usr/lib/os-release")
	}
	return shell.Settings(text)
}

// selinuxMode returns "enforcing", "permissive" or "disabled". For a host that is not booted, that is its configured mode.
func selinuxMode(h *host.Host) string {
	if h.IsUp() {
		switch strings.TrimSpace(port.ReadOrEmpty(h, "/sys/fs/selinux/enforce")) {
		case "1":
			return "enforcing"
		case "0":
			return "permissive"
		}
	} else if mode := strings.ToLower(shell.Settings(port.ReadOrEmpty(h, "/etc/selinux/config"))["SELINUX"]); mode == "enforcing" || mode == "permissive" {
		return mode
	}
	return "disabled"
}

// debianArch spells the architecture as Debian does.
func debianArch() string {
	switch runtime.GOARCH {
	case "386":
		return "i386"
	case "arm":
		return "armhf"
	case "ppc64le":
		return "ppc64el"
	}
	return runtime.GOARCH
}

func kernel() string {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return ""
	}
	return string(bytes.TrimRight(u.Release[:], "\x00"))
}

func memory() int64 {
	var info linux.Sysinfo_t
	if linux.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}

// container returns the kind of container that golem runs in; "" for none.
func container(h *host.Host) string {
	if !h.Booted {
		return ""
	}
	if kind := strings.TrimSpace(port.ReadOrEmpty(h, "/run/systemd/container")); kind != "" {
		return kind
	}
	if _, err := os.Stat("/.dockerenv"); err == nil {
		return "docker"
	}
	if _, err := os.Stat("/run/.containerenv"); err == nil {
		return "podman"
	}
	return ""
}

// isTest reports whether golem runs in the container of golem test, which creates this file at each boot.
func isTest(h *host.Host) bool {
	if !h.Booted {
		return false
	}
	_, err := os.Stat("/run/golem-test")
	return err == nil
}

// MachineID returns the machine-id(5) of the running system; "" for a file tree, or if there is none.
func MachineID(h *host.Host) string {
	if !h.Booted {
		return ""
	}
	id := strings.TrimSpace(port.ReadOrEmpty(h, "/etc/machine-id"))
	if len(id) != 32 {
		return ""
	}
	return id
}
