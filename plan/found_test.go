package plan

import (
	"encoding/json"
	"testing"

	"golem/state"
)

// TestFoundTextDescribesAResourceAsItWasBeforeGolemChangedIt: of a thing that golem made nothing was there, which is not the same as not knowing.
func TestFoundTextDescribesAResourceAsItWasBeforeGolemChangedIt(t *testing.T) {
	for _, c := range []struct{ sort, found, want string }{
		{"user", `{"there":false}`, "nothing"},
		{"group", `{"there":false}`, "nothing"},
		{"user", `{"there":true,"passwd":"ada:x:1000000:100:Ada:/home/ada:/bin/sh","group":"users","in":[]}`, "comment Ada, group users, home /home/ada, shell /bin/sh, uid 1000000"},
		{"hostname", `{"file":{"type":"file"},"text":"debian\n","running":"other"}`, "name debian, running other"},
		{"user", "", "not known; it stays as it is when you remove it from the scroll"},
		{"unit", `{"active":"active","sub":"running","file":"enabled"}`, "running, enabled"},
		{"unit", `{"active":"inactive","sub":"dead","file":"masked"}`, "stopped, masked"},
	} {
		if got := foundText(&state.Record{Sort: c.sort, Found: json.RawMessage(c.found)}); got != c.want {
			t.Errorf("%s %s: %q, want %q", c.sort, c.found, got, c.want)
		}
	}
}
