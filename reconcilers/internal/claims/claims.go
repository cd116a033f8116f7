// Package claims answers whose bytes a path holds: golem's, or an application's (ADR 0174).
//
// Each kind that writes paths registers a Rule. Backups, checkpoints, purges, captured commands and compose ask here, and
// never read the arguments of another kind's glyph.
//
//   - claims.go has the Claim, and the kinds' rules.
//   - ask.go collects the claims on a host from its journal, and checkout.go those on a git checkout.
//
// The table in enginetest crosses each way to declare a path with each of those features.
package claims

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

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

// Whole is the claim on a file or link that golem writes.
var Whole = Claim{Exists: true, Content: true}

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

// A Rule states the claims of one kind. It sets at least one of its fields.
type Rule struct {
	// Resource returns a glyph's claim on its resource, which is a path.
	Resource func(g *scrolls.Glyph) Claim
	// Writes lists the other files that a glyph writes whole, like port.Kind.Writes.
	Writes func(g *scrolls.Glyph) []string
	// Files returns the claims that only the journal or the host knows, like those on an archive's files.
	Files func(ctx context.Context, h *host.Host, r *state.Record, l state.Layer) (Set, error)
}

var rules = map[string]Rule{}

// Register states the claims of a kind. The kind's package calls it from init.
func Register(kind string, r Rule) { rules[kind] = r }

// unclaiming lists the kinds that change files, but claim none.
var unclaiming = []string{
	"apt", "command", "container", "network", "database", "database_user", // the files belong to the programs that golem runs
	"user", "group", "service", "debconf", "locale", "mount", // the system's tools keep these files, and change them too
	"access",  // it changes only ACLs
	"dataset", // it brings a glyph for its file
}

// IsStated reports whether a kind has registered a Rule, or is known to need none.
func IsStated(kind string) bool {
	_, hasRule := rules[kind]
	return hasRule || slices.Contains(unclaiming, kind)
}

// OfGlyph returns a glyph's claim on its resource. The claim is empty for nil, and for a kind that only a newer golem knows.
func OfGlyph(g *scrolls.Glyph) Claim {
	if g == nil || rules[g.Kind].Resource == nil {
		return Claim{}
	}
	return rules[g.Kind].Resource(g)
}
