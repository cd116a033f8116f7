package sshd

import (
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/passwd"
)

// UnsafePath returns the path for whose owner or mode StrictModes ignores a user's key file, or "". sshd looks at the
// file and at its directories up to the user's home, after it has resolved links.
func UnsafePath(root rootfs.Root, keyFile, user string, uid int, home string) string {
	keyFile, home = root.Real(keyFile), root.Real(home)
	for _, p := range append([]string{keyFile}, host.Ancestors(keyFile)...) {
		var st unix.Stat_t
		if unix.Stat(root.Path(p), &st) != nil {
			continue
		}
		isForeign := st.Uid != 0 && int(st.Uid) != uid
		isOpen := st.Mode&0o002 != 0 || (st.Mode&0o020 != 0 && !isOnlyMember(root, user, uid, int(st.Gid)))
		if isForeign || isOpen {
			return p
		}
		if p == path.Clean(home) {
			break
		}
	}
	return ""
}

// isOnlyMember reports whether a group has one user and no other. Debian's sshd lets only such a group write to the user's keys.
func isOnlyMember(root rootfs.Root, user string, uid, gid int) bool {
	var members []string
	for line := range strings.SplitSeq(root.Read(passwd.GroupFile), "\n") {
		if line != "" && passwd.Number(line, passwd.GroupGID) == gid {
			members = append(members, passwd.Members(line)...)
		}
	}
	for line := range strings.SplitSeq(root.Read(passwd.PasswdFile), "\n") {
		if line == "" || passwd.Number(line, passwd.PasswdGID) != gid {
			continue
		}
		if passwd.Number(line, passwd.PasswdUID) != uid {
			return false
		}
		members = append(members, user)
	}
	return slices.Equal(slices.Compact(members), []string{user})
}
