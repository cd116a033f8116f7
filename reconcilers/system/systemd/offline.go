package systemd

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/unitfiles"
)

// This file stands in for systemd on a host that is not booted (docs/design/images.md). No unit runs there. golem reads units from their
// files, and systemctl only reads and changes their links.

// linkVerbs are the commands of systemctl that work without systemd.
var linkVerbs = []string{"enable", "disable", "mask", "unmask"}

// generatedTypes are the types of unit that usually have no file before the boot.
var generatedTypes = []string{"mount", "automount", "swap", "device", "slice"}

// offline adapts a call of systemctl to a host that is not booted. In a file tree it skips init scripts, because
// systemctl would run the tree's programs for them.
func offline(h *host.Host, c host.Command) host.Command {
	c.Env = append(slices.Clone(c.Env), "SYSTEMD_OFFLINE=1")
	if h.BootState() == host.FileTree {
		c.Argv, c.Env = slices.Insert(slices.Clone(c.Argv), 1, "--root="+h.Root), append(c.Env, "SYSTEMCTL_SKIP_SYSV=1")
	}
	return c
}

// LacksSystemctl reports whether the program that changes links is missing. That is the builder's for a file tree.
func LacksSystemctl(h *host.Host) bool {
	_, err := exec.LookPath("systemctl")
	return err != nil && h.Exec == nil
}

func rootOf(h *host.Host) rootfs.Root {
	real, _ := filepath.EvalSymlinks(h.Root) // the root is open, so it exists
	return rootfs.Root(cmp.Or(real, h.Root))
}

// readFromFiles returns units as their files describe them. It omits their relations, which matter only for starts and stops.
func readFromFiles(h *host.Host, names []string) (all []*Unit) {
	if len(names) == 0 {
		return nil
	}
	h.Trace.Lose(host.ErrText("units are read from their files"))
	root := rootOf(h)
	index := unitfiles.ReadPermanent(root)
	for _, name := range names {
		file := index.Unit(name)
		u := &Unit{
			Name: name, ID: file.ID, Names: append([]string{file.ID}, file.Aliases...), Load: "loaded", Active: "inactive", Sub: "dead",
			Fragment: file.File, Type: file.Value("Type"), RemainAfterExit: file.IsOn("RemainAfterExit"), RefuseStart: file.IsOn("RefuseManualStart"),
		}
		u.CanReload = u.Suffix() == "mount" || u.Type == "notify-reload" || len(file.Values("ExecReload", "PropagatesReloadTo")) > 0
		script := "/etc/init.d/" + strings.TrimSuffix(u.ID, ".service")
		switch {
		case file.Masked:
			u.Load, u.File, u.Fragment = "masked", "masked", os.DevNull
		case file.File != "":
		case u.Suffix() == "service" && !root.Lacks(script):
			u.File, u.Source, u.CanReload = "generated", script, true
		case slices.Contains(generatedTypes, u.Suffix()):
			u.File, u.Source = "generated", host.Fstab
		default:
			u.Load = "not-found"
		}
		all = append(all, u)
	}
	return all
}

// StartsAtBoot reports whether a unit is enabled, or whether the next boot starts it for another reason: as a dependency, or
// through its socket.
func StartsAtBoot(h *host.Host, u *Unit) bool {
	if u.File == "enabled" {
		return true
	}
	index := unitfiles.ReadPermanent(rootOf(h))
	for id := range index.Boot() {
		if id == u.ID || (Suffix(id) == "socket" && index.Triggered(index.Unit(id)).ID == u.ID) {
			return true
		}
	}
	return false
}
