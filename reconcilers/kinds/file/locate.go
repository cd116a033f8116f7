package file

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Locate implements port.Reconciler. It returns each glyph's real path, resolving symlinks as they will be after the
// run. A glyph that was removed from the scroll is only included if its file has moved.
func (s Reconciler) Locate(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	moved := movedSpots(w, gone)
	if len(glyphs) == 0 {
		return moved, nil, nil
	}
	seen := make(map[string]*host.Node, len(glyphs)+len(glyphs)/16) // with room for their directories
	maps.Copy(seen, w.Seen)
	w.Seen = seen
	final := after(w, gone, moved)
	spots := map[*scrolls.Glyph]port.Spot{}
	var problems []port.Mistake
	// A glyph's path may pass through a link that is declared before or after it, so repeat until no path changes.
	for range 4 {
		next := make(map[*scrolls.Glyph]port.Spot, len(glyphs))
		problems = nil
		ways := port.Ways{}
		for _, g := range glyphs {
			at, err := locate(final, ways, g)
			if err == nil {
				err = w.CheckPlace(at) // check against the current host, not the declared state
			}
			if err != nil {
				problems = append(problems, port.Mistake{Glyph: g, Problem: scrolls.Problem{
					Attr: "path", Summary: "Path cannot be used", Detail: port.Sentence(err),
				}})
				continue
			}
			next[g] = port.Spot{Resource: at.Real, Via: at.Via}
		}
		changed := declare(final, glyphs, next)
		same := maps.EqualFunc(spots, next, func(a, b port.Spot) bool { return a.Resource == b.Resource })
		spots = next
		if same || !changed {
			break
		}
	}
	problems = append(append(problems, doubleBases(glyphs, spots)...), conflicts(glyphs, spots)...)
	problems = append(append(problems, fstabTwins(glyphs)...), insideAbsent(glyphs, spots)...)
	problems = append(problems, hardLinkConflicts(w, glyphs, spots)...)
	// Keep only directories and links in w.Seen, the cache for resolving paths: it needs no files, and there may be very many.
	// The full cache moves to w.Glanced, which is used to plan each file's change.
	w.Glanced, w.Seen = seen, map[string]*host.Node{}
	for p, n := range seen {
		if n.Type == host.Dir || n.Type == host.Link {
			w.Seen[p] = n
		}
	}
	maps.Copy(spots, moved)
	return spots, problems, nil
}

// after returns a view of the host as it will be once the glyphs that left the scroll are undone. It does not modify w.
func after(w *port.World, gone []port.Gone, moved map[*scrolls.Glyph]port.Spot) *port.World {
	final := *w
	final.Overlay = maps.Clone(w.Overlay)
	for p, link := range archive.PlannedLinks(w) {
		final.SetPlanned(p, link)
	}
	for _, g := range gone {
		if !kindOf(g.Glyph).IsBase() || g.Record == nil || g.Glyph.OnUndeclare == "leave" {
			continue
		}
		s, err := surfaceOf(w, g.Resource, g.Record, false)
		if err != nil || s.base == nil || !s.base.Changed {
			continue // Turn reads the record too, and reports the error
		}
		final.SetPlanned(cmp.Or(moved[g.Glyph].Resource, g.Resource), s.beforeBase)
	}
	return &final
}

// locate finds the real path of one glyph.
func locate(w *port.World, ways port.Ways, g *scrolls.Glyph) (port.Place, error) {
	args := argumentsOf(g.Attrs)
	path := args.path
	if g.Kind == FstabKind.Name {
		path = host.Fstab
	}
	if len(w.MovedDirs) > 0 && g.Kind == DirectoryKind.Name && !isNothing(g) {
		return w.ResolveDir(path)
	}
	at, err := ways.Resolve(w, path, args.follow || edits(g))
	if err == nil && g.Kind == FileKind.Name && followsItsFile(w, g, at.Real) {
		return w.Resolve(path, true)
	}
	return at, err
}

