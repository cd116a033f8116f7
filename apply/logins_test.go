package apply

import (
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func TestOnlyChangesThatRestrictAnAccountCountAsRevokedLogins(t *testing.T) {
	old := &scrolls.Glyph{Attrs: scrolls.Attrs{"authorized_keys": []any{"a"}}}
	for _, c := range []struct {
		name   string
		value  any
		closes bool
	}{
		{"authorized_keys", []any{"b"}, true},
		{"authorized_keys", []any{"a", "b"}, false},
		{"ensure", "absent", true},
		{"locked", true, true},
		{"locked", false, false},
		{"password", "$y$new", true},
		{"comment", "Bob", false},
	} {
		next := &scrolls.Glyph{Attrs: scrolls.Attrs{"authorized_keys": []any{"a"}}}
		next.Attrs[c.name] = c.value
		s := &state.Step{Sort: port.UserSort, Glyphs: []state.StepGlyph{{Op: state.Replace, Key: "user:bob", Old: old, New: next, Changed: true}}}
		if got := closedLogins(s); (len(got) > 0) != c.closes {
			t.Errorf("%s = %v: got %v", c.name, c.value, got)
		}
	}
}
