package user

import (
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestAHomeIsLeftToACommandWhoseGuardNamesIt(t *testing.T) {
	for _, guard := range []string{"unless", "onlyif"} {
		command := &scrolls.Glyph{Kind: "command", Attrs: scrolls.Attrs{guard: []any{"test", "-d", "/srv/app"}}}
		w := &port.World{Needed: func(string) bool { return false }, Glyphs: []*scrolls.Glyph{command}}
		if !isLeftToOthers(w, "/srv/app", "/data/app") || isLeftToOthers(w, "/srv/other", "/srv/other") {
			t.Errorf("%s does not decide which home golem creates", guard)
		}
	}
}
