package compose

import "golem/reconcilers/port"

const whyNoTree = "A compose project needs a host that runs, and this is a file tree."

// Type returns the resource type of compose projects.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       Sort,
		Kinds:      []*port.Kind{&Kind},
		Reconciler: r,
		WhyNoTree:  whyNoTree,
		Keeps:      r.Keeps,
		IsKeepable: isKeepable,
		Triggers:   port.Triggers{Foretell: r.Foretell, Fire: r.Fire, FiresAsStep: r.FiresAsStep, TriggerTurn: r.TriggerTurn},
		Undoing:    port.Undoing{ReadHalted: r.ReadHalted, Halt: r.Halt, Stays: r.Stays, Guard: guardUndo},
		Found:      port.Found{ShowFound: r.ShowFound, TellFound: r.TellFound},
		Health:     port.Health{CheckHealth: r.CheckHealth},
		Adoption:   port.Adoption{Adopt: r.Adopt},
		Data: port.Data{
			DataOf: r.DataOf, CheckEarlierCode: checkEarlierImages, FetchEarlierCode: fetchImages, ShowRestarts: showRestarts,
		},
		Images: port.Images{StopsServices: stopsServices, PullAhead: pullAhead},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight = observation("")
)
