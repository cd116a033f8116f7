// Package mount implements the kinds "mount" and "swap", which manage mounted file systems and active swap space.
//
// Both generate an `fstab` glyph, applied first, for their line in /etc/fstab. It manages only that line, so other glyphs
// can edit the file too.
//
//   - kind.go declares, reads and validates the arguments of mount.
//   - mount.go plans a mount, settle.go checks it against the changes planned before it, and enact.go applies it.
//   - file_bind.go has the parts that differ for a bind mount of a file.
//   - table.go reads the kernel's mount table. busy.go finds a mount's users, and memory.go the files that an unmount loses.
//   - options.go compares options by their meaning, and remount.go changes them.
//   - reboot.go undoes a mount that the boot made after a power cut during a run.
//   - swap.go implements swap, and swap_options.go its priority and discard options.
package mount

import (
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// MountKind defines the scroll's `mount` block, which mounts a file system now and at boot.
var MountKind = port.Kind{
	Sort: port.MountSort, Serves: true,
	Keeps: func(g *scrolls.Glyph) []string { return []string{mountArgumentsOf(g.Attrs).target} },
	Kind: scrolls.Kind{
		Name: "mount", Version: 1, LabelAttr: "target",
		Doc: "A file system that is mounted: now, and at boot. golem mounts it, and declares its line in `/etc/fstab`, which stands " +
			"in the plan as a `fstab`. golem creates the directory if it is missing. An existing directory must be empty, since the " +
			"file system would hide what is in it. In a file tree, golem writes only the line. When you remove the glyph from the " +
			"scroll, golem unmounts the file system, and restores the line and the directory. A file system that was mounted " +
			"before golem stays mounted. So does one that a program still uses.",
		Attrs: []scrolls.Attr{
			{Name: "target", Type: cty.String, Doc: "The absolute path of the directory to mount it on, or of the file for a bound file. Defaults to the label."},
			{
				Name: "source", Type: cty.String, Exposed: scrolls.InArguments, Required: true,
				Doc: "What to mount, as in `/etc/fstab`: a device, `LABEL=data`, `UUID=…`, `server:/export`, or `tmpfs`.",
			},
			{Name: "type", Type: cty.String, Exposed: scrolls.InArguments, Default: "`auto`", Doc: "The type of the file system, like `ext4`."},
			{
				Name: "options", Type: cty.String, Exposed: scrolls.InArguments, Default: "`defaults`",
				Doc: "The mount options, separated by commas, like `noatime,nofail`.",
			},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{mountArgumentsOf(a).target} },
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			args := mountArgumentsOf(a)
			if args.typ == "swap" {
				return []scrolls.Problem{{
					Attr: "type", Summary: "Swap space cannot be mounted",
					Detail: "Declare it as a swap, like swap \"/swapfile\" { size = \"2G\" }.",
				}}
			}
			return append(checkMountPoint(args.target), file.FstabKind.Check(a)...)
		},
		Brings: func(a scrolls.Attrs) []scrolls.Brought {
			return []scrolls.Brought{{Kind: file.FstabKind.Name, Attrs: a}}
		},
	},
	Traits: mountTraits,
}

// mountArguments are the arguments of a mount glyph, or of the fstab glyph that it generates, without defaults.
type mountArguments struct{ target, source, typ, options string }

func mountArgumentsOf(a scrolls.Attrs) mountArguments {
	return mountArguments{
		target:  port.Str(a, "target"),
		source:  port.Str(a, "source"),
		typ:     port.Str(a, "type"),
		options: port.Str(a, "options"),
	}
}

// checkMountPoint validates a mount's target. It also accepts system directories like /dev/shm: golem may change the options
// of their mounts, and it never hides files under a new mount.
func checkMountPoint(target string) []scrolls.Problem {
	switch {
	case target == "/":
		return []scrolls.Problem{{Attr: "target", Summary: "Path is protected", Detail: "golem does not mount the root. " +
			"Declare its options for the next boot as fstab \"/\". Perhaps a variable in the path is empty."}}
	case isSystems(target) && path.Clean(target) == target && !strings.ContainsRune(target, 0):
		return nil
	}
	return host.CheckPath("target", target)
}

// hasOption reports whether a comma-separated list of options contains any of names.
func hasOption(options string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(","+options+",", ","+name+",") })
}
