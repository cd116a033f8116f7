package paths

import (
	"strings"

	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
	"golem/reconcilers/internal/kinds/trees"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var (
	_ = traits.Declare(traitsOf(&FileKind, traits.Path{Change: traits.WritesFile}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&DirectoryKind, traits.Path{Change: traits.ChangesOtherwise, ReachesDown: coversContents}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&LinkKind, traits.Path{Change: traits.WritesLink}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&LineKind, traits.Path{Change: traits.EditsFile}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&RegionKind, traits.Path{Change: traits.EditsFile}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&EntryKind, traits.Path{Change: traits.EditsFile}, traits.AppliesInTest))
	_ = traits.Declare(traitsOf(&FstabKind, traits.Path{Change: traits.ChangesOtherwise, File: host.Fstab}, traits.NeedsKernel))
)

// traitsOf adds the decisions that all kinds of this package share.
func traitsOf(kind *port.Kind, path traits.Path, inTest traits.Treatment) traits.Traits {
	return traits.Traits{
		Kind:   kind,
		Boot:   boot.Rule{Tree: boot.Works, NotBooted: boot.Works},
		Claims: traits.Claims{Resource: claimOf},
		Path:   path,
		InTest: inTest,
	}
}

// coversContents reports whether a directory's glyph manages or removes the contents of that directory.
func coversContents(key scrolls.Key, a scrolls.Attrs) bool {
	return strings.HasSuffix(string(key), ":recursive") || port.Absent(a)
}

// claimOf returns a glyph's claim on its path. A file with only a mode, an owner or a first content holds an application's data.
func claimOf(g *scrolls.Glyph) claims.Claim {
	switch kind, args := kindOf(g), argumentsOf(g.Attrs); {
	case edits(g):
		return claims.Claim{Lines: true}
	case args.absent:
		return claims.Claim{Absent: true}
	case trees.IsForm(g.Attrs): // the directory's own glyph has the claim
		return claims.Claim{}
	default:
		isWhole := kind == &FileKind || kind == &LinkKind
		return claims.Claim{Exists: true, Content: isWhole, Owner: args.hasOwner, Group: args.hasGroup, Mode: args.hasMode}
	}
}
