package enginetest

import (
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAFileInARestoredDirectoryDoesNotCountAsChangedSinceThePlan(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	h.WriteFile(t, "/srv/deep/list", "theirs\n")
	found := h.Fingerprint(t, true)
	s := applytest.ScrollOf(
		applytest.LeafOf("b", applytest.Glyph("line", scrolls.Attrs{"path": "/srv/deep/list", "line": "one", "ensure": "absent"})),
		applytest.LeafOf("a", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/deep", "ensure": "absent", "purge": true})),
	)
	for _, s := range []*scrolls.Scroll{s, s, nil} {
		h.MustApply(t, s)
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}
