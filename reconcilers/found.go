package reconcilers

import (
	"encoding/json"

	"golem/reconcilers/port"
	"golem/state"
)

// FoundShown returns a record's found state without what may not be shown.
func FoundShown(rec *state.Record) json.RawMessage {
	if own, ok := Reconcilers[rec.Sort].(port.FoundRedactor); ok && !port.IsUnknown(rec.Found) {
		return own.ShowFound(rec)
	}
	return rec.Found
}

// FoundText tells a person what was there before golem, in a few words.
func FoundText(rec *state.Record) string {
	if port.IsUnknown(rec.Found) {
		return "not known; it stays as it is when you remove it from the scroll"
	}
	found := FoundShown(rec)
	if own, ok := Reconcilers[rec.Sort].(port.Teller); ok {
		return own.TellFound(found)
	}
	return string(found)
}

// ChangesOf lists what programs changed for a record's resource, beyond the resource itself.
func ChangesOf(rec *state.Record, ledger map[string]*state.Entry) []string {
	if own, ok := Reconcilers[rec.Sort].(port.ChangeLister); ok {
		return own.ListChanges(rec, ledger)
	}
	return nil
}
