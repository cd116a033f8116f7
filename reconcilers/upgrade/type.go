package upgrade

import (
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
)

// Type returns the resource type of upgrades of the whole host. openStore returns the store for the checkpoints of upgraded packages.
func Type(openStore func(*port.World) checkpoint.Store) *port.ResourceType {
	r := Reconciler{openStore}
	return &port.ResourceType{
		Name:       port.UpgradeSort,
		Kinds:      []*port.Kind{&Kind},
		Reconciler: r,
		WhyNoTree:  "An upgrade needs a host that runs, and this is a file tree.",
		Refresh:    r.Refresh,
		Undoing:    port.Undoing{Stays: r.Stays},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.UpgradeWork = (*work)(nil)
)
