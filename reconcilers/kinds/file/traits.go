package file

import (
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/scrolls"
)

// withTraits gives one of this package's kinds its traits. The kinds cannot state those themselves, because claimOf refers to them.
func withTraits(kind *port.Kind, path port.PathTraits, inTest port.TestTreatment) *port.Kind {
	kind.Traits = port.Traits{
		Boot:   port.BootRule{Tree: port.Works, NotBooted: port.Works},
		Claims: port.Claims{Resource: claimOf},
		Path:   path,
		InTest: inTest,
	}
	return kind
}

// declarable lists the kinds that a scroll can write.
var declarable = []*port.Kind{
	withTraits(&FileKind, port.PathTraits{Change: port.WritesFile}, port.AppliesInTest),
	withTraits(&DirectoryKind, port.PathTraits{Change: port.ChangesOtherwise, ReachesDown: coversContents}, port.AppliesInTest),
	withTraits(&LinkKind, port.PathTraits{Change: port.WritesLink}, port.AppliesInTest),
	withTraits(&LineKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest),
	withTraits(&RegionKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest),
	withTraits(&EntryKind, port.PathTraits{Change: port.EditsFile}, port.AppliesInTest),
	withTraits(&FstabKind, port.PathTraits{Change: port.ChangesOtherwise, File: host.Fstab}, port.NeedsKernel),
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
