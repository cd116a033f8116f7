package harness

import (
	"regexp"
	"strings"
	"testing"
)

// adviceOfRefusal matches the advice of a refusal, and the indented lines below it.
var adviceOfRefusal = regexp.MustCompile(`(?m)^Write (?:this|one of these)[^:]*:\n((?:  .*\n)+)`)

// Cures returns the lines that the first refusal in golem's output says to write, for a test to paste.
func Cures(t testing.TB, output string) []string {
	t.Helper()
	found := adviceOfRefusal.FindStringSubmatch(output)
	if found == nil {
		t.Fatalf("golem names no line to write:\n%s", output)
	}
	return strings.Split(strings.TrimSuffix(found[1], "\n"), "\n")
}
