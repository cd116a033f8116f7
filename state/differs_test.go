package state

import (
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"golem/scrolls"
)

// differs tells how two values differ, "" if they do not. Of a glyph it compares what the journal holds.
func differs(want, got any, opts ...cmp.Option) string {
	return cmp.Diff(want, got, append(opts, cmpopts.IgnoreUnexported(scrolls.Glyph{}), cmp.AllowUnexported(Snapshot{}))...)
}
