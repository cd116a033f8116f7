package paths_test

import (
	"os"
	"testing"

	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

// A scroll gives a directory to one user and a file in it to another: a host that has neither yet takes it, as one
// does on which both are in force.
func TestADirectoryAndAFileInItOfDifferentOwnersCanBeMadeAnew(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	h := HostWith(t, map[string]string{"/srv/found": ""})
	found := h.Fingerprint(t, true)
	wants := func() *scrolls.Scroll {
		return ScrollOf(LeafOf("a",
			Glyph("directory", scrolls.Attrs{"path": "/srv/app", "owner": "8"}),
			Glyph("file", scrolls.Attrs{"path": "/srv/app/f", "content": "x\n", "owner": "33"}),
			Glyph("line", scrolls.Attrs{"path": "/srv/app/f", "line": "y"}),
			Glyph("directory", scrolls.Attrs{"path": "/srv/app/sub", "owner": "33"}),
			Glyph("link", scrolls.Attrs{"path": "/srv/app/sub/l", "target": "../f"})))
	}
	h.MustApply(t, wants())
	if r := h.MustApply(t, wants()); !r.Plan.Empty() {
		t.Errorf("a second apply has something to do: %s", Changes(r))
	}
	h.MustApply(t, nil)
	if diff := Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}
