package archive_test

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:    archive.Type(),
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{"archive": sampleArchive},
		Host: func(b *laws.Bench) func() string {
			for _, data := range suiteArchives {
				_, err := b.Store.Put(data)
				b.Must(err)
			}
			return laws.Files(b)
		},
		Sweepers: []*port.ResourceType{file.Type()},
		Lost:     []string{"/d", "/new"},
		Drift: func(b *laws.Bench) string {
			dir := b.Root + port.Str(b.Glyph.Attrs, "path")
			for _, file := range []string{dir + "/dir/it", dir + "/found", dir + "/it"} { // each archive has one of them
				if _, err := os.Lstat(file); err != nil {
					continue
				}
				if b.OneOf("delete", "overwrite") == "delete" {
					b.Must(os.Remove(file))
					return ""
				}
				b.Must(os.WriteFile(file, []byte("by hand"), 0o644))
				return "by hand"
			}
			b.Fatalf("%s has no file of the archive", dir)
			return ""
		},
	})
}

func sampleArchive(t *rapid.T) scrolls.Attrs {
	data := rapid.SampledFrom(suiteArchives).Draw(t, "archive")
	a := scrolls.Attrs{
		"path":   rapid.SampledFrom([]string{"/d", "/d", "/new/place"}).Draw(t, "path"),
		"source": map[string]any{"path": "it.gz", "sha256": host.FileNode(data).Hash, "size": json.Number(fmt.Sprint(len(data)))},
	}
	if rapid.Bool().Draw(t, "exclude") {
		a["exclude"] = []any{"ln", "other"}
	}
	return a
}
