package apt

import (
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/servers"
)

// A plan only counts a long list of new dependencies, but names the kernels, boot loaders and servers among them.

// fewDependencies is the number of new packages up to which a plan lists them all, so that apt need not be asked.
const fewDependencies = 20

var (
	kernelName     = pattern.Of(`^(linux-image|proxmox-kernel|pve-kernel|raspberrypi-kernel)(-|$)`)
	bootLoaderName = pattern.Of(`^(grub2?|grub-(pc|efi|efi-[a-z0-9]+|cloud-[a-z0-9]+|ieee1275|xen|legacy)|shim-signed|systemd-boot|` +
		`extlinux|syslinux|lilo|refind|u-boot(-menu|-rpi)?|flash-kernel)$`)
	serverName = pattern.Of(`-(server|daemon|fpm)(-|$)|^(rpcbind|cups)$`)
	// partOfServer matches the libraries and data that are named after a server.
	partOfServer = pattern.Of(`^(lib|python3?-|node-|ruby-|golang-)|-(common|core|data|doc|dev|compat)(-[0-9.]+)?$`)
	serverRole   = pattern.Of(`(^|, )(httpd|mail-transport-agent|time-daemon|[a-z0-9-]+-server)\b`)
)

// roleOf returns "kernel", "boot loader" or "server" for a new dependency that is one, and otherwise "".
func (v view) roleOf(e txn.Effect, isOneOfMany bool) string {
	name, _, _ := strings.Cut(e.Resource, ":")
	switch {
	case kernelName().MatchString(name):
		return "kernel"
	case bootLoaderName().MatchString(name):
		return "boot loader"
	case servers.HasProgram(name), serverName().MatchString(name) && !partOfServer().MatchString(name):
		return "server"
	case !isOneOfMany || strings.HasPrefix(name, "lib"):
		return ""
	}
	stanza, err := v.stanza(e.Resource, e.To.Version)
	if err != nil {
		return "unknown to apt" // named rather than hidden; the installation reports the cause
	}
	if describesServer(dpkg.Fields(stanza)) {
		return "server"
	}
	return ""
}

// describesServer reports whether a package's control fields are those of a daemon. debhelper gives each package with an
// init script a pre-dependency on init-system-helpers.
func describesServer(field map[string]string) bool {
	return strings.Contains(field["Pre-Depends"], "init-system-helpers") || serverRole().MatchString(field["Provides"])
}

// hasManyNewPackages reports whether the run, up to and including t's transaction, installs more packages than a plan lists.
func (t *turn) hasManyNewPackages() bool {
	return !t.w.Applying && len(t.pending())+len(t.tx.Effects) > fewDependencies
}
