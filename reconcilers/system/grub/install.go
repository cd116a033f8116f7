package grub

import (
	"encoding/hex"
	"os"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/dpkg"
)

// A Setup describes where the scripts of GRUB's packages install GRUB. The zero value means nowhere, as in a container.
type Setup struct {
	// Disks lists the disks on which GRUB for BIOS is installed.
	Disks []Disk `json:"disks,omitempty"`
	// EFITarget is grub-install's target for UEFI, and EFIFlags are its other arguments.
	EFITarget string   `json:"efi_target,omitempty"`
	EFIFlags  []string `json:"efi_flags,omitempty"`
}

// A Disk is a device as debconf names it. The name may mean another disk after a reboot, so ID identifies its partition table.
type Disk struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

const (
	biosPackage, biosTarget = "grub-pc", "i386-pc"
	efiDir                  = "/boot/efi/EFI"
	// otherInstallers are packages that install GRUB by rules which golem does not know.
	otherInstallers = "grub-cloud-amd64 grub-cloud-arm64 grub-coreboot grub-efi-arm grub-efi-ia32 grub-efi-loong64 grub-efi-riscv64 grub-ieee1275 " +
		"grub-legacy grub-uboot grub-xen proxmox-kernel-helper pve-kernel-helper"
)

// IsInstaller reports whether a package installs GRUB for one type of firmware, as grub-pc does for BIOS.
func IsInstaller(name string) bool {
	return name == biosPackage || efiTarget(name) != "" || slices.Contains(strings.Fields(otherInstallers), name)
}

func efiTarget(name string) string {
	return map[string]string{"grub-efi-amd64": "x86_64-efi", "grub-efi-arm64": "arm64-efi"}[name]
}

// FindSetup returns GRUB's setup on a host with the given packages, or the reason why golem could not reinstall an older GRUB.
func FindSetup(h *host.Host, installed []string) (_ *Setup, whyNot string) {
	root, s := rootfs.Root(h.Root), &Setup{}
	if isContainer(root) {
		return s, ""
	}
	for _, name := range installed {
		switch {
		case name == biosPackage && !findsItsOwnDisk(root):
			s.Disks = readDisks(root)
		case efiTarget(name) != "" && root.Lacks("/usr/lib/grub/grub-multi-install"): // Ubuntu uses this script to write several EFI partitions
			if !root.Lacks(efiDir) {
				s.EFITarget, s.EFIFlags = efiTarget(name), readEFIFlags(root)
			}
		case IsInstaller(name):
			return nil, "golem does not know where " + name + " installs GRUB"
		}
	}
	if whyNot = s.Obstacle(h); whyNot != "" {
		return nil, whyNot
	}
	return s, ""
}

// CheckDisks refuses an upgrade of grub-pc if one of its disks is missing: its script would write the other disks, and then fail.
func CheckDisks(h *host.Host, upgraded []string) error {
	root := rootfs.Root(h.Root)
	if !slices.Contains(upgraded, biosPackage) || isContainer(root) || findsItsOwnDisk(root) {
		return nil
	}
	for _, d := range readDisks(root) {
		if root.Lacks(d.Name) {
			return phrases.WithHint("grub-pc would install GRUB on "+host.Quoted(d.Name)+", which does not exist",
				"choose the disks with dpkg-reconfigure grub-pc, or add --exclude 'grub*'")
		}
	}
	return nil
}

// Obstacle returns the reason why an older GRUB must not be installed now, or "".
func (s *Setup) Obstacle(h *host.Host) string {
	root := rootfs.Root(h.Root)
	installs := len(s.Disks) > 0 || s.EFITarget != ""
	switch {
	case installs && (isContainer(root) || h.IsAhead()):
		return "golem does not install GRUB from a container or chroot"
	case hasSecureBoot(root) && !isContainer(root):
		return secureBootIsOn + ", and may refuse an older GRUB"
	case len(s.Disks) > 0 && !slices.Equal(s.Disks, readDisks(root)):
		return "GRUB's disks are no longer those that the upgrade wrote"
	case s.EFITarget != "" && root.Lacks(efiDir):
		return "the EFI partition is not mounted on /boot/efi"
	}
	return ""
}

// Installs returns the grub-install commands that an upgrade or rollback ran. It detects them by the modules that
// grub-install first copies to /boot/grub. The callback must report whether anything at or below a path changed.
func (s *Setup) Installs(wrote func(at string) bool) (all [][]string) {
	if wrote(Dir + "/" + biosTarget) {
		for _, d := range s.Disks {
			all = append(all, []string{"grub-install", "--target=" + biosTarget, "--force", "--no-floppy", d.Name})
		}
	}
	if s.EFITarget != "" && wrote(Dir+"/"+s.EFITarget) {
		all = append(all, append([]string{"grub-install", "--target=" + s.EFITarget}, s.EFIFlags...))
	}
	return all
}

// CanUpdateMenu reports whether update-grub has a menu to write, and can find the host's disks.
func CanUpdateMenu(h *host.Host) bool {
	root := rootfs.Root(h.Root)
	hasMenu := !root.Lacks(MenuFile) && !root.Lacks("/usr/sbin/update-grub")
	return hasMenu && !isContainer(root) && !h.IsAhead()
}

func findsItsOwnDisk(root rootfs.Root) bool {
	return debconfAnswer(root, "grub-pc/cloud_style_installation") == "true"
}

// readDisks returns the disks that grub-pc's script writes. It writes none unless GRUB was installed before.
func readDisks(root rootfs.Root) (all []Disk) {
	if root.Lacks(Dir+"/"+biosTarget) && root.Lacks(Dir+"/core.img") {
		return nil
	}
	for name := range strings.FieldsSeq(debconfAnswer(root, "grub-pc/install_devices")) {
		name = strings.TrimSuffix(name, ",")
		all = append(all, Disk{name, diskID(root.Path(name))})
	}
	return all
}

// diskID returns the GUID of a disk's GPT, or else the signature in its MBR; "" if the disk cannot be read.
func diskID(device string) string {
	f, err := os.Open(device)
	if err != nil {
		return ""
	}
	defer f.Close()
	const sector, signatureAt, guidAt = 512, 440, 512 + 56
	head := make([]byte, 2*sector)
	if _, err := f.ReadAt(head, 0); err != nil {
		return ""
	}
	if strings.HasPrefix(string(head[sector:]), "EFI PART") {
		return hex.EncodeToString(head[guidAt : guidAt+16])
	}
	return hex.EncodeToString(head[signatureAt : signatureAt+4])
}

func readEFIFlags(root rootfs.Root) (flags []string) {
	if debconfAnswer(root, "grub2/force_efi_extra_removable") == "true" {
		flags = append(flags, "--force-extra-removable")
	}
	if debconfAnswer(root, "grub2/update_nvram") == "false" {
		flags = append(flags, "--no-nvram")
	}
	return flags
}

// debconfAnswer reads an answer directly from debconf's database file, because debconf's programs may be half upgraded.
func debconfAnswer(root rootfs.Root, question string) string {
	_, rest, _ := strings.Cut("\n"+root.Read("/var/cache/debconf/config.dat"), "\nName: "+question+"\n")
	stanza, _, _ := strings.Cut(rest, "\n\n")
	return dpkg.Fields(stanza)["Value"]
}
