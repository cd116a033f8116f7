package file

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Verify is a part of the port.ResourceType. The content needs no check, because a rename is atomic. But some file systems
// silently ignore chmod and chown. They do so for every file, so Verify checks one file per directory, mode and owner.
func (Reconciler) Verify(_ context.Context, w *port.World, turns []*port.Turn) (failed int, err error) {
	type sample struct {
		dir  string
		want [3]any
	}
	seen := map[sample]bool{}
	for i, t := range turns {
		if !t.Acts || !declaresMeta(t, "mode", "owner", "group") {
			continue
		}
		to := t.Replacement.To
		dir, _ := host.Split(t.Resource)
		if key := (sample{dir, [3]any{to.Mode, to.UID, to.GID}}); to.Type == host.File && !seen[key] {
			seen[key] = true
		} else if to.Type != host.Dir { // check every directory: it may be a mount point
			continue
		}
		if err := verifyMeta(w, t); err != nil {
			return i, err
		}
	}
	return -1, nil
}

// declaresMeta reports whether any glyph that t applies sets one of the named arguments.
func declaresMeta(t *port.Turn, attrs ...string) bool {
	return slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool {
		return slices.ContainsFunc(attrs, func(attr string) bool { return g.Attrs[attr] != nil })
	})
}

func verifyMeta(w *port.World, t *port.Turn) error {
	to, difference := t.Replacement.To, ""
	switch now, err := w.Lstat(t.Resource); {
	case err != nil || now.Type != to.Type: // another program has replaced it since
		return err
	case host.MetaDiffers(now, w.Host.EvenOut(t.Resource, to, now)) == "": // also on a file system that keeps no modes
		return nil
	case declaresMeta(t, "mode") && to.Mode != host.Any && now.Mode != to.Mode:
		difference = fmt.Sprintf("its mode is %04o, not %04o", now.Mode, to.Mode)
	case declaresMeta(t, "owner") && to.UID != host.Any && now.UID != to.UID:
		difference = "its owner is " + w.Host.UserName(now.UID)
	case declaresMeta(t, "group") && to.GID != host.Any && now.GID != to.GID:
		difference = "its group is " + w.Host.GroupName(now.GID)
	default:
		return nil
	}
	return &port.MismatchError{Subject: host.Quoted(t.Resource), Difference: difference}
}
