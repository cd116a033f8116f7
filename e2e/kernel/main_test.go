// Package kernel tests mounts, system settings and reboots, on booted hosts and in virtual machines.
//
// Booted hosts share the kernel of the machine that runs the tests. So the part qemu boots Debian's own (bootVM), for modules,
// swap space, vfat and the parameters that no namespace has. Its root disk is cached beside the trees.
//
// bootGRUB boots through the firmware and GRUB, from one GPT disk with /boot on its own ext4 partition. Its kernels have few
// modules, and initramfs-tools has built their initramfs beforehand. BIOS is tested with a good kernel, half an initramfs, emergency
// mode and power cuts, UEFI with a kernel that panics, and both with GRUB 2.06 to 2.12 and back. The setups without a trial are
// tested on files alone.
//
// The part selinux boots Debian with its SELinux policy, enforcing (bootSELinux).
//
// Never run grub-install, or configure grub-pc, outside that machine: it would write to your own disk.
package kernel

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
