// Package mountinfo parses the kernel's table of mounts (proc_pid_mountinfo(5)), and /etc/fstab.
package mountinfo

import (
	"slices"
	"strings"
)

// Path is the mount table of the calling process.
const Path = "/proc/self/mountinfo"

// A Mount is one line of the mount table. Paths are unescaped.
type Mount struct {
	Device string // major:minor
	Root   string // the directory of the file system that is mounted
	At     string // the mount point
	Type   string // with its subtype, like "fuse.sshfs"
	Source string // may be empty
	// Options are those of this mount, and SuperOptions those of the file system.
	Options, SuperOptions []string
}

// Parse returns the mounts in the table's order: a later one hides an earlier one at the same place. It skips incomplete lines.
func Parse(table string) []Mount {
	var all []Mount
	for line := range strings.SplitSeq(table, "\n") {
		ofMount, ofSystem, _ := strings.Cut(line, " - ")
		own, system := strings.Split(ofMount, " "), strings.Split(ofSystem, " ") // not Fields: the source may be empty
		if len(own) < 6 || len(system) < 3 {
			continue
		}
		m := Mount{
			Device: own[2], Root: Unescape(own[3]), At: Unescape(own[4]), Options: strings.Split(own[5], ","),
			Type: system[0], Source: Unescape(system[1]),
		}
		for option := range strings.SplitSeq(system[2], ",") {
			m.SuperOptions = append(m.SuperOptions, Unescape(option))
		}
		all = append(all, m)
	}
	return all
}

// Writable reports whether both the mount and its file system accept writes.
func (m Mount) Writable() bool {
	return slices.Contains(m.Options, "rw") && !slices.Contains(m.SuperOptions, "ro") && !slices.Contains(m.SuperOptions, "emergency_ro")
}

var escapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\043`, "#", `\134`, `\`)

// Unescape decodes the octal escapes in a field of the mount table, /etc/fstab or /proc/swaps.
func Unescape(field string) string { return escapes.Replace(field) }
