package file

import (
	"testing"

	"golem/scrolls"
)

func TestReadingArgumentsDoesNotAllocate(t *testing.T) {
	a := scrolls.Attrs{"path": "/etc/motd", "mode": "0600", "follow": true, "source": map[string]any{}, "validate": []any{"true"}}
	var got arguments
	if n := testing.AllocsPerRun(100, func() { got = argumentsOf(a) }); n != 0 {
		t.Errorf("%v allocations, want none", n)
	}
	if want := (arguments{path: "/etc/motd", hasMode: true, follow: true, hasSource: true, hasValidate: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
