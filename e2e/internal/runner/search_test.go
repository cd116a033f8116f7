package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

const root = "../../.."

// laws are the names by which make search finds its tests.
func laws(t *testing.T) string { return makeVariable(t, "LAWS") }

// makeVariable returns all that the Makefile assigns and appends to a variable.
func makeVariable(t *testing.T, name string) string {
	t.Helper()
	makefile, err := os.ReadFile(root + "/Makefile")
	var values []string
	for _, line := range regexp.MustCompile(`(?m)^`+name+` *[:+]= (.*)`).FindAllSubmatch(makefile, -1) {
		values = append(values, string(line[1]))
	}
	if values == nil {
		t.Fatalf("the Makefile has no %s: %v", name, err)
	}
	return strings.Join(values, " ")
}

// plantedModule returns a module with testdata/planted, and a copy of steady.
func plantedModule(t *testing.T) string {
	dir := t.TempDir()
	for to, from := range map[string]string{"planted": "testdata/planted", "e2e/steady": root + "/e2e/steady"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestACaseThatTheSearchFindsIsShrunkSavedAndReplayed(t *testing.T) {
	steady.Slow(t, "it takes long")
	t.Setenv("GOLEM_SEARCH", "")
	dir := plantedModule(t)
	runner := func(passes bool, args ...string) string {
		t.Helper()
		var out strings.Builder
		err := run(dir, append(args, "./planted", "--", "-vet=off", "-ldflags=-s -w"), &out)
		if (err == nil) != passes {
			t.Fatalf("runner %v ends with %v\n%.3000s", args, err, out.String())
		}
		return out.String()
	}
	runner(true)
	found := runner(false, "-using", laws(t), "-for", "1h") // it ends when no package is left
	wantText(t, found, []string{"broken at 1234.", "saved a shrunk case"}, []string{"no law"})
	wantText(t, runner(false), []string{"--- FAIL: golem/planted TestLaw", "broken at 1234."}, []string{unreadCase})
	t.Setenv("MENDED", "1")
	runner(true)
}

func TestAJobsTestsAreFoundThroughTheHelpers(t *testing.T) {
	for using, want := range map[string]struct{ has, lacks string }{
		laws(t):       {"TestLawAFailureFollowsThePolicyAndStaysInItsLeaf", "TestFailureAtEveryCall"},
		"steady.Soak": {"TestCrashInRecovery", "TestLawAFailureFollowsThePolicyAndStaysInItsLeaf"},
	} {
		j := job{dir: root, patterns: []string{"./apply/enginetest"}, using: strings.Fields(using), run: regexp.MustCompile("")}
		selected, err := j.selectTests(nil)
		if err != nil {
			t.Fatal(err)
		}
		if tests := selected[0].tests; !slices.Contains(tests, want.has) || slices.Contains(tests, want.lacks) {
			t.Errorf("the tests of apply that use %s are %v", using, tests)
		}
	}
}

// rapid finds a saved case by its test's name, so a test that is renamed loses its cases without a word.
func TestEverySavedCaseHasItsTest(t *testing.T) {
	all, err := job{dir: root}.list("./...")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		files, err := filepath.Glob(filepath.Join(p.Dir, "testdata", "rapid", "*", "*"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			tests, err := uses{}.add(p, slices.Concat(p.TestGoFiles, p.XTestGoFiles))
			if err != nil {
				t.Fatal(err)
			}
			name := filepath.Base(filepath.Dir(file))
			owns := func(test string) bool { return name == test || strings.HasPrefix(name, test+"_") }
			if !slices.ContainsFunc(tests, owns) || !strings.HasPrefix(filepath.Base(file), name+"-") {
				t.Errorf("no test replays %s: give the file and its folder the test's name", file)
			}
		}
	}
}
