package effect

import (
	"testing"

	"golem/state"
)

func TestTheHintToApplyNamesTheScrollOnAHostWithSeveral(t *testing.T) {
	for _, c := range []struct{ other, source, want string }{
		{"db", "/srv/my site", `golem apply "/srv/my site"`},
		{"web", "/srv/site", "golem apply"},
		{"db", "laptop:/srv/site", "golem apply"},
	} {
		snap := &state.Snapshot{
			Lineages: map[string]*state.Lineage{"web": {Source: c.source}},
			Applied:  []state.Applied{{Lineage: "web"}, {Lineage: c.other}},
		}
		if got := applyCommand(snap, "web"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
