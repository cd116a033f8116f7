package enginetest

import (
	"archive/tar"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// writeArchives puts an archive on the host that has an image of some names, which the engines can load.
func writeArchives(h *applytest.PodHost, t *testing.T, file string, digit int, names ...string) {
	t.Helper()
	id := strings.Repeat(fmt.Sprint(digit), 64)
	said := fmt.Sprintf(`[{"Config":"%s.json","RepoTags":["%s"]}]`, id, strings.Join(names, `","`))
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := w.WriteHeader(&tar.Header{Name: "manifest.json", Mode: 0o644, Size: int64(len(said)), Typeflag: tar.TypeReg})
	if err == nil {
		_, err = w.Write([]byte(said))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	h.WriteFile(t, file, b.String())
	for _, engine := range []string{"podman", "docker"} {
		h.Change(engine, func(e *fake.Engine) { e.Registry["docker-archive:"+file] = &fake.Image{ID: id, Names: names} })
	}
}

// TestTagsThatAnArchiveOverwritesAreRestored has images in archives whose names others have: somebody's image, one that golem
// pulled, and golem's own of an older archive.
func TestTagsThatAnArchiveOverwritesAreRestored(t *testing.T) {
	for _, engine := range []string{"podman", "docker"} {
		t.Run(engine, func(t *testing.T) {
			h := applytest.NewPodHost(t)
			h.Change(engine, func(e *fake.Engine) {
				for digit, name := range map[string]string{"a": "localhost/own:1", "b": "localhost/own:2"} {
					e.Images[strings.Repeat(digit, 64)] = &fake.Image{ID: strings.Repeat(digit, 64), Names: []string{name}}
				}
				e.Registry["localhost/own:3"] = &fake.Image{ID: strings.Repeat("c", 64), Names: []string{"localhost/own:3"}}
			})
			writeArchives(h, t, "/srv/one.tar", 6, "localhost/own:1", "localhost/own:2", "localhost/own:3")
			writeArchives(h, t, "/srv/two.tar", 7, "localhost/own:1")
			found := h.Less()
			of := func(image string, command ...any) *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", image, "engine", engine, "command", command)))
			}
			h.MustApply(t, of("localhost/own:3"))
			pulled := h.Less()

			// What fails is undone, names and all.
			failing := of("docker-archive:/srv/one.tar", "end", "3")
			if r, err := h.Apply(failing, "run"); err != nil || !r.Partial() {
				t.Fatalf("it does not fail: %v", err)
			}
			h.Same("rolled back", pulled)

			r := h.MustApply(t, of("docker-archive:/srv/one.tar"))
			applytest.Says(t, applytest.PlanText(t, r.Plan), "the old image localhost/own:1 is kept as localhost/own:1.found")
			applytest.Says(t, h.Less(), "image "+strings.Repeat("a", 64)+" [localhost/own:1.found]", "image "+strings.Repeat("6", 64)+" [localhost/own:1 localhost/own:2 localhost/own:3]")
			first := withoutHolds(h.Less())
			if strings.Contains(first, strings.Repeat("c", 64)) {
				t.Errorf("the image that golem pulled is still there:\n%s", first)
			}
			h.MustApply(t, of("docker-archive:/srv/two.tar"))
			applytest.Says(t, h.Less(), "image "+strings.Repeat("a", 64)+" [localhost/own:1.found]", "image "+strings.Repeat("b", 64)+" [localhost/own:2]")

			// The file of an archive gets another image.
			writeArchives(h, t, "/srv/two.tar", 8, "localhost/own:1")
			h.MustApply(t, of("docker-archive:/srv/two.tar", "serve"))
			if now := withoutHolds(h.Less()); strings.Contains(now, strings.Repeat("7", 64)) {
				t.Errorf("the image that the archive had before is still there:\n%s", now)
			}
			applytest.Says(t, applytest.PlanText(t, h.MustApply(t, nil).Plan), "localhost/own:1.found gets its name back")
			h.Same("after destroy", found)
		})
	}
}
