package plan

import (
	"encoding/json"

	"golem/reconcilers/port"
	"golem/state"
)

// foundShown returns a resource's state from before golem changed it, without secrets and internal fields.
func foundShown(rec *state.Record) json.RawMessage {
	if show := port.TypeOf(rec.Sort).Found.ShowFound; show != nil && !port.IsUnknown(rec.Found) {
		return show(rec)
	}
	return rec.Found
}

// foundText describes, in a few words, a resource's state from before golem changed it.
func foundText(rec *state.Record) string {
	if port.IsUnknown(rec.Found) {
		return "not known; it stays as it is when you remove it from the scroll"
	}
	found := foundShown(rec)
	if tell := port.TypeOf(rec.Sort).Found.TellFound; tell != nil {
		return tell(found)
	}
	return string(found)
}

// sideEffectsOf lists the side effects of the programs that ran for a resource, like a package's install scripts.
func sideEffectsOf(rec *state.Record, ledger map[string]*state.Entry) []string {
	if list := port.TypeOf(rec.Sort).Found.ListChanges; list != nil {
		return list(rec, ledger)
	}
	return nil
}
