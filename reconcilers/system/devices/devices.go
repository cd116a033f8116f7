// Package devices finds the device or file that the first field of /etc/fstab names.
package devices

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// tags maps each tag of fstab(5), like LABEL, to the directory in /dev/disk that holds udev's links for it.
var tags = map[string]string{
	"LABEL": "by-label", "UUID": "by-uuid", "PARTLABEL": "by-partlabel", "PARTUUID": "by-partuuid", "ID": "by-id",
}

// Resolve returns the device or file that a mount's source names, following symlinks, even those that are only planned so
// far. A source that is not a path, like "tmpfs", is returned unchanged.
func Resolve(w *port.World, source string) string {
	tag, value, _ := strings.Cut(source, "=")
	if tags[tag] != "" {
		value = strings.Trim(value, `"`)
		link := path.Join("/dev/disk", tags[tag], strings.NewReplacer(" ", `\x20`, "/", `\x2f`).Replace(value))
		return realPath(w, linkOrProbed(w, link, tag+"="+value))
	}
	if !strings.HasPrefix(source, "/") {
		return source
	}
	return realPath(w, source)
}

// linkOrProbed returns udev's link to a device if it exists, and otherwise probes the devices with findfs, as mount does.
// A host may lack udev, and a new file system gets its link only after a moment.
func linkOrProbed(w *port.World, link, tagged string) string {
	if exists(w, link) || !w.Host.IsUp() {
		return link
	}
	out, err := w.Host.Query(context.Background(), w.Timeout, "findfs", tagged)
	if found := strings.TrimSpace(string(out.Stdout)); err == nil && strings.HasPrefix(found, "/") {
		return found
	}
	return link // findfs fails if there is no such device
}

func realPath(w *port.World, name string) string {
	at, err := w.Resolve(name, true)
	if err != nil {
		return name
	}
	return at.Real
}

func exists(w *port.World, name string) bool {
	n, err := w.Look(realPath(w, name))
	return err == nil && n.Type != host.Absent
}

// Missing reports whether a source names a device or a path that the host lacks at this point of the run.
func Missing(w *port.World, source string) bool {
	real := Resolve(w, source)
	return strings.HasPrefix(real, "/") && !strings.HasPrefix(source, "//") && !exists(w, real)
}

// IsRemote reports whether a file system type is backed by a server or a FUSE program.
func IsRemote(typ string) bool {
	prefixes := []string{"nfs", "cifs", "smb", "fuse", "ceph", "glusterfs", "9p", "virtiofs", "davfs", "sshfs"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(typ, prefix) })
}
