package command

import (
	"testing"

	"golem/scrolls"
)

func TestProgressTellsAGuardFromItsCommand(t *testing.T) {
	described := &scrolls.Glyph{Attrs: scrolls.Attrs{"description": "migrate"}}
	for attr, want := range map[string]string{
		"run":    "migrate",
		"undo":   "undo: migrate",
		"found":  "looking at the host for: migrate",
		"onlyif": "asking whether it is needed: migrate",
		"unless": "asking whether it is needed: migrate",
	} {
		if got := progressText(described, attr); got != want {
			t.Errorf("%s: got %q, want %q", attr, got, want)
		}
		if got := progressText(&scrolls.Glyph{}, attr); got != "" {
			t.Errorf("%s without a description: got %q", attr, got)
		}
	}
}
