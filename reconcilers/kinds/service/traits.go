package service

import (
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.StartsLater, NotBooted: port.StartsLater, Starts: asksForStart},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
	Units:  func(name string, _ scrolls.Attrs) []string { return []string{systemd.FullName(name)} },

	WatchesStarts: true,
}

func asksForStart(g *scrolls.Glyph) bool { return g.Attrs["state"] == "running" }
