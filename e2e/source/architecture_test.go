package source

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheArchitectureNamesFilesAndFunctionsThatExist(t *testing.T) {
	page, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	// A Go file, perhaps after one of its functions: `type.method` (`dir/file.go`), or the same in two cells of a table.
	mention := regexp.MustCompile("(?:`(?:(\\w+)\\.)?(\\w+)` (?:\\(|\\| ))?`([\\w/]+\\.go)`")
	functions := 0
	for _, m := range mention.FindAllStringSubmatch(string(page), -1) {
		receiver, function, file := m[1], m[2], strings.Replace(m[3], "runcmd/", "commands/internal/runcmd/", 1)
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
