// Package site builds the manual with make site, and reads it in Chromium.
//
// With GOLEM_SCREENSHOTS=DIR, the tests leave a picture of each page that they open.
package site

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/steady"
)

const (
	repository     = "../.."
	phone, desktop = 375, 1400 // in pixels
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// makeSite runs make site in a repository.
func makeSite(t *testing.T, dir string, env ...string) (output string, err error) {
	t.Helper()
	steady.Site.Only(t, "it needs MkDocs and Chromium")
	cmd := exec.Command("make", "-C", dir, "site", "VERSION=test")
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// build returns the directory of a repository's site.
func build(t *testing.T, dir string) string {
	t.Helper()
	if out, err := makeSite(t, dir); err != nil {
		t.Fatalf("make site: %v\n%s", err, out)
	}
	return filepath.Join(dir, "dist/site")
}

// smallRepository returns a repository whose only guide and only kind have this text.
func smallRepository(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{
		"README.md":          "# golem\n",
		"examples/README.md": "# Examples\n",
		"docs/README.md":     "# Manual\n\n## Pages\n\n| [Guide](guide.md) | [Kinds](kinds) |\n",
		"docs/guide.md":      text,
		"docs/kinds/web.md":  text,

		"docs/design/README.md": "# Design\n",
	} {
		path := filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(content), 0o644))
	}
	for _, name := range []string{"Makefile", ".ci"} {
		target, err := filepath.Abs(filepath.Join(repository, name))
		check(t, err)
		check(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	return dir
}

// A view is a page as Chromium shows it.
type view struct {
	Text                                      string
	Width, Pictures, Colours                  int
	Fetched, Navigation, Parts, Results, Tags []string
}

// browse serves a site below a path, as GitHub Pages does, and returns the view after each step of browse.py.
// The test fails if a page fetches from another address, or is wider than the screen.
func browse(t *testing.T, site string, width int, steps ...string) map[string]view {
	t.Helper()
	server := httptest.NewServer(http.StripPrefix("/golem", http.FileServer(http.Dir(site))))
	defer server.Close()
	base := server.URL + "/golem/"
	cmd := exec.Command("/usr/bin/python3", append([]string{"browse.py", base, strconv.Itoa(width)}, steps...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	check(t, err)
	var views map[string]view
	check(t, json.Unmarshal(out, &views))
	for step, v := range views {
		if v.Width > width {
			t.Errorf("%s is %d pixels wide on a screen of %d", step, v.Width, width)
		}
		for _, address := range v.Fetched {
			if !strings.HasPrefix(address, base) {
				t.Errorf("%s fetches %s", step, address)
			}
		}
	}
	return views
}
