package edit

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

// CommentTypes lets a test play a later golem, which chooses another comment sign.
var CommentTypes = commentTypes

func kindOf(g *scrolls.Glyph) *port.Kind {
	return map[string]*port.Kind{"line": &LineKind, "region": &RegionKind, "entry": &EntryKind, "fstab": &FstabKind}[g.Kind]
}

func cid(g *scrolls.Glyph) scrolls.ContentID { return kindOf(g).CID(g) }
