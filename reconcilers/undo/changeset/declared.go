package changeset

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
)

// This file has the rules for a path that both a program and a glyph change.

// managedBy returns the key of the file, link or directory glyph that manages a path at this point of the run, or "". It
// also returns that glyph's claim.
func (pl *planner) managedBy(at string) (string, claims.Claim) {
	rec := pl.w.Record(port.PathSort, at)
	if rec == nil {
		return "", claims.Claim{}
	}
	for _, l := range rec.Layers {
		if slices.Contains([]string{"file", "link", "directory"}, l.Glyph.Kind) && pl.w.InForce(l.Key) != nil {
			return string(l.Key), claims.OfGlyph(l.Glyph)
		}
	}
	return "", claims.Claim{}
}

// onlyEdits reports whether the undo of p changes a file's content, and leaves the file in place. A glyph that manages only
// the file's mode, owner or first content does not stand in its way.
func (pl *planner) onlyEdits(p *Path) bool {
	staysAFile := p.Before.Type == host.File || (p.Made() && len(pl.newer(p)) > 0)
	return staysAFile && p.After.Type == host.File && pl.now[string(p.Path)].Type == host.File && !p.Before.SameContent(p.After)
}

// keepDeclaredMetadata keeps the mode, owner and group that a glyph has set on a file whose content the undo changes.
func (pl *planner) keepDeclaredMetadata(at string) {
	to, now := pl.to[at], pl.now[at]
	if to.Type != host.File || now.Type != host.File {
		return
	}
	_, claim := pl.managedBy(at)
	if claim.Mode {
		to.Mode = now.Mode
	}
	if claim.Owner {
		to.UID = now.UID
	}
	if claim.Group {
		to.GID = now.GID
	}
	pl.change(at, to)
}

// isPartlyManaged reports whether a glyph manages the mode, owner or first content of a path that becomes the file n. The
// removal of that glyph depends on the content that the undo leaves.
func isPartlyManaged(w *port.World, at string, n host.Node) bool {
	if n.Type != host.File || !w.HasPathRecord(at) {
		return false
	}
	claim := claims.At(w, at)
	return claim.Exists && !claim.Content && !claim.Lines
}
