package mount

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// On a host that is not booted, golem writes the line in /etc/fstab, and the boot does the rest. This file has the steps
// before that boot, and tells afterwards whether a mount or swap space is golem's.

// wantAtBoot plans a mount on a host that is not booted. Outside a file tree it creates a missing mount point, because
// a directory that the boot creates would outlast the undo.
func wantAtBoot(w *port.World, v single.View[Mount], t single.Target[Mount]) (single.Target[Mount], error) {
	t.Reason, t.RunsPrograms = "mounted at boot", false
	n, err := w.Look(v.Resource)
	lacksMountPoint := err == nil && n.Type == host.Absent
	if lacksMountPoint && w.Host.IsAhead() && !isSystems(v.Resource) {
		t.To = Mount{Source: specOf(v.Glyph).source}
	}
	return t, err
}

// isOnlyMountPoint reports whether a state is that of wantAtBoot: the mount point exists, and nothing is mounted yet.
func isOnlyMountPoint(m Mount) bool { return m.Source != "" && !m.is() }

// enactMountPoint creates a mount point, or undoes that.
func enactMountPoint(b *replace.Batch, c single.Change[Mount]) error {
	if c.Undo || !isOnlyMountPoint(c.To) {
		return restoreMountPoint(b, c)
	}
	return makeMountPoint(b, c.Resource, c.To)
}

// wasMountedAtBoot reports whether golem recorded a mount before a boot that has mounted it since.
func wasMountedAtBoot(w *port.World, v single.View[Mount]) bool {
	if v.Old == nil || v.Found.is() || v.OnlyLayer().Changed {
		return false
	}
	old := specOf(v.Old)
	return !hasOption(old.options, "noauto", "x-systemd.automount") && v.Now.holds(w, v.Resource, old)
}

// isMountedByOwnLine reports whether the boot mounted a file system only because golem added its line. systemd mounts
// some of the system's directories without one.
func isMountedByOwnLine(w *port.World, v single.View[Mount]) bool {
	return wasMountedAtBoot(w, v) && !isSystems(v.Resource) && hasAddedLine(w, mountArgumentsOf(v.Old.Attrs).target)
}

// wasUsedAtBoot reports whether golem recorded swap space before a boot that has put it to use since.
func wasUsedAtBoot(v single.View[Swap]) bool {
	wasLeftUnused := v.Old != nil && !v.Found.Used && !v.OnlyLayer().Changed
	return wasLeftUnused && v.Now.Used
}

func isUsedByOwnLine(w *port.World, v single.View[Swap]) bool {
	return wasUsedAtBoot(v) && v.Found.Size == v.Now.Size && hasAddedLine(w, swapArgumentsOf(v.Old.Attrs).path)
}

func isUsedByOtherLine(w *port.World, v single.View[Swap]) bool {
	return wasUsedAtBoot(v) && !isUsedByOwnLine(w, v)
}

// hasAddedLine reports whether /etc/fstab had no line for a mount point or swap space before golem's.
func hasAddedLine(w *port.World, target string) bool {
	record := w.Record(port.PathSort, host.Fstab)
	key := file.FstabKind.KeyOf(scrolls.Attrs{"target": target})
	return record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool {
		var line struct {
			Added bool `json:"added"`
		}
		return l.Key == key && json.Unmarshal(l.Inverse, &line) == nil && line.Added
	})
}

// undeclareSwapAtBoot plans the removal of swap space on a host that is not booted. It removes a file that golem made while
// the host ran.
func undeclareSwapAtBoot(v single.View[Swap]) single.Target[Swap] {
	const reason = "not used at boot any more"
	layer := v.OnlyLayer()
	hasMadeFile := layer != nil && layer.Changed && v.Found.Size == 0
	if !hasMadeFile || v.Now.Size == 0 {
		return single.Target[Swap]{Forget: true, Reason: reason}
	}
	return single.Target[Swap]{Effect: port.EffectDelete, Reason: reason + ", and its file removed", Touches: []string{v.Resource}}
}

// removeSwapFile is Enact for a host that is not booted. There golem creates no swap file: the next apply after a boot does.
func removeSwapFile(w *port.World, c single.Change[Swap], now Swap) error {
	if c.To.Size > 0 && now.Size == 0 {
		c.Step.Stays = "its file is gone until the first apply after the boot"
	}
	if c.To.Size > 0 || now.Size == 0 {
		return nil
	}
	return host.Remove(w.Dirs, c.Resource)
}
