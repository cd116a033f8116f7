package port

import (
	"context"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// Claims states whose bytes a kind's files hold (docs/design/files.md). It sets at least one of its fields.
// reconcilers/port/claims collects the claims on a host.
type Claims struct {
	// Resource returns a glyph's claim on its resource, which is a path.
	Resource func(g *scrolls.Glyph) Claim
	// Writes lists the other files that a glyph writes whole, like Kind.Writes. Their paths fire triggers.
	Writes func(g *scrolls.Glyph) []string
	// Files returns the claims that only the journal or the host knows, like those on an archive's files.
	Files func(ctx context.Context, h *host.Host, r *state.Record, l state.Layer) (ClaimSet, error)
	// None gives the reason for which a kind claims no file.
	None string
}

// IsStated reports whether any field is set.
func (c Claims) IsStated() bool {
	return c.Resource != nil || c.Writes != nil || c.Files != nil || c.None != ""
}

// A Claim lists the properties of a path that golem keeps as declared. All others belong to the application.
type Claim struct {
	// Exists means that golem creates or needs the path, and Absent that golem removes it.
	Exists, Absent bool
	// Content means that golem writes the whole file or link. For a directory, it covers the whole tree.
	Content bool
	// IsEdited marks golem's content that somebody has changed, and that no apply will write again.
	IsEdited bool
	// Lines means that golem keeps some lines or entries in a file of others.
	Lines              bool
	Owner, Group, Mode bool
}

// With returns the claim of two glyphs together.
func (c Claim) With(other Claim) Claim {
	return Claim{
		Exists: c.Exists || other.Exists, Absent: c.Absent || other.Absent,
		Content: c.Content || other.Content, IsEdited: c.IsEdited || other.IsEdited, Lines: c.Lines || other.Lines,
		Owner: c.Owner || other.Owner, Group: c.Group || other.Group, Mode: c.Mode || other.Mode,
	}
}

// IsCode reports whether the scroll alone decides the path's bytes, so that the path holds no data.
func (c Claim) IsCode() bool { return c.Absent || (c.Content && !c.IsEdited) }

// A ClaimSet maps paths to their claims. The paths have their symlinks resolved.
type ClaimSet map[string]Claim

// Add merges a claim into the set.
func (s ClaimSet) Add(file string, c Claim) {
	if c != (Claim{}) {
		s[file] = s[file].With(c)
	}
}
