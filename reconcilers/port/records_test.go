package port_test

import (
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

func TestTheCachedListOfRecordsReflectsAddedAndDeletedRecords(t *testing.T) {
	w := port.NewWorld(&host.Host{}, nil)
	has := func(want ...*state.Record) {
		t.Helper()
		if got := w.RecordsOf("user"); !slices.Equal(got, want) {
			t.Errorf("the world has %v, not %v", got, want)
		}
	}
	a, b := &state.Record{Sort: "user", Resource: "a"}, &state.Record{Sort: "user", Resource: "b"}
	has()
	w.SetRecords(map[string]*state.Record{"user:b": b, "path:/a": {Sort: port.PathSort, Resource: "/a"}})
	has(b)
	w.SetRecord(&state.Step{Sort: "user", Resource: "a"}, a)
	has(a, b)
	w.SetRecord(&state.Step{Sort: "user", Resource: "b"}, nil)
	has(a)
}
