package command

import (
	"testing"

	"golem/scrolls"
)

func TestAnUndoIsTheSameWhateverItsOptionsAndQuotes(t *testing.T) {
	undoing := func(line string, secret ...string) *scrolls.Glyph {
		return &scrolls.Glyph{Kind: "command", Attrs: scrolls.Attrs{"undo": line}, Secret: secret}
	}
	for line, want := range map[string]bool{
		"dropdb wiki": true, "dropdb --if-exists 'wiki'": true, "dropdb -e wiki": true,
		"dropdb pages": false, "dropdb --port=5433 wiki": false, "dropuser wiki": false,
	} {
		if got := hasSameUndo(undoing("dropdb wiki"), undoing(line)); got != want {
			t.Errorf("%s is the same as dropdb wiki: %t", line, got)
		}
	}
	if !hasSameUndo(undoing("PGPASSWORD=secret dropdb wiki", "undo"), undoing("PGPASSWORD=$SECRET dropdb wiki")) {
		t.Error("an undo is another one after its secret has moved to env")
	}
}
