package uses

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// ClosedMounts returns the mount points that golem cannot search, each with the reason: network file systems, and
// unmounted entries of /etc/fstab. It does not access any of them.
func ClosedMounts(w *port.World) map[string]string {
	v, all := newView(w, Going{}), map[string]string{}
	for at, kind := range v.disks.types {
		if slices.Contains(remoteTypes, kind) {
			all[at] = "it is on a network file system"
		}
	}
	if w.Host.Root != "/" || len(v.disks.types) == 0 {
		return all
	}
	const notMounted = "its disk is not mounted"
	for at, kind := range v.disks.types {
		if kind == "autofs" {
			all[at] = notMounted
		}
	}
	for _, entry := range v.fstab() {
		if !path.IsAbs(entry.Target) || strings.HasSuffix(entry.Type, "tmpfs") {
			continue
		}
		if _, at := v.resolve(entry.Target); at != "/" && v.disks.types[at] == "" {
			all[at] = notMounted
		}
	}
	return all
}
