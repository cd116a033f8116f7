package site

import (
	"html"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestTheSite(t *testing.T) {
	site := build(t, repository)
	t.Run("HasNoBrokenLinkAndEmbedsNothingFromElsewhere", func(t *testing.T) { checkLinks(t, site) })

	t.Run("SearchFindsTheRightPageFirst", func(t *testing.T) {
		want := map[string]string{
			"?rollback": "undo.html", "?sudo password": "fleet.html", "?jump host": "fleet.html", "?compose": "containers.html",
			"?template": "templates.html",
		}
		for _, width := range []int{phone, desktop} {
			for word, v := range browse(t, site, width, slices.Sorted(maps.Keys(want))...) {
				if slices.Index(v.Results, want[word]) != 0 {
					t.Errorf("%s finds %v, want %s first", word, v.Results, want[word])
				}
			}
		}
	})

	t.Run("NavigationHasThreeParts", func(t *testing.T) {
		parts := browse(t, site, desktop, "manual.html")["manual.html"].Parts
		if want := []string{"Guides", "Reference", "For contributors"}; !slices.Equal(parts, want) {
			t.Errorf("the navigation has the parts %q, want %q", parts, want)
		}
	})

	t.Run("FitsEachScreenWithPicturesAndHighlightedCode", func(t *testing.T) {
		for _, width := range []int{phone, desktop} {
			views := browse(t, site, width, "index.html", "architecture.html", "deploy.html#node", "commands.html",
				"kinds/file.html#arguments", "kinds/index.html", "modules/restic.html")
			if views["index.html"].Pictures != 1 || views["architecture.html"].Pictures != 1 {
				t.Error("the README or the architecture lacks its picture")
			}
			if colours := views["modules/restic.html"].Colours; colours < 3 {
				t.Errorf("a block of HCL has %d colours", colours)
			}
		}
	})

	t.Run("NavigationHasEveryGuideKindAndModule", func(t *testing.T) {
		navigation := browse(t, site, desktop, "manual.html")["manual.html"].Navigation
		toURL := strings.NewReplacer("docs/", "", ".md", ".html")
		for _, pattern := range []string{"docs/[a-z]*.md", "docs/reference/*.md", "docs/kinds/*.md", "docs/modules/*.md"} {
			pages, err := fs.Glob(os.DirFS(repository), pattern)
			if len(pages) == 0 {
				t.Fatalf("no page matches %s: %v", pattern, err)
			}
			for _, page := range pages {
				if !slices.Contains(navigation, toURL.Replace(page)) {
					t.Errorf("the navigation lacks %s", page)
				}
			}
		}
	})
}

// checkLinks follows each address in the built pages, the theme's included.
func checkLinks(t *testing.T, site string) {
	t.Helper()
	files := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(site), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = harness.ReadPage(t, filepath.Join(site, name))
		}
		return err
	}))
	address := regexp.MustCompile(`<(\w+)[^<>]* (?:href|src)="([^"]*)"`)
	remoteStyle := regexp.MustCompile(`url\(["']?(https?:)?//`)
	for name, text := range files {
		if remoteStyle.MatchString(text) {
			t.Errorf("a style in %s fetches from elsewhere", name)
		}
		if path.Ext(name) != ".html" {
			continue
		}
		for _, m := range address.FindAllStringSubmatch(text, -1) {
			link, err := (&url.URL{Path: "/golem/" + name}).Parse(html.UnescapeString(m[2]))
			check(t, err)
			target, exists := files[strings.TrimPrefix(link.Path, "/golem/")]
			switch {
			case link.Host != "":
				if m[1] != "a" {
					t.Errorf("%s embeds %s", name, link)
				}
			case !exists:
				t.Errorf("%s: %s does not exist", name, m[2])
			case link.Fragment != "" && !strings.Contains(target, `id="`+link.Fragment+`"`):
				t.Errorf("%s: %s has no such anchor", name, m[2])
			}
		}
	}
}

func TestHTMLInAPageOrAKindsSummaryStaysText(t *testing.T) {
	const text = "# <marquee>title</marquee>\n\nA banner <marquee>sentence</marquee>. <!-- TestMarker -->\n\n" +
		"## A banner <marquee>heading</marquee>\n\n<script>document.write('<marquee>')</script>\n\n" +
		"<!-- run: Marker -->\n```hcl\n# <marquee>code</marquee> <!-- quoted -->\n```\n\n| \"><marquee> |\n|---|\n| <marquee>cell |\n"
	views := browse(t, build(t, smallRepository(t, text)), desktop, "guide.html", "kinds/web.html", "kinds/index.html", "?banner")
	for step, v := range views {
		harness.SaysAll(t, v.Text, "<marquee>title</marquee>", "<marquee>sentence</marquee>")
		if slices.Contains(v.Tags, "marquee") || strings.Contains(v.Text, "Marker") {
			t.Errorf("%s runs the page's HTML, or shows a comment:\n%s", step, v.Text)
		}
	}
	for _, page := range []string{"guide.html", "kinds/web.html"} {
		harness.SaysAll(t, views[page].Text, "<script>document.write", "<marquee>code</marquee> <!-- quoted -->", "<marquee>cell")
	}
}

func TestABrokenLinkOrARemotePictureStopsTheBuild(t *testing.T) {
	dir := smallRepository(t, "# Guide\n\nText. [a](gone.md) [b](README.md#gone) [c](../..) ![d](https://example.invalid/d.png)\n")
	out, err := makeSite(t, dir)
	if _, statErr := os.Stat(filepath.Join(dir, "dist")); err == nil || statErr == nil {
		t.Error("make site succeeded, or wrote pages")
	}
	harness.SaysAll(t, out, "docs/guide.md: link to gone.md: the repository has no such file", "docs/README.md has no such heading",
		"link to ../..: the repository has no such file", "d.png: the site fetches nothing from elsewhere")
}

func TestAMissingToolGetsTheLineThatInstallsIt(t *testing.T) {
	out, err := makeSite(t, repository, "DPKG_ADMINDIR="+t.TempDir())
	if err == nil {
		t.Error("make site succeeded")
	}
	harness.Says(t, out, "sudo apt-get install mkdocs-material python3-markdown-it")
}
