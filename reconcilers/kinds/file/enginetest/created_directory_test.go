package enginetest

import (
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestADirectoryThatAnotherGlyphCreatedIsNoOriginal(t *testing.T) {
	directory := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/shop", "mode": "0750"})
	for name, creator := range map[string]*scrolls.Glyph{
		"the plan foresees the removal": applytest.Glyph("git", scrolls.Attrs{"path": "/srv/shop", "source": "/repo"}),
		"only the run sees the removal": applytest.Glyph("command", scrolls.Attrs{"name": "make", "run": []any{"mkdir"}, "undo": []any{"rmdir"}}),
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/etc/found": "", "/srv/found": ""})
			shop := h.RootDir + "/srv/shop"
			h.Arrange = func(opened *host.Host) {
				laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
					switch c.Argv[0] {
					case "mkdir":
						return fake.Answer{}, true, os.Mkdir(shop, 0o755)
					case "rmdir":
						return fake.Answer{}, true, os.Remove(shop)
					case "git":
						return fake.Git(h.RootDir+c.Dir, c.Argv[1:]), true, nil
					}
					return fake.Answer{}, false, nil
				})
			}
			alone, both := applytest.ScrollOf(applytest.LeafOf("a", creator)), applytest.ScrollOf(applytest.LeafOf("a", directory, creator))
			h.MustApply(t, alone)
			h.MustApply(t, both)
			h.MustApply(t, alone)
			if info, err := os.Stat(shop); err != nil || info.Mode().Perm() != 0o755 {
				t.Fatalf("while its creator stays, the directory must get its mode back: %v, %v", info, err)
			}
			h.MustApply(t, both)
			h.MustApply(t, nil)
			if _, err := os.Stat(shop); !os.IsNotExist(err) {
				t.Errorf("the destroy left the directory: %v", err)
			}
		})
	}
}

func TestAnOriginalDirectoryThatSomebodyDeletedComesBack(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/shop/page": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/shop", "mode": "0750"}))))
	if err := os.RemoveAll(h.RootDir + "/srv/shop"); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, nil)
	if _, err := os.Stat(h.RootDir + "/srv/shop"); err != nil {
		t.Error(err)
	}
}
