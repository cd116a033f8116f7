package mount

import (
	"context"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
)

// Settle is one of single.Hooks. It checks a mount's source, its directory and the processes that use it. These
// checks come late in planning, because earlier changes in the plan may affect all three.
func (mounts) Settle(ctx context.Context, w *port.World, v single.View[Mount], t single.Target[Mount], _ *single.Target[Mount]) (single.Target[Mount], error) {
	defer w.Dirs.Close() // open directories would keep the file system in use
	isUnchanged := t.To == v.Now || t.To.sameAs(v.Now)
	if t.Forget || isUnchanged {
		return t, nil
	}
	var err error
	if len(v.Set) > 0 {
		if t, err = settleFile(w, v, t); err == nil && t.To.is() {
			t, err = settleMount(w, v, t)
		}
	} else if !v.Now.OnFile { // no program keeps golem from unmounting a file
		t, err = settleUnmount(w, v, t)
	}
	unmountsOld := !t.Forget && v.Old != nil && v.Now.is()
	if err != nil || !unmountsOld {
		return t, err
	}
	file, err := fileInMemory(w, v.Resource, specOf(v.Old))
	if file != "" {
		t.Irreversible = []string{"its files exist only in memory and are lost, like " + host.Quoted(file)}
	}
	return t, err
}

// mayStillChange reports whether the host may look different by the time this change is applied: golem is only
// planning, and an earlier planned change runs a program with unpredictable effects.
func mayStillChange(w *port.World) bool { return w.AfterPrograms && !w.Applying }

// settleUnmount cancels the unmount of a file system that is in use.
func settleUnmount(w *port.World, v single.View[Mount], t single.Target[Mount]) (single.Target[Mount], error) {
	by, process, err := users(w, v.Resource, specOf(v.Glyph))
	switch {
	case err != nil || by == "":
	case process && mayStillChange(w):
		t.Unsure = true
		t.AddNote("it stays mounted if " + by + " then")
	default:
		t = single.Target[Mount]{Forget: true, Reason: "it stays mounted, since " + by + "; unmount it yourself: umount " + v.Resource}
	}
	return t, err
}

func refusal(attr, summary, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
}

// settleMount refuses a new mount that would fail, hide files, or replace a mount that somebody else made.
func settleMount(w *port.World, v single.View[Mount], t single.Target[Mount]) (single.Target[Mount], error) {
	want := specOf(v.Glyph)
	if err := checkTarget(w, v, t.To); err != nil {
		return t, err
	}
	if key := directoryAbove(w, v); key != "" && v.First() {
		return t, refusal("target", "Directory is declared before its mount",
			"the mount would hide the owner and mode of %s. Put the mount first, and the directory after it", key)
	} else if key != "" {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "target", Message: fmt.Sprintf(
			"The mount hides the owner and mode of %s until the next apply. Put the mount first, and the directory after it.", key)})
	}
	if !slices.Contains(deviceless, want.typ) && devices.Missing(w, want.source) {
		t.Unknown = &port.Unknown{
			Subject: "source", Err: refusal("source", "Device does not exist", "there is no %s on this host", want.source),
			From: mayMakeDevice,
		}
	}
	return t, nil
}

// mayMakeDevice reports whether an earlier planned change runs programs that may create a missing device or file.
func mayMakeDevice(earlier *port.Turn) bool { return earlier.RunsPrograms && len(earlier.Set) > 0 }

