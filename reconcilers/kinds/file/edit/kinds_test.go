package edit

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

func kindOf(g *scrolls.Glyph) *port.Kind {
	return map[string]*port.Kind{"line": &LineKind, "region": &RegionKind, "entry": &EntryKind, "fstab": &FstabKind}[g.Kind]
}

func cid(g *scrolls.Glyph) scrolls.ContentID { return kindOf(g).CID(g) }
