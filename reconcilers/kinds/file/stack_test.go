package file

import (
	"fmt"
	"runtime"
	"testing"

	"golem/reconcilers/kinds/file/edit"
	"golem/scrolls"
	"golem/state"
)

func TestUndoingAppendedLinesDoesNotCopyTheFileForEachLine(t *testing.T) {
	const lines, each = 4000, 2 << 10 // a copy has 40 KiB on average
	var s surface
	var adder edit.LineAdder
	content := []byte("found\n")
	for i := range lines {
		g := &scrolls.Glyph{Kind: "line", Attrs: scrolls.Attrs{"path": "/f", "line": fmt.Sprintf("10.0.0.1 host-%06d", i)}}
		put, _ := adder.Put(g, content, -1)
		content, s.edits = put.Content, append(s.edits, state.Layer{Glyph: g, Inverse: put.Inverse})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	bare, _ := (&peeler{request: request{ctx: t.Context()}, recorded: &s}).peelAll(content, s.peelOne)
	runtime.ReadMemStats(&after)
	if took := (after.TotalAlloc - before.TotalAlloc) / lines; string(bare) != "found\n" || took > each {
		t.Errorf("%.40q is left, and a line took %d bytes", bare, took)
	}
}
