package recursive

import "golem/reconcilers/port"

// Type returns the resource type of the owners and modes beneath recursive directories.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       Sort,
		Reconciler: r,
		Triggers:   port.Triggers{Foretell: r.Foretell, Fire: r.Fire, FiresAsStep: r.FiresAsStep, TriggerTurn: r.TriggerTurn},
		Found:      port.Found{ShowFound: r.ShowFound, TellFound: r.TellFound},
	}
}
