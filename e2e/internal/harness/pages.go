package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// MarkedBlock finds the fenced block that follows a marker, and returns where its text is.
func MarkedBlock(text, marker string) (from, to int, err error) {
	at := strings.Index(text, marker)
	if at < 0 {
		return 0, 0, fmt.Errorf("there is no %q", marker)
	}
	open := strings.Index(text[at:], "\n```")
	if open < 0 {
		return 0, 0, fmt.Errorf("no block follows %q", marker)
	}
	from = at + open + len("\n```")
	from += strings.Index(text[from:], "\n") + 1
	end := strings.Index(text[from:], "```")
	if end < 0 {
		return 0, 0, fmt.Errorf("the block after %q has no end", marker)
	}
	return from, from + end, nil
}

func ReadPage(t testing.TB, page string) string {
	t.Helper()
	data, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// FunctionsInTheSource are the names under which functions are put into the language.
func FunctionsInTheSource(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("../../scrolls/*.go")
	if err != nil {
		t.Fatal(err)
	}
	pure, err := filepath.Glob("../../scrolls/funcs/*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = slices.DeleteFunc(append(files, pure...), func(file string) bool {
		return slices.Contains([]string{"inventory.go", "hostvalue.go"}, filepath.Base(file)) // their tables are the attributes of hosts
	})
	var names []string
	named := regexp.MustCompile(`(?:all\["([a-z0-9]+)"\] = )|(?:\t| )"([a-z0-9]+)": +(?:[a-z]+\.[A-Za-z]+Func\b|[a-zA-Z0-9]+(?:Func|Text)\b|[a-zA-Z]+\()`)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, m := range named.FindAllStringSubmatch(ReadPage(t, file), -1) {
			names = append(names, m[1]+m[2])
		}
	}
	if len(names) < 80 {
		t.Fatalf("found only %d functions in the source: %v", len(names), names)
	}
	return names
}

// Snippet is the block of a page behind a marker.
func Snippet(t testing.TB, page, name string) string {
	t.Helper()
	from, to, err := MarkedBlock(page, "<!-- run: "+name+" -->")
	if err != nil {
		t.Fatal(err)
	}
	return page[from:to]
}
