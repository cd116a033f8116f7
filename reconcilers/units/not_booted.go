package units

import (
	"golem/internal/boot"
	"golem/scrolls"
)

func init() {
	starts := func(g *scrolls.Glyph) bool { return g.Attrs["state"] == "running" }
	boot.Register(Kind.Name, boot.Rule{Tree: boot.StartsLater, NotBooted: boot.StartsLater, Starts: starts})
}
