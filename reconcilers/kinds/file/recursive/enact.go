package recursive

import (
	"context"
	"fmt"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/port"
	"golem/state"
)

// Capture implements port.Reconciler. It saves the paths' old and new owners and modes in the journal, for an undo.
func (Reconciler) Capture(_ context.Context, _ *port.World, store port.Store, turns []*port.Turn) error {
	k, ok := turns[0].Work.(*work)
	if !ok {
		return nil
	}
	listings := [][]byte{k.changes}
	if turns[0].Step.After != nil {
		listings = append(listings, k.record)
	}
	for _, data := range listings {
		if data == nil {
			continue
		}
		if _, err := store.Put(data); err != nil {
			return host.Wrap(err, "keep the list of the paths beneath", turns[0].Resource)
		}
	}
	return nil
}

// Enact implements port.Reconciler. It sets the planned owners and modes, and verifies each change.
func (Reconciler) Enact(ctx context.Context, w *port.World, _ port.Store, turns []*port.Turn) (int, error) {
	k, ok := turns[0].Work.(*work)
	if !ok {
		return -1, nil
	}
	if err := changeAll(ctx, w, k.expect, k.changes, false); err != nil {
		return 0, err
	}
	return -1, nil
}

// Undo implements port.Reconciler.
func (Reconciler) Undo(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	expect, err := readStored(s.Inverse, s.Resource)
	if err != nil {
		return err
	}
	return changeAll(ctx, w, expect, nil, true)
}

// undoneSteps returns the changes that recovery will make to undo the steps of a crashed run.
func undoneSteps(w *port.World) *[]index {
	return port.Remember(w, "undone trees", func() *[]index { return new([]index) })
}

// Foresee implements port.Reconciler. It records in w how undoing s would change the paths, without touching the host.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	expect, err := readStored(s.Inverse, s.Resource)
	if err != nil {
		return err
	}
	changes, err := readIndex(w, expect, nil)
	for i := range changes {
		changes[i] = changes[i].reversed()
	}
	undone := undoneSteps(w)
	*undone = append(*undone, changes)
	return err
}

// changeAll applies or undoes a list of owner and mode changes. It reads the encoded list from the journal if data is
// nil.
func changeAll(ctx context.Context, w *port.World, step stored, data []byte, undo bool) error {
	return eachObject(ctx, w, step, data, undo, func(o *object, e entry) error { return o.change(w, e) })
}

// eachObject calls visit for each entry of a list of changes, unless its path now leads to something else. With undo, the
// entries are reversed.
func eachObject(ctx context.Context, w *port.World, step stored, data []byte, undo bool, visit func(*object, entry) error) error {
	w.Forget()
	defer w.Forget()
	mounted := map[string]bool{string(step.Root): false}
	return eachEntry(w, step, data, func(e entry) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if undo {
			e = e.reversed()
		}
		dir, _ := host.Split(e.path)
		if is, err := isMountedOver(w, string(step.Root), dir, mounted); is || err != nil {
			return err
		}
		o, err := openObject(w, e.path)
		if o == nil {
			return err
		}
		defer o.close()
		hasOtherNames := o.links > e.links || (o.links > 1 && o.inode.number != e.inode.number)
		if o.typ != e.typ || o.mount || hasOtherNames {
			return nil
		}
		return visit(o, e)
	})
}

// isMountedOver reports whether dir, or a directory between root and dir, is a mount point. known caches the results.
func isMountedOver(w *port.World, root, dir string, known map[string]bool) (bool, error) {
	if is, ok := known[dir]; ok || !host.Beneath(dir, root) {
		return is, nil
	}
	above, _ := host.Split(dir)
	is, err := isMountedOver(w, root, above, known)
	if err == nil && !is {
		var o *object
		if o, err = openObject(w, dir); o != nil {
			is = o.mount
			o.close()
		}
	}
	known[dir] = is
	return is, err
}

// change sets each attribute to its value in e.to if it still has its value in e.from. It leaves values that somebody
// else has set.
func (o *object) change(w *port.World, e entry) error {
	grants, err := o.readGrants(w, e.from[mode], e.to[mode])
	if err != nil {
		return err
	}
	to, bits := o.meta, o.bits
	// Compare the permissions and the special bits separately: chmod may set them in two calls, with a crash in between.
	for _, part := range []struct {
		attr
		mask int
	}{{uid, -1}, {gid, -1}, {mode, 0o777}, {mode, 0o7000}} {
		if a := part.attr; o.meta[a]&part.mask == e.from[a]&part.mask {
			to[a] = to[a]&^part.mask | e.to[a]&part.mask
		}
	}
	chowns := !to.sameOwner(o.meta)
	if chowns {
		err := o.do(w, "chown", "set owner of", func() error { return unix.Fchownat(o.fd, "", to[uid], to[gid], linux.AT_EMPTY_PATH) })
		if err != nil {
			return err
		}
	}
	if chowns || e.lost != nil {
		bits = 0
	}
	if to[mode] != o.meta[mode] || bits != o.bits {
		if err := o.chmod(w, grants, to[mode]|bits); err != nil {
			return err
		}
	}
	if e.gained != nil && e.gained.ownedAs(to) {
		if err := o.gain(w, grants, to[mode]|bits, e.gained); err != nil {
			return err
		}
	}
	return o.verify(w, to)
}

func (o *object) do(w *port.World, op, verb string, call func() error) error {
	if err := w.Host.MayChange(op, o.path); err != nil {
		return err
	}
	return host.Wrap(call(), verb, o.path)
}

func (o *object) setXattr(w *port.World, name string, value []byte) error {
	return o.do(w, "xattr", "set "+name+" of", func() error { return unix.Setxattr(o.proc(), name, value, 0) })
}

func (o *object) chmod(w *port.World, grants *granted, m int) error {
	if grants == nil {
		return o.do(w, "chmod", "set mode of", func() error { return unix.Chmod(o.proc(), uint32(m)) })
	}
	// An ACL cannot set setuid, setgid or sticky, so chmod sets them first. It keeps the current permission bits, because
	// changing those would alter the ACL's mask.
	if err := o.chmod(w, nil, grants.acl.Mode(m)); err != nil {
		return err
	}
	return o.setXattr(w, host.ACLAccess, grants.with(m).Bytes())
}

// gain restores a file's setuid and setgid bits and capabilities, if its content is unchanged. Call it after restoring
// the owner and mode, so that the interim owner can no longer open the file for writing.
func (o *object) gain(w *port.World, grants *granted, m int, p *privileges) error {
	hash, err := o.hash()
	if err != nil || hash != p.Hash {
		return err
	}
	if p.Capabilities != nil {
		if err := o.setXattr(w, capabilityAttr, p.Capabilities); err != nil {
			return err
		}
	}
	if p.Bits == 0 {
		return nil
	}
	return o.chmod(w, grants, m|p.Bits)
}

// verify fails if an attribute still has its old value. Some file systems silently ignore chmod and chown.
func (o *object) verify(w *port.World, to meta) (err error) {
	was := o.meta
	if o.status, err = statusOf(o.fd, ""); err != nil {
		return host.Wrap(err, "look at", o.path)
	}
	if _, err := o.readGrants(w, to[mode]); err != nil {
		return err
	}
	for a, name := range attrNames() {
		if to[a] != was[a] && o.meta[a] == was[a] {
			return &port.MismatchError{Subject: host.Quoted(o.path), Difference: fmt.Sprintf("its %s is as before", name)}
		}
	}
	return nil
}

func attrNames() [attrCount]string {
	return [attrCount]string{uid: "owner", gid: "group", mode: "mode"}
}
