package processes

import (
	"golem/internal/boot"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func init() {
	starts := func(g *scrolls.Glyph) bool { return g.Attrs["state"] != "stopped" && !port.Absent(g.Attrs) }
	boot.Register(Kind.Name, boot.Rule{Tree: boot.StartsLater, NotBooted: boot.StartsLater, Starts: starts})
}
