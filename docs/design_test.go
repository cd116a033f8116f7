package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTheIndexOfTheDesignListsEachPageOnce(t *testing.T) {
	pages, err := filepath.Glob("design/[a-z]*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages (%v)", err)
	}
	index := read(t, "design/README.md")
	for _, page := range pages {
		if rows := strings.Count(index, "]("+filepath.Base(page)+") |"); rows != 1 {
			t.Errorf("design/README.md has %d rows for %s, want 1", rows, page)
		}
	}
}

// The tests of e2e/manual follow the links in Markdown. A comment cites a page by its path.
func TestEachPageOfTheDesignThatTheSourceCitesExists(t *testing.T) {
	citation, citations := regexp.MustCompile(`docs/design/[\w-]+\.md`), 0
	err := filepath.WalkDir("..", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if extension := filepath.Ext(file); extension != ".go" && extension != ".py" {
			return nil
		}
		for _, page := range citation.FindAllString(read(t, file), -1) {
			citations++
			if _, err := os.Stat(filepath.Join("..", page)); err != nil {
				t.Errorf("%s cites %s: %v", file, page, err)
			}
		}
		return nil
	})
	if err != nil || citations == 0 {
		t.Fatalf("found %d citations (%v)", citations, err)
	}
}
