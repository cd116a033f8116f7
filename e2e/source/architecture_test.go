package source

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheArchitectureNamesFilesAndFunctionsThatExist(t *testing.T) {
	for _, page := range []string{"docs/architecture.md", "docs/file-and-service.md", "reconcilers/backup/README.md"} {
		t.Run(page, func(t *testing.T) { checkMentions(t, page) })
	}
}

// shortDirs has the pages' abbreviations of directories, each with the directory above it.
var shortDirs = map[string]string{
	"runcmd": "commands", "file": "reconcilers/kinds", "service": "reconcilers/kinds", "port": "reconcilers", "host": "reconcilers",
	"replace": "reconcilers/host",
}

func checkMentions(t *testing.T, name string) {
	page, err := os.ReadFile(filepath.Join("../..", name))
	if err != nil {
		t.Fatal(err)
	}
	// A Go file, perhaps after one of its functions: `type.method` (`dir/file.go`), or the same in two cells of a table.
	mention := regexp.MustCompile("(?:`(?:(\\w+)\\.)?(\\w+)` (?:\\(|\\| ))?`([\\w/]+\\.go)`")
	functions := 0
	for _, m := range mention.FindAllStringSubmatch(string(page), -1) {
		receiver, function, file := m[1], m[2], filepath.Join(shortDirs[filepath.Dir(m[3])], m[3])
		source, err := os.ReadFile(filepath.Join("../..", file))
		if err != nil {
			t.Error(err)
			continue
		}
		if function == "" {
			continue
		}
		functions++
		declaration := "func " + function + "("
		if receiver != "" {
			declaration = receiver + ") " + function + "("
		}
		if !strings.Contains(string(source), declaration) {
			t.Errorf("%s has no %q", file, declaration)
		}
	}
	if functions == 0 {
		t.Error("the page names no function")
	}
}
