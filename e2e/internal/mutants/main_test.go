package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// shop is a module with four possible mutants. Its tests fail with the first, reach the second, crash with the third, and do not
// reach the fourth.
var shop = map[string]string{
	"go.mod": "module shop\n",
	"main.go": `package main

func isOpen(lit, unlocked bool) bool { return lit && unlocked }

func isAdult(age int) bool { return age >= 18 }

func count(stock map[string]int) int {
	stock = map[string]int{}
	stock["tea"]++
	return len(stock)
}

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

func TestCrash(t *testing.T) { go func() { count(nil); close(counted) }(); <-counted }

var counted = make(chan bool)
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
		`TestBroken fails without a mutant`,
		`is caught: TestShop fails`,
		`is caught: TestCrash fails`,
		`main.go:5\s+was: age >= 18\s+now: \(age\) > \(18\)\s+reached by: shop`,
		`main.go:14\s+without: println\("hello"\)\s+reached by: no test`,
		`The tests catch 2 of 4 mutants`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, "main.go")); err != nil || string(text) != shop["main.go"] {
		t.Errorf("the source has changed (%v):\n%s", err, text)
	}
}
