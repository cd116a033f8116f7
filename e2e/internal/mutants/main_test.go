package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// shop is a module with three possible mutants: its test catches the first, reaches the second, and does not reach the third.
var shop = map[string]string{
	"go.mod": "module shop\n",
	"main.go": `package main

func isOpen(lit, unlocked bool) bool { return lit && unlocked }

func isAdult(age int) bool { return age >= 18 }

func main() {
	println("hello")
}
`,
	"main_test.go": `package main

import "testing"

func TestShop(t *testing.T) {
	if isOpen(true, false) || !isAdult(40) {
		t.Fail()
	}
}

func TestBroken(t *testing.T) { isAdult(1); t.Fail() }
`,
}

func TestOnlyAMutantThatFailsAPassingTestIsCaught(t *testing.T) {
	dir := t.TempDir()
	for name, text := range shop {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := run(t.Context(), dir, []string{"-in", ".", "."}, &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`shop TestBroken fails without a mutant`,
		`is caught by shop TestShop`,
		`survives 1 tests: main.go:5\s+was: age >= 18\s+now: \(age\) > \(18\)`,
		`survives 0 tests: main.go:8\s+without: println\("hello"\)`,
		`The tests catch 1 of 3 mutants`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, "main.go")); err != nil || string(text) != shop["main.go"] {
		t.Errorf("the source has changed (%v):\n%s", err, text)
	}
}
