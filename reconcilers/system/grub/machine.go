// Package grub makes GRUB boot a new kernel once as a trial, and reinstalls GRUB after a rollback of its packages (docs/design/upgrades.md).
//
// It acts only on setups that it recognizes from their files, and returns a reason for every other setup.
//
//   - menu.go reads which kernel GRUB boots next, and trial.go changes that.
//   - install.go finds where GRUB's packages install it.
//
// A trial writes custom.cfg and golem.env in /boot/grub, and golem-kernel-trial.service, and removes them afterwards. The new
// kernel has panic=10 until the next reboot. A host that checks a disk, waits for a passphrase or hangs is never reset.
package grub

import (
	"slices"
	"strings"

	"golem/reconcilers/host/rootfs"
)

// Dir holds GRUB's modules, and MenuFile is the menu that update-grub writes.
const (
	Dir      = "/boot/grub"
	MenuFile = Dir + "/grub.cfg"
)

const secureBootIsOn = "Secure Boot is on"

func hasSecureBoot(root rootfs.Root) bool {
	const attributes = 4 // bytes before the value
	value := root.Read("/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c")
	return len(value) > attributes && value[attributes] != 0
}

func isContainer(root rootfs.Root) bool {
	exists := func(at string) bool { return !root.Lacks(at) }
	return slices.ContainsFunc([]string{"/run/systemd/container", "/run/.containerenv", "/.dockerenv"}, exists) ||
		strings.Contains("\x00"+root.Read("/proc/1/environ"), "\x00container=")
}
