package reconcilers_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golem/reconcilers"
	"golem/scrolls"
)

// folderOf returns the folder of the package that checks a kind's arguments or, if there is no Check, builds its key.
func folderOf(k scrolls.Kind) string {
	for _, function := range []any{k.Check, k.Identity, k.Shape} {
		if f := reflect.ValueOf(function); !f.IsNil() {
			folder, _, _ := strings.Cut(strings.TrimPrefix(runtime.FuncForPC(f.Pointer()).Name(), "golem/reconcilers/"), ".")
			return folder
		}
	}
	return ""
}

func TestTheSourceFolderOfAKindIsFoundEvenIfItsCheckFieldIsNil(t *testing.T) {
	k := reconcilers.KindOf("hostname").Kind
	k.Check = nil
	if got := folderOf(k); got != "hostname" {
		t.Errorf("the folder is %q", got)
	}
}

// kindRows returns the rows of the README's first table, one for each folder with kinds.
func kindRows() string {
	names := map[string][]string{}
	for _, k := range reconcilers.All {
		folder := folderOf(k.Kind)
		names[folder] = append(names[folder], k.Name)
	}
	var rows []string
	for folder, own := range names {
		rows = append(rows, fmt.Sprintf("| `%s` | [%s](%[2]s) |\n", strings.Join(slices.Sorted(slices.Values(own)), "`, `"), folder))
	}
	return strings.Join(slices.Sorted(slices.Values(rows)), "")
}

func TestTheReadmePageLeadsFromEveryKindToItsFolder(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)(^\\| `.*\n)+").Find(page)
	want := strings.Replace(string(page), string(rows), kindRows(), 1)
	if *updateDocs {
		if err := os.WriteFile("README.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(string(page), want); diff != "" {
		t.Errorf("README.md has other kinds than list.go; go test ./reconcilers -run Page -update-docs writes its table anew\n%s", diff)
	}
}

func TestTheReadmeHasEveryFolder(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	listedFolders, folders := map[string]bool{}, map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*` \\| )?\\[.*?\\]\\((.*?)\\) \\|").FindAllStringSubmatch(string(page), -1) {
		listedFolders[row[2]] = true
	}
	err = filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		dir := filepath.Dir(path)
		needsNoRow := dir == "." || strings.Contains(dir, "testdata") || filepath.Base(dir) == "enginetest"
		if filepath.Ext(path) == ".go" && !needsNoRow {
			folders[dir] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(listedFolders, folders); diff != "" {
		t.Errorf("README.md needs the rows with +, and not those with -:\n%s", diff)
	}
}