// checkTarget refuses a target on which golem cannot make the planned mount at this point of the run.
func checkTarget(w *port.World, v single.View[Mount], to Mount) error {
	target := host.Quoted(v.Resource)
	at, err := w.Resolve(v.Resource, true)
	if err != nil {
		return err
	}
	if at.Real != v.Resource {
		return refusal("target", "Mount point is behind a symbolic link", "%s leads to %s, through a link. Write that", target, host.Quoted(at.Real))
	}
	if v.Now.is() {
		if v.Old == nil || !v.Now.comesFrom(w, v.Resource, specOf(v.Old)) {
			return refusal("target", "Mount point is already in use", "%s has %s (%s) mounted on it, and golem did not do that. Unmount it first",
				target, host.Quoted(v.Now.Source), v.Now.Type)
		}
	}
	if to.OnFile {
		return checkFileTarget(w, v)
	}
	if v.Now.is() && !v.Now.OnFile {
		by, process, err := users(w, v.Resource, specOf(v.Old))
		if err == nil && by != "" && !(process && mayStillChange(w)) {
			return refusal("source", "Mount is in use", "%s has to be unmounted first, and %s", target, by)
		}
		return err
	}
	switch n, err := w.Look(v.Resource); {
	case err != nil:
		return err
	case n.Type != host.Dir && n.Type != host.Absent:
		return refusal("target", "Not a directory", "%s is %s", target, n.Type.Noun())
	}
	switch file, err := hidden(w, v.Resource); {
	case err != nil || file == "":
		return err
	case !isOnHost(w, file):
		return refusal("target", "Directory is not empty", "a glyph above creates %s, and the mount would hide that. Put the mount first", host.Quoted(file))
	case isSystems(v.Resource):
		return refusal("target", "Directory is not empty", "%s is in it, and the mount would hide that from the running system. "+
			"Declare a fstab in place of the mount: that mounts it at the next boot", host.Quoted(file))
	default:
		return refusal("target", "Directory is not empty", "%s is in it, and the mount would hide that. Move it away first", host.Quoted(file))
	}
}

// isOnHost reports whether a path exists before the run.
func isOnHost(w *port.World, file string) bool {
	n, err := w.Lstat(file)
	return err != nil || n.Type != host.Absent
}

// directoryAbove returns the key of an earlier glyph that sets the mount point's owner or mode, or "".
func directoryAbove(w *port.World, v single.View[Mount]) string {
	for _, key := range w.Claims(v.Resource) {
		g := w.InForce(key)
		isEarlierInPlan := g != nil && !w.Applying && w.Before(key, v.Glyph.Key)
		if isEarlierInPlan && setsOwnerOrMode(g) {
			return string(key)
		}
	}
	return ""
}

func setsOwnerOrMode(g *scrolls.Glyph) bool {
	return g.Attrs["owner"] != nil || g.Attrs["group"] != nil || g.Attrs["mode"] != nil
}

// hidden returns a path that a mount on target would hide, or "" if the directory is empty.
func hidden(w *port.World, target string) (string, error) {
	names, err := w.Names(target)
	for p, n := range w.Overlay {
		if dir, name := host.Split(p); dir == target && n.Type != host.Absent {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "", err
	}
	return path.Join(target, slices.Min(names)), err
}

// Prepare records the directories that golem creates for a mount point. For an unmount, it warns about remaining uses, and
// marks the files as gone for the rest of the plan.
func (mounts) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Mount]) error {
	if c.From.is() && !c.To.is() && !w.Applying {
		uses.Warn(t, "The mount", uses.OfPaths(w, []string{c.Resource}, uses.Going{}))
		if !c.From.OnFile {
			return planBare(w, c.Resource)
		}
	}
	if c.From.OnFile && !c.To.OnFile && !w.Applying {
		w.SetPlanned(c.Resource, host.Nothing())
	}
	needsDir := c.To.is() || isOnlyMountPoint(c.To)
	if !needsDir || c.From.is() {
		return nil
	}
	if !c.Reverse && c.To.is() {
		if err := programs.Require(w, t, "type", specOf(c.Glyph).program()); err != nil {
			return err
		}
	}
	t.Replacement = &replace.Replacement{Path: inside(c.Resource), From: host.Nothing(), To: host.FileNode(nil)}
	if c.To.OnFile {
		t.Replacement.Path = c.Resource
	}
	defer func() { t.Replacement = nil }()
	return place.FindParentsBelowLinks(w, t)
}

// planBare makes the rest of the plan see a mount point as an empty directory, as it will be after the unmount.
func planBare(w *port.World, target string) error {
	names, err := w.Names(target)
	if err != nil {
		return err
	}
	for _, name := range names {
		w.SetPlanned(path.Join(target, name), host.Nothing())
	}
	for _, dir := range place.MadeBeneath(w, target) {
		w.SetPlanned(dir, host.Nothing())
	}
	n, planned := w.Planned(target)
	if !planned {
		if n, err = w.Host.Observe(w.Dirs, target, 0); err != nil {
			return err
		}
	}
	n.Mount = false
	w.SetPlanned(target, n)
	return nil
}

// inside returns a path inside dir, so that functions which create a path's parents also create dir.
func inside(dir string) string { return dir + "/." }
