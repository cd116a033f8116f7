package file

import (
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/scrolls"
)

var (
	_ = port.DeclareTraits(traitsOf(&FileKind, port.PathTraits{Change: port.WritesFile}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&DirectoryKind, port.PathTraits{Change: port.ChangesOtherwise, ReachesDown: coversContents}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&LinkKind, port.PathTraits{Change: port.WritesLink}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&LineKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&RegionKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&EntryKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest))
	_ = port.DeclareTraits(traitsOf(&FstabKind, port.PathTraits{Change: port.ChangesOtherwise, File: host.Fstab}, port.NeedsKernel))
)

// traitsOf adds the decisions that all kinds of this package share.
func traitsOf(kind *port.Kind, path port.PathTraits, inTest port.TestTreatment) port.Traits {
	return port.Traits{
		Kind:   kind,
		Boot:   port.BootRule{Tree: port.Works, NotBooted: port.Works},
		Claims: port.Claims{Resource: claimOf},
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
	case recursive.IsForm(g.Attrs): // the directory's own glyph has the claim
		return claims.Claim{}
	default:
		isWhole := kind == &FileKind || kind == &LinkKind
		return claims.Claim{Exists: true, Content: isWhole, Owner: args.hasOwner, Group: args.hasGroup, Mode: args.hasMode}
	}
}
