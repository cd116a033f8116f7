package reconcilers_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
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

func TestTheReadmeHasEveryKindAndEveryFolder(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	listedKinds, listedFolders := map[string]string{}, map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*` \\| )?\\[.*?\\]\\((.*?)\\) \\|").FindAllStringSubmatch(string(page), -1) {
		listedFolders[row[2]] = true
		for _, kind := range regexp.MustCompile(`\w+`).FindAllString(row[1], -1) {
			listedKinds[kind] = row[2]
		}
	}
	kinds, folders := map[string]string{}, map[string]bool{}
	for _, k := range reconcilers.All {
		kinds[k.Name] = folderOf(k.Kind)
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
	if diff := cmp.Diff(listedKinds, kinds) + cmp.Diff(listedFolders, folders); diff != "" {
		t.Errorf("README.md needs the rows with +, and not those with -:\n%s", diff)
	}
}
