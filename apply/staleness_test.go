package apply_test

import (
	"testing"

	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

func TestAFileInADirectoryThatTheRunBringsBackHasNotMoved(t *testing.T) {
	h := NewTempHost(t)
	defer h.Remove()
	h.WriteFile(t, "/srv/deep/list", "theirs\n")
	found := h.Fingerprint(t, true)
	s := ScrollOf(
		LeafOf("b", Glyph("line", scrolls.Attrs{"path": "/srv/deep/list", "line": "one", "ensure": "absent"})),
		LeafOf("a", Glyph("directory", scrolls.Attrs{"path": "/srv/deep", "ensure": "absent", "purge": true})),
	)
	for _, s := range []*scrolls.Scroll{s, s, nil} {
		h.MustApply(t, s)
	}
	if diff := Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}
