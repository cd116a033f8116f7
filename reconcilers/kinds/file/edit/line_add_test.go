package edit

import (
	"bytes"
	"reflect"
	"testing"

	"golem/scrolls"
)

func TestTheFastPathForAppendingLinesAgreesWithTheGeneralPath(t *testing.T) {
	for _, content := range []string{
		"", "\n", "a\n", "a", "a\r\nb\r\n", "a\nb\r\n", "\r\n", "\xef\xbb\xbfa\nc\n", "\xef\xbb\xbf\n", "a\r\r\n", "ab\nxa\na b\n", "a\nb\nc\nd\n", "a\x00b\x00c\x00d\x00e\n",
	} {
		var adder LineAdder
		slow, quick := []byte(content), []byte(content)
		quickly := 0
		for _, line := range []string{"a", "c", "a", "d e", "\xef\xbb\xbfa", "b", "x\r", ""} {
			g := &scrolls.Glyph{Kind: "line", Attrs: scrolls.Attrs{"path": "/etc/hosts", "line": line}}
			want, err := putLine(g, slow, -1)
			is, did := adder.Put(g, quick, -1)
			if did {
				quickly++
			} else {
				is, _ = putLine(g, quick, -1)
			}
			if err != nil || !reflect.DeepEqual(is, want) {
				t.Errorf("%q on %q: %+v, want %+v, %v", line, content, is, want, err)
			}
			slow, quick = want.Content, is.Content
		}
		if quickly < 3 && !bytes.Contains([]byte(content), []byte{0}) {
			t.Errorf("on %q, only %d lines are added quickly", content, quickly)
		}
	}
}
