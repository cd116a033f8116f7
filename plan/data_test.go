package plan

import (
	"io"
	"strings"
	"testing"

	"golem/scrolls"
)

func TestUnreadDataIsCalledADefaultOnlyIfItHasOne(t *testing.T) {
	s := &scrolls.Scroll{Data: []*scrolls.Datum{
		{Name: "data.file.none", Secret: true, Why: "gone"},
		{Name: "data.file.some", Secret: true, Why: "gone", Values: map[string]string{"content": "x"}},
	}}
	var b strings.Builder
	NewPrinter(io.Discard, Style{}).writeData(&b, dataViews(s))
	if text := b.String(); !strings.Contains(text, "data.file.none  could not be read: gone") || strings.Count(text, "(default, since") != 1 {
		t.Errorf("the plan says\n%s", text)
	}
}
