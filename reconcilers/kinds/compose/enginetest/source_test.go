package enginetest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAMountedFileThatBecomesLessReadableGetsAWarning(t *testing.T) {
	h, dir := newShopHost(t), t.TempDir()
	declare := func(mode os.FileMode) *scrolls.Scroll {
		for name, text := range map[string]string{"compose.yaml": "services: {db: {image: 'db:1', volumes: ['./db.conf:/db.conf:ro']}}", "db.conf": "a"} {
			if err := errors.Join(os.WriteFile(dir+"/"+name, []byte(text), mode), os.Chmod(dir+"/"+name, mode)); err != nil {
				t.Fatal(err)
			}
		}
		content, err := scrolls.OpenContent(dir)
		if err != nil {
			t.Fatal(err)
		}
		packed, err := io.ReadAll(content)
		if err := errors.Join(err, content.Close()); err != nil {
			t.Fatal(err)
		}
		source := map[string]any{"path": "shop", "directory": true, "sha256": host.FileNode(packed).Hash}
		g := applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "source": source})
		g.Files = map[string]string{"source": dir}
		return applytest.Once(g)
	}
	warnings := func(mode os.FileMode) string { return fmt.Sprint(h.MustApply(t, declare(mode)).Plan.Warnings) }
	warnings(0o644)
	applytest.Says(t, warnings(0o640), "Fewer users will be able to read /srv/shop/db.conf (0644 → 0640), so")
	if err := os.Chmod(h.RootDir+"/srv/shop/db.conf", 0o644); err != nil {
		t.Fatal(err)
	}
	if got := warnings(0o640) + warnings(0o644); got != "[][]" {
		t.Errorf("a repair or more access gets the warnings %s", got)
	}
}
