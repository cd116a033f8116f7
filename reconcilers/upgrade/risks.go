package upgrade

import (
	"fmt"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
)

// This file recognizes kernels by name, and the upgrades that golem does not roll back by itself.

func isKernel(name string) bool {
	return migration.Matches(name, "linux-image-* proxmox-kernel-* pve-kernel-*")
}

// takesEffectAtBoot reports whether a package's new version is in use only after a reboot.
func takesEffectAtBoot(name string) bool {
	return isKernel(name) || migration.Matches(name, "libc6 dbus dbus-daemon dbus-broker systemd *-microcode linux-firmware")
}

// kernelRelease returns the release of the kernel at a path; "" for any other path.
func kernelRelease(at string) string {
	for _, prefix := range []string{"/boot/vmlinuz-", "/boot/vmlinux-"} {
		if release, isKernel := strings.CutPrefix(at, prefix); isKernel && !strings.Contains(release, ".dpkg-") {
			return release
		}
	}
	return ""
}

func runningKernel(h *host.Host) string {
	return strings.TrimSpace(port.ReadOrEmpty(h, "/proc/sys/kernel/osrelease"))
}

// WhyItStays returns an error with a hint if golem must not roll back this upgrade automatically, and otherwise nil.
func (r *Record) WhyItStays() error {
	switch {
	case r.Unwatched != "":
		return phrases.WithHint("golem could not watch the upgrade, so it stays", "mend the host by hand, or have apt install the old versions")
	case len(r.Converts) > 0:
		return phrases.WithHint(fmt.Sprintf("the upgrade stays, because %s may be converted by now", phrases.AndList(r.Converts)),
			"mend the host as it is, or stop its services, restore that data from a dump or your own backup, and run golem rollback --upgrade")
	}
	return nil
}
