package archive

import (
	"context"
	"fmt"
	"iter"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// PlannedLinks returns the symlinks and directories that archives create in this run, and the state that replaces each
// symlink that they remove. golem needs them to resolve other glyphs' paths before the archives are unpacked.
func PlannedLinks(w *port.World) map[string]host.Node {
	return port.Remember(w, "archive links", func() map[string]host.Node { return map[string]host.Node{} })
}

// setsMode reports whether the archive g may set a directory's mode. The directory must be missing, or created by golem.
// If several archives contain an existing directory, the archive whose glyph key sorts first wins.
func setsMode(w *port.World, g *scrolls.Glyph, dir string) bool {
	if n, err := w.Look(dir); err != nil || n.Type == host.Absent {
		return err == nil
	}
	setsFirst := func(h port.Holder) bool { return h.Entry.Type == host.Dir && h.Layer.Key < g.Key }
	return isOnlyParent(w, dir) && !slices.ContainsFunc(w.HoldersOf(dir), setsFirst)
}

// A dirClaim names the archive that decides a directory's mode.
type dirClaim struct {
	by   *scrolls.Glyph
	mode int
}

// dirClaims maps each directory in the declared archives to the archive that decides its mode.
func dirClaims(w *port.World) map[string]dirClaim {
	return port.Remember(w, "archive directories", func() map[string]dirClaim { return map[string]dirClaim{} })
}

// DeclaredDir returns the mode and owner that archives declare for a directory, or false if no archive contains it.
func DeclaredDir(w *port.World, dir string) (host.Node, bool) {
	claim := dirClaims(w)[dir]
	for _, h := range w.HoldersOf(dir) {
		hasLowestKey := claim.by == nil || h.Layer.Key < claim.by.Key
		if h.Entry.Type == host.Dir && InForce(w, h.Layer) && hasLowestKey {
			claim = dirClaim{h.Layer.Glyph, h.Entry.Mode}
		}
	}
	if claim.by == nil {
		return host.Node{}, false
	}
	n, err := dirNode(w, claim.by, dir, claim.mode)
	return n, err == nil
}

// recordLinks records the symlinks and directories that archives will create or remove. It runs before golem resolves the
// paths of other glyphs, which may lead through those links.
func recordLinks(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot, gone []port.Gone) {
	links, dirs := PlannedLinks(w), dirClaims(w)
	release := func(resource string, key scrolls.Key) {
		r := w.Record(port.ArchiveSort, resource)
		if r == nil {
			return
		}
		for _, l := range r.Layers {
			held, err := port.ReadHeld(l)
			if l.Key != key || err != nil {
				continue
			}
			for _, e := range held.Entries {
				if e.Type == host.Link {
					links[path.Join(resource, string(e.Path))] = e.Beneath()
				}
			}
		}
	}
	for _, g := range gone {
		if g.Glyph.OnUndeclare != "leave" {
			release(g.Resource, g.Key)
		}
	}
	for _, g := range glyphs {
		release(w.ResourceOf(g.Key), g.Key)
	}
	for g, entries := range unpacked(ctx, w, glyphs, spots) {
		for at, e := range entries {
			if was := dirs[at]; e.Type == host.Dir && (was.by == nil || g.Key < was.by.Key) {
				dirs[at] = dirClaim{g, e.Mode}
			}
			n := host.Node{Type: e.Type, Mode: e.Mode, UID: w.Host.UID, GID: w.Host.GID, Target: e.Target, Flags: host.Any}
			_, wasLink := links[at]
			affectsLink := wasLink || e.Type == host.Link
			if affectsLink || (e.Type == host.Dir && setsMode(w, g, at)) {
				if place.SetOwner(w, &n, g) != nil {
					continue // this error is reported later, when the archive is planned
				}
				links[at] = n
			}
		}
	}
}

// unpacked yields each archive with its entries by absolute path. It skips unreadable archives; planning reports them later.
func unpacked(
	ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot,
) iter.Seq2[*scrolls.Glyph, iter.Seq2[string, port.ArchiveEntry]] {
	return func(yield func(*scrolls.Glyph, iter.Seq2[string, port.ArchiveEntry]) bool) {
		for _, g := range glyphs {
			spot, ok := spots[g]
			if !ok {
				continue
			}
			entries, err := entriesOf(ctx, w, spot.Resource, g)
			if err != nil {
				continue
			}
			all := func(yield func(string, port.ArchiveEntry) bool) {
				for _, e := range entries {
					if !yield(path.Join(spot.Resource, string(e.Path)), e) {
						return
					}
				}
			}
			if !yield(g, all) {
				return
			}
		}
	}
}

// overlaps finds files that two archives would unpack.
func overlaps(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot, gone []port.Gone) []port.Mistake {
	own := map[scrolls.Key]bool{}
	for _, g := range glyphs {
		own[g.Key] = true
	}
	for _, g := range gone {
		own[g.Key] = true
	}
	first := map[string]*scrolls.Glyph{}
	var mistakes []port.Mistake
	for g, entries := range unpacked(ctx, w, glyphs, spots) {
		for p, e := range entries {
			if e.Type == host.Dir {
				continue
			}
			other := first[p]
			for _, h := range w.HoldersOf(p) {
				if h.Entry.Type != host.Dir && !own[h.Layer.Key] { // an archive of another scroll
					other = h.Layer.Glyph
				}
			}
			if other != nil {
				mistakes = append(mistakes, twoArchives(g, other, p))
				break
			}
			first[p] = g
		}
	}
	return mistakes
}

// twoArchives returns the diagnostic for a file that two archives contain.
func twoArchives(g, other *scrolls.Glyph, p string) port.Mistake {
	m := port.Mistake{Glyph: g, Problem: scrolls.Problem{
		Attr: "source", Summary: "Two archives contain the same file",
		Detail: fmt.Sprintf("Both this one and %s have %s. Leave it out of one of the two with exclude.", other.Key, host.Quoted(p)),
	}}
	if other.At.Filename != "" {
		m.Other = other
	}
	return m
}
