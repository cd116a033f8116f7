package mount

import (
	"context"
	"errors"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/scrolls"
)

// A bind mount of a file needs a file as its mount point, and shows one inode of its source, not the source's name.

// isFile reports whether a node can be bound on a file. That includes sockets and devices.
func isFile(n host.Node) bool { return n.Type == host.File || n.Type == host.Special }

// isOnFile reports whether the mount point of m is a file. It does not touch a whole file system, whose server may hang.
func isOnFile(w *port.World, target string, m Mount) bool {
	if m.is() && (m.Root == "/" || m.Type == "autofs") {
		return false
	}
	n, err := w.Lstat(target)
	return err == nil && isFile(n) // checkTarget reports a target that cannot be read
}

// bindsFile reports whether a glyph binds a file at this point of the run. The target decides if the source is still missing.
func bindsFile(w *port.World, target string, want spec) (bool, error) {
	if !want.binds() || !strings.HasPrefix(want.source, "/") {
		return false, nil
	}
	n, err := w.Look(devices.Resolve(w, want.source))
	if err == nil && n.Type == host.Absent {
		n, err = w.Look(target)
	}
	return isFile(n), err
}

// settleFile completes the plan of a new mount that binds a file.
func settleFile(w *port.World, v single.View[Mount], t single.Target[Mount]) (_ single.Target[Mount], err error) {
	want := specOf(v.Glyph)
	if t.To.OnFile, err = bindsFile(w, v.Resource, want); err != nil || !t.To.OnFile || !t.To.is() {
		return t, err
	}
	t.Reason = want.source + ", a file"
	n, err := w.Look(v.Resource)
	if v.Now.isStale(want) {
		t.Cause = "its source has been replaced"
		t.Reason = port.JoinReasons(t.Cause, t.Reason)
	} else if isFile(n) && v.First() {
		t.AddNote("it hides the file that is there")
	}
	return t, err
}

// checkFileTarget refuses a target on which golem cannot bind a file.
func checkFileTarget(w *port.World, v single.View[Mount]) error {
	target := host.Quoted(v.Resource)
	for _, key := range w.Claims(v.Resource) {
		if key != v.Glyph.Key {
			return refusal("target", "Mount point is declared twice", "the mount would hide %s, which would then change the mount's source. "+
				"Declare that for the source; golem creates a missing %s itself", key, target)
		}
	}
	n, err := w.Look(v.Resource)
	if err == nil && !isFile(n) && n.Type != host.Absent {
		return refusal("target", "Not a file", "%s is %s, and the source is a file", target, n.Type.Noun())
	}
	return err
}

// hasMadeFile reports whether the mount point is an empty file that came with golem's glyph.
func hasMadeFile(w *port.World, v single.View[Mount]) bool {
	layer := v.OnlyLayer()
	hasBound := layer != nil && layer.Changed && specOf(v.Glyph).binds()
	if !hasBound || !v.Now.OnFile || v.Found.OnFile {
		return false
	}
	n, err := w.Host.Observe(w.Dirs, v.Resource, 0)
	return err == nil && isEmptyFile(n)
}

func isEmptyFile(n host.Node) bool { return n.Type == host.File && n.Size == 0 }

// makeMountPoint creates the missing directory or empty file that a mount needs.
func makeMountPoint(b *replace.Batch, target string, to Mount) error {
	if !to.OnFile {
		_, err := b.MakeAround(inside(target))
		return err
	}
	if _, err := b.MakeAround(target); err != nil {
		return err
	}
	if n, err := b.Dirs.Look(target); err != nil || n.Type != host.Absent {
		return err
	}
	return createEmpty(b, target)
}

// createEmpty creates an empty file in one step, so that a crash leaves no temporary file.
func createEmpty(b *replace.Batch, file string) error {
	dir, name := host.Split(file)
	dirfd, err := b.Dirs.Fd(dir)
	if err == nil {
		err = b.Host.MayChange("create", file)
	}
	if err != nil {
		return host.Wrap(err, "create", file)
	}
	fd, err := unix.Openat(dirfd, name, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY|unix.O_CLOEXEC, host.DefaultFileMode)
	if err == nil {
		err = errors.Join(unix.Close(fd), unix.Fsync(dirfd))
	}
	return host.Wrap(err, "create", file)
}

// restoreMountPoint brings a mount point without a mount to the target state of c. It keeps a file that somebody has filled.
func restoreMountPoint(b *replace.Batch, c single.Change[Mount]) error {
	if c.To.OnFile && !c.From.OnFile {
		return makeMountPoint(b, c.Resource, c.To)
	}
	if c.From.OnFile && !c.To.OnFile {
		n, err := b.Host.Observe(b.Dirs, c.Resource, 0)
		if err == nil && isEmptyFile(n) {
			err = host.Remove(b.Dirs, c.Resource)
		}
		if err != nil {
			return err
		}
	}
	if !c.Undo {
		return nil
	}
	return b.RemoveMade(place.MadeBy(c.Step))
}

// isStale reports whether m binds a file that has since been replaced or deleted.
func (m Mount) isStale(declared spec) bool {
	return m.OnFile && declared.binds() && strings.HasSuffix(m.Root, "//deleted")
}

// comesFrom reports whether m is the mount that a glyph has made, even if the source has been replaced since.
func (m Mount) comesFrom(w *port.World, target string, declared spec) bool {
	return m.holds(w, target, declared) || m.isStale(declared)
}

// rebindFiles is the Flush of mounts. golem changes a file by replacing it, also in an undo, and a bind mount would go on
// showing the old content.
func rebindFiles(ctx context.Context, w *port.World) error {
	if !w.Host.IsUp() {
		return nil
	}
	for _, r := range w.RecordsOf(port.MountSort) {
		if len(r.Layers) > 0 && specOf(r.Layers[0].Glyph).binds() {
			if err := rebind(ctx, w, r.Resource, r.Layers[0].Glyph); err != nil {
				return err
			}
		}
	}
	return nil
}

// rebind mounts a file again if its source has been replaced.
func rebind(ctx context.Context, w *port.World, target string, g *scrolls.Glyph) error {
	want := specOf(g)
	now, err := mounts{}.Look(ctx, w, target)
	if err != nil || !now.isStale(want) {
		return err
	}
	defer w.Forget()
	w.Forget()
	if source, err := w.Lstat(devices.Resolve(w, want.source)); err != nil || !isFile(source) {
		return err
	}
	b := replace.NewBatch(w.Host, w.Blobs, nil, 1)
	defer b.Close()
	e := &mounter{context.WithoutCancel(ctx), w, b, target, port.Secret(g)}
	if err := e.unmount(want); err != nil {
		return err
	}
	_, err = e.mount(want, now)
	return err
}
