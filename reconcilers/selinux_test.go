package reconcilers_test

import (
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestRemovingAGlyphKeepsANewerSELinuxLabel(t *testing.T) {
	const path, newer = "/etc/hostname", "system_u:object_r:hostname_etc_t:s0\x00"
	for _, g := range []*scrolls.Glyph{
		applytest.FileGlyph(path, "new\n"), applytest.LineGlyph(path, "new"), applytest.Glyph("hostname", scrolls.Attrs{"name": "new"}),
	} {
		t.Run(g.Kind, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{path: "old\n"})
			file := host.LinkXattrs{Path: h.RootDir + path}
			if err := file.Set(linux.SELinuxLabel, []byte("system_u:object_r:etc_t:s0\x00")); err != nil {
				t.Skipf("this user or file system cannot set an SELinux label: %v", err)
			}
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", g)))
			if err := file.Set(linux.SELinuxLabel, []byte(newer)); err != nil {
				t.Fatal(err)
			}
			h.MustApply(t, applytest.ScrollOf())
			h.Content(t, path, "old\n")
			if attrs, err := host.ReadXattrs(file); err != nil || string(attrs[linux.SELinuxLabel]) != newer {
				t.Errorf("the attributes are %q (%v), want the label %q", attrs, err, newer)
			}
		})
	}
}
