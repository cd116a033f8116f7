package harness

import (
	"regexp"
	"testing"
)

// undoneWords are the words with which a report calls a leaf or a run undone.
var undoneWords = regexp.MustCompile(`(?m)^(rolled back|Rolled back|done|Applied|Destroyed)|its changes were undone`)

// NotCalledUndone wants a report that names a leftover, and has no word of success.
func NotCalledUndone(t testing.TB, report, leftover string) {
	t.Helper()
	Says(t, report, leftover)
	if word := undoneWords.FindString(report); word != "" {
		t.Errorf("the undo did nothing, and golem says %q:\n%s", word, report)
	}
}
