package formats

import (
	"strings"
	"testing"
)

func TestTheLastLineOfARepeatedRedisKeyTakesEffect(t *testing.T) {
	const text = "loglevel notice\nport 6379\nloglevel debug\n"
	w := Wish{Steps: []Step{{Name: "loglevel"}}, Value: "warning", Dialect: "redis"}
	out, receipt, err := keyword.Put([]byte(text), w)
	if want := "loglevel notice\nport 6379\nloglevel warning\n"; err != nil || string(out) != want || receipt == nil {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
	w.Dialect = ""
	if out, _, err = keyword.Put([]byte(text), w); err != nil || !strings.Contains(Overridden("keyword", out, w), "line 3 sets loglevel again") {
		t.Errorf("for an unknown program, the plan does not name the later line: %q, %v", Overridden("keyword", out, w), err)
	}
}
