package mount

import (
	"net/netip"
	"strings"
)

// program returns the program without which the file system cannot be mounted. The kernel mounts a network's file
// system by itself only if it is told the server's address.
func (sp spec) program() string {
	server, _, _ := strings.Cut(strings.TrimPrefix(sp.source, "//"), "/")
	_, notAnAddress := netip.ParseAddr(server)
	hasAddress := strings.Contains(sp.options, "addr=") || strings.Contains(sp.options, "ip=")
	switch sp.typ {
	case "nfs", "nfs4":
		if !hasAddress {
			return "mount." + sp.typ
		}
	case "cifs":
		needsLookup := notAnAddress != nil && !hasAddress
		if needsLookup || strings.Contains(sp.options, "credentials=") {
			return "mount.cifs"
		}
	case "glusterfs":
		return "mount.glusterfs"
	case "fuse.sshfs":
		return "sshfs"
	}
	return "mount"
}
