package laws

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"golem/state"
)

func TestPruneKeepsOnlyContentReferencedByABlobField(t *testing.T) {
	s := Store{"in-step": nil, "in-record": nil, "in-ledger": nil, "misnamed": nil, "unnamed": nil}
	s.prune(&state.Step{
		Inverse: json.RawMessage(`{"files":[{"blob":"in-step"}],"saved":"misnamed"}`),
		After:   &state.Record{Layers: []state.Layer{{Inverse: json.RawMessage(`{"blob":"in-record"}`)}}},
		Ledger:  []state.LedgerChange{{After: &state.Entry{Body: json.RawMessage(`{"blob":"in-ledger"}`)}}},
	})
	if got, want := slices.Sorted(maps.Keys(s)), []string{"in-ledger", "in-record", "in-step"}; !slices.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
}
