package host

import (
	"strconv"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/linux"
)

// Types of file systems that have neither modes nor owners of their own (linux/magic.h).
const (
	exfatMagic = 0x2011bab0
	ntfsMagic  = 0x5346544e
	ntfs3Magic = 0x7366746e
	fuseBlock  = 0x65735546 // FUSE file systems, like ntfs-3g
)

// KeepsModes reports whether a path's file system stores modes and owners. FAT, as on /boot/efi, silently ignores a chmod.
func (h *Host) KeepsModes(path string) bool {
	f, err := h.OpenAt(path)
	if err != nil {
		return true // a later write reports the error
	}
	defer f.Close()
	var st unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &st) != nil {
		return true
	}
	switch int64(st.Type) & 0xffffffff {
	case linux.MSDOS_SUPER_MAGIC, exfatMagic, ntfsMagic, ntfs3Magic, fuseBlock:
		return false
	}
	return true
}

// EvenOut returns the wanted state of a path. On a file system like FAT, which stores no modes or owners, it substitutes
// the current mode and owner, so that they do not count as a difference.
func (h *Host) EvenOut(path string, want, now Node) Node {
	existsWithSameType := now.Type == want.Type && now.Type != Absent
	if !existsWithSameType || MetaDiffers(now, want) == "" || h.KeepsModes(path) {
		return want
	}
	want.Mode, want.UID, want.GID = now.Mode, now.UID, now.GID
	return want
}

// ModeText formats a mode as four octal digits.
func ModeText(mode int) string { return strconv.FormatInt(int64(mode|0o10000), 8)[1:] }
