package units

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/internal/system/systemd"
	"golem/scrolls"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.StartsLater, NotBooted: boot.StartsLater, Starts: asksForStart},
	Claims: traits.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
	Units:  func(name string, _ scrolls.Attrs) []string { return []string{systemd.FullName(name)} },

	WatchesStarts: true,
})

func asksForStart(g *scrolls.Glyph) bool { return g.Attrs["state"] == "running" }
