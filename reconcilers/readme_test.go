package reconcilers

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
)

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
	for _, k := range All { // a kind's folder is the package that checks its arguments
		check := runtime.FuncForPC(reflect.ValueOf(k.Check).Pointer()).Name()
		kinds[k.Name], _, _ = strings.Cut(strings.TrimPrefix(check, "golem/reconcilers/"), ".")
	}
	err = filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if dir := filepath.Dir(path); filepath.Ext(path) == ".go" && dir != "." && !strings.Contains(dir, "testdata") {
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
