package enginetest

import (
	"strings"
	"testing"

	"golem/apply"
)

func TestAnAutomaticRollbackCountsItsGlyphs(t *testing.T) {
	r := apply.Returned{Lineage: "web", Revision: 3, As: 4, Keys: []string{"file:/etc/a"}}
	if got := r.Sentence(); !strings.Contains(got, " 1 of its glyphs is as it was before it;") {
		t.Error(got)
	}
	r.Keys = append(r.Keys, "file:/etc/b")
	if got := r.Sentence(); !strings.Contains(got, " 2 of its glyphs are as they were before it;") {
		t.Error(got)
	}
}
