package configtest

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/host/rootfs"
)

// fstabFault returns the first finding of findmnt that would break a boot. findmnt's own verdict does not fit: it rejects
// mount points that systemd would create and lines with nofail, and it only warns of a missing device.
func fstabFault(root rootfs.Root, out host.Output) string {
	byTarget := map[string][]mountinfo.FstabEntry{} // swap lines share the target "none"
	for _, entry := range mountinfo.ParseFstab(root.Read(host.Fstab)) {
		byTarget[entry.Target] = append(byTarget[entry.Target], entry)
		if option := unknownOption(root, entry.Type, entry.Options); option != "" && isRequiredAtBoot(entry) {
			return fmt.Sprintf("%s: %s has no option %q", entry.Target, entry.Type, option)
		}
	}
	for line := range strings.Lines(string(out.Stdout) + "\n" + string(out.Stderr)) {
		if strings.Contains(line, "parse error at") {
			return line
		}
	}
	// With --verbose, findmnt prints the target of every entry in order, each followed by its findings.
	target, isRequired := "", false
	for line := range strings.Lines(string(out.Stdout)) {
		_, finding, isFinding := strings.Cut(strings.TrimSpace(line), "] ")
		if !isFinding {
			target, isRequired = strings.TrimSpace(line), false
			if entries := byTarget[target]; len(entries) > 0 {
				isRequired, byTarget[target] = isRequiredAtBoot(entries[0]), entries[1:]
			}
		} else if isRequired && preventsMount(finding) {
			return target + ": " + finding
		}
	}
	return ""
}

func isRequiredAtBoot(entry mountinfo.FstabEntry) bool {
	return !slices.ContainsFunc(strings.Split(entry.Options, ","), func(option string) bool {
		return option == "nofail" || option == "noauto" || option == "x-systemd.automount"
	})
}

// preventsMount reports whether a finding of findmnt means that the entry cannot be mounted.
func preventsMount(finding string) bool {
	if declared, onDisk, differs := strings.Cut(finding, " does not match with on-disk "); differs {
		isCompatible := declared == "ext4" && (onDisk == "ext2" || onDisk == "ext3")
		return !isCompatible
	}
	return containsAny(finding, []string{"required source", "unreachable source: /dev/", "unsupported source tag"})
}

// commonOptions are the options that mount(8) handles itself, each also with "no" in front.
const commonOptions = "defaults auto fail user users owner group comment _netdev loop offset sizelimit encryption uhelper helper " +
	"exec suid dev atime diratime relatime strictatime lazytime symfollow iversion mand sub silent loud bind rbind move remount " +
	"shared rshared slave rslave private rprivate unbindable runbindable context fscontext defcontext rootcontext seclabel"

// unknownOption returns the first option of a line in fstab that the kernel does not know; "" for none. findmnt tests no options.
// It asks only about file systems that have no mount helper, and whose module is loaded already.
func unknownOption(root rootfs.Root, fsType, options string) string {
	hasNoHelper := slices.Contains([]string{"ext2", "ext3", "ext4", "xfs", "btrfs", "tmpfs"}, fsType)
	isPlain := !strings.Contains(options, `"`) && !strings.Contains(options, "bind")
	if !hasNoHelper || !isPlain || !strings.Contains(root.Read("/proc/filesystems"), "\t"+fsType+"\n") {
		return ""
	}
	common := strings.Fields(commonOptions)
	for option := range strings.SplitSeq(options, ",") {
		name, _, _ := strings.Cut(option, "=")
		isExtension := strings.HasPrefix(strings.ToLower(name), "x-") || strings.HasPrefix(name, "verity.")
		isForMount := name == "" || isExtension || slices.Contains(common, strings.TrimPrefix(name, "no"))
		if !isForMount && kernelLacksOption(fsType, option) {
			return name
		}
	}
	return ""
}
