// Package planted has a law with a fault that only a search finds.
package planted

import (
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

func TestLaw(t *testing.T) { law(t) }

func law(t *testing.T) {
	defer steady.Cases(0, 100)() // so a usual run has only the saved cases
	rapid.Check(t, func(t *rapid.T) {
		if n := rapid.IntRange(0, 1<<20).Draw(t, "n"); n >= 1234 && os.Getenv("MENDED") == "" {
			t.Log(strings.Repeat("a line too long for rapid ", 3000))
			t.Fatalf("broken at %d.", n)
		}
	})
}

func TestNoLaw(t *testing.T) {
	if steady.Search.Runs() {
		t.Error("a search ran a test that is no law")
	}
}
