// Package mounts keeps what is mounted now: the kinds mount and swap.
//
// Both declare their line in /etc/fstab as a glyph of the kind fstab, which stands before them. So that line is a layer on
// the file, beside those of others.
//
//   - mount.go decides what becomes of a mount, settle.go checks that in the order of the run, and enact.go does it.
//   - table.go reads what the kernel has mounted, busy.go says who uses it, and memory.go what an unmount would lose.
//   - options.go compares options by their meaning, and remount.go changes them.
//   - reboot.go undoes what the boot after a power cut has mounted.
//   - swap.go is the kind swap, and swapoptions.go has its priority and its discards.
package mounts

import (
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/paths"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// MountKind is the kind "mount".
var MountKind = port.Kind{
	Sort: port.MountSort, Serves: true,
	Keeps: func(g *scrolls.Glyph) []string { return []string{port.Str(g.Attrs, "target")} },
	Kind: scrolls.Kind{
		Name: "mount", Version: 1, LabelAttr: "target",
		Doc: "A file system that is mounted: now, and at boot. golem mounts it, and declares its line in `/etc/fstab`, which stands " +
			"in the plan as a `fstab`. golem creates the directory if it is missing. An existing directory must be empty, since the " +
			"file system would hide what is in it. In a file tree, golem writes only the line. When you remove the glyph from the " +
			"scroll, golem unmounts the file system, and restores the line and the directory. A file system that was mounted " +
			"before golem stays mounted. So does one that a program still uses.",
		Attrs: []scrolls.Attr{
			{Name: "target", Type: cty.String, Doc: "The absolute path of the directory to mount it on. Defaults to the label."},
			{Name: "source", Type: cty.String, Exposed: scrolls.InArguments, Required: true, Doc: "What to mount, as in `/etc/fstab`: a device, `LABEL=data`, `UUID=…`, `server:/export`, or `tmpfs`."},
			{Name: "type", Type: cty.String, Exposed: scrolls.InArguments, Default: "`auto`", Doc: "The type of the file system, like `ext4`."},
			{Name: "options", Type: cty.String, Exposed: scrolls.InArguments, Default: "`defaults`", Doc: "The mount options, separated by commas, like `noatime,nofail`."},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{port.Str(a, "target")} },
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			if port.Str(a, "type") == "swap" {
				return []scrolls.Problem{{Attr: "type", Summary: "Swap space is no file system", Detail: "Declare it as a swap, like swap \"/swapfile\" { size = \"2G\" }."}}
			}
			return append(checkMountPoint(port.Str(a, "target")), paths.FstabKind.Check(a)...)
		},
		Brings: func(a scrolls.Attrs) []scrolls.Brought {
			return []scrolls.Brought{{Kind: paths.FstabKind.Name, Attrs: a}}
		},
	},
}

// checkMountPoint takes the system's own directories, too: golem may set the options of what is mounted there, and it hides no
// files under a new mount.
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

// hasOption says whether one of some options is among those of a mount.
func hasOption(options string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(","+options+",", ","+name+",") })
}
