package links

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

func TestTheWritableMountsComeFromTheJournalAndFromBothEngines(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"etc/docker/daemon.json": `{"data-root": "/big/docker"}`,
		"big/docker/containers/1/config.v2.json": `{"MountPoints": {"/a": {"Source": "/alias/a", "RW": true}, "/b": {"Source": "/read"},
			"/host": {"Source": "/", "RW": true}}}`,
		"var/lib/containers/storage/overlay-containers/2/userdata/config.json": `{"mounts": [{"source": "proc"},
			{"source": "/srv", "options": ["rbind"]}, {"source": "/read", "options": ["ro"]}]}`,
	} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/big", root+"/alias"); err != nil {
		t.Fatal(err)
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	dirs := h.NewDirs()
	defer dirs.Close()
	mounts := []any{map[string]any{"source": "/data"}, map[string]any{"source": "/read", "read_only": true}, map[string]any{"volume": "v"}}
	record := &state.Record{Sort: "container", Layers: []state.Layer{{Glyph: &scrolls.Glyph{Attrs: scrolls.Attrs{"mounts": mounts}}}}}
	got := WritableMounts(h, dirs, slices.Values([]*state.Record{record}))
	if want := []string{"/alias/a", "/big/a", "/data", "/srv"}; !slices.Equal(got, want) {
		t.Errorf("the mounts are %q, want %q", got, want)
	}
	const volume = "/var/lib/docker/volumes/shop/_data"
	if got := volumesAround(volume + "/a/b"); !slices.Equal(got, []string{volume}) {
		t.Errorf("the volumes are %q", got)
	}
}