// declare records the declared files, directories and links in w. It reports whether other paths may now resolve
// differently.
func declare(w *port.World, glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) bool {
	changed := false
	for _, g := range glyphs {
		kind := kindOf(g)
		spot, located := spots[g]
		if !located || !kind.IsBase() {
			continue
		}
		if _, isPlanned := w.Planned(spot.Resource); !isPlanned && kind.Base.Type == host.File && kind.Base != nothing {
			if there, err := w.Look(spot.Resource); err == nil && (there.Type == host.File || there.Type == host.Absent) {
				continue // no other path passes through this one, before or after the run
			}
		}
		n := declared(w, g, kind, spot.Resource)
		if was, ok := w.Planned(spot.Resource); !ok || was.Type != n.Type || was.Target != n.Target {
			// Only links redirect paths, but any other type may replace a link.
			changed = true
		}
		w.SetPlanned(spot.Resource, n)
	}
	return changed
}

// doubleBases returns an error for each pair of files, directories or links that resolve to the same real path.
func doubleBases(glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) []port.Mistake {
	first := make(map[string]*scrolls.Glyph, len(glyphs))
	var problems []port.Mistake
	for _, g := range glyphs {
		spot, ok := spots[g]
		if edits(g) || !ok {
			continue
		}
		other, taken := first[spot.Resource]
		if !taken {
			first[spot.Resource] = g
			continue
		}
		problems = append(problems, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
			Attr: "path", Summary: "Two glyphs for one path",
			Detail: "Both lead to " + host.Quoted(spot.Resource) + " on this host. Remove one of the two.",
		}})
	}
	return problems
}

// declared returns the node that g will create, with only the properties that affect other paths: its type, a link's
// target, and a directory's mode and owner.
func declared(w *port.World, g *scrolls.Glyph, kind *port.Kind, resource string) host.Node {
	if kind.Base == nothing {
		return host.Nothing()
	}
	n := host.Node{Type: kind.Base.Type, Mode: host.DefaultDirMode, UID: w.Host.UID, GID: w.Host.GID, Flags: host.Any}
	var there host.Node
	if seen := w.Seen[resource]; seen != nil {
		there = *seen
	} else {
		there, _ = w.Lstat(resource) // Turn reports any error
	}
	if there.Type == n.Type {
		n.Mode, n.UID, n.GID = there.Mode, there.UID, there.GID
	}
	if mode, ok := place.ModeOf(g.Attrs); ok {
		n.Mode = mode
	}
	if place.SetOwner(w, &n, g) != nil {
		n.UID = w.Host.PlaceholderID(port.UserSort, argumentsOf(g.Attrs).owner) // Turn reports an unknown owner
	}
	if n.Type == host.Link {
		n.Target = host.Bytes(argumentsOf(g.Attrs).target)
	}
	return n
}

// hardLinkConflicts returns an error for each pair of glyphs on two hard links of one file, since each would overwrite the other.
func hardLinkConflicts(w *port.World, glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) []port.Mistake {
	type inode struct{ dev, ino uint64 }
	first := map[inode]*scrolls.Glyph{}
	var problems []port.Mistake
	for _, g := range glyphs {
		spot, ok := spots[g]
		if !ok {
			continue
		}
		n, err := w.Look(spot.Resource)
		isHardLinked := n.Type == host.File && n.Links > 1 && n.Ino != 0
		if err != nil || !isHardLinked {
			continue
		}
		other, taken := first[inode{n.Dev, n.Ino}]
		if !taken {
			first[inode{n.Dev, n.Ino}] = g
			continue
		}
		if spots[other].Resource == spot.Resource {
			continue
		}
		problems = append(problems, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
			Attr: "path", Summary: "Two glyphs for one file",
			Detail: fmt.Sprintf("%s and %s are two names (hard links) of one file on this host: what one says, the other undoes. Declare one of them.",
				host.Quoted(spots[other].Resource), host.Quoted(spot.Resource)),
		}})
	}
	return problems
}
