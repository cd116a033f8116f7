package enginetest

import (
	"fmt"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestEditingAFileWithBareCarriageReturnsIsRefused(t *testing.T) {
	const path, found = "/etc/fstab", "proc /proc proc defaults 0 0\rtmpfs /tmp tmpfs defaults 0 0\r"
	for _, g := range []*scrolls.Glyph{
		applytest.LineGlyph(path, "# more"),
		applytest.Glyph("fstab", scrolls.Attrs{"target": "/data", "source": "LABEL=data"}),
		applytest.Glyph("region", scrolls.Attrs{"path": path, "name": "r", "content": "# more\n"}),
	} {
		h := applytest.HostWith(t, map[string]string{path: found})
		_, _, err := h.Planned(applytest.Leaves([]*scrolls.Glyph{g}), "site")
		applytest.Says(t, fmt.Sprint(err), "its lines end in carriage returns alone")
	}
}

func TestEditingAnFstabWithBareCarriageReturnsAndOneNewlineIsRefused(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/fstab": "tmpfs /data tmpfs defaults 0 0\rtmpfs /tmp tmpfs defaults 0 0\r\n"})
	_, _, err := h.Planned(applytest.Leaves([]*scrolls.Glyph{applytest.Glyph("fstab", scrolls.Attrs{"target": "/data", "source": "LABEL=data"})}), "site")
	applytest.Says(t, fmt.Sprint(err), "its lines end in carriage returns alone")
}
