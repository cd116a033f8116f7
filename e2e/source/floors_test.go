package source

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// belowTheContracts has the packages that the top-level internal may import, besides its own and those of scrolls (ADR 0222).
var belowTheContracts = []string{"golem/reconcilers/port", "golem/reconcilers/host", "golem/state"}

func TestTheTopLevelInternalStandsBelowTheKinds(t *testing.T) {
	eachPackage(t, func(p golemPackage) {
		if !isTopInternal(p.ImportPath) {
			return
		}
		if placeOf(p.ImportPath) <= placeOf("a kind") {
			t.Errorf("%s must follow the kinds in order, in order_test.go", p.ImportPath)
		}
		for _, imported := range p.own(p.Imports) {
			isBelow := isTopInternal(imported) || topFolderOf(imported) == "scrolls" || slices.Contains(belowTheContracts, imported)
			if !isBelow {
				t.Errorf("%s imports %s: ask internal/traits, take an interface, or move the code to its user", p.ImportPath, imported)
			}
		}
	})
}

func topFolderOf(pkg string) string {
	top, _, _ := strings.Cut(strings.TrimPrefix(pkg, "golem/"), "/")
	return top
}

func TestAPackageWithOneUserLiesBeneathThatUser(t *testing.T) {
	users := map[string]map[string]bool{} // the top folders that import each package
	eachPackage(t, func(p golemPackage) {
		for _, imported := range p.own(p.Imports) {
			if users[imported] == nil {
				users[imported] = map[string]bool{}
			}
			users[imported][topFolderOf(p.ImportPath)] = true
		}
	})
	for pkg, tops := range users {
		if isTopInternal(pkg) && len(tops) == 1 && !tops["internal"] {
			t.Errorf("only %s imports %s: move it to %[1]s/internal", slices.Collect(maps.Keys(tops))[0], pkg)
		}
	}
}

func TestNoContractPassesValuesThroughACache(t *testing.T) {
	eachPackage(t, func(p golemPackage) {
		if !isTopInternal(p.ImportPath) {
			return
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if bytes.Contains(source, []byte("host.Remember(")) || bytes.Contains(source, []byte("Cache.Recall(")) {
				t.Errorf("%s/%s uses a cache: add a field to runstate.State", p.ImportPath, name)
			}
		}
	})
}
