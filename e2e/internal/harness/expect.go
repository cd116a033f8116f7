package harness

import (
	"strings"
	"testing"
	"time"
)

func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Says wants a text in another.
func Says(t testing.TB, text, part string) {
	t.Helper()
	if !strings.Contains(strings.Join(strings.Fields(text), " "), strings.Join(strings.Fields(part), " ")) {
		t.Errorf("%q is not in:\n%s", part, text)
	}
}

// SaysAll wants each of several parts in a text.
func SaysAll(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		Says(t, text, part)
	}
}

// Patience is how long a test waits for a fact: longer than that takes on any machine, however busy.
const Patience = 2 * time.Minute
