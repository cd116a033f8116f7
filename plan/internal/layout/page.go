package layout

import (
	"fmt"
	"io"
	"strings"
)

// A TextBuffer buffers text that may be very long.
type TextBuffer struct {
	strings.Builder
	Output io.Writer // if nil, the page keeps all text in memory
	Err    error     // the first write error
}

// pageSize is the number of bytes that a page buffers before it writes.
const pageSize = 64 << 10

// FlushIfFull writes the buffered text once it reaches pageSize.
func (p *TextBuffer) FlushIfFull() {
	if p.Output != nil && p.Len() >= pageSize {
		p.Flush()
		p.Grow(pageSize + pageSize/8)
	}
}

// Flush writes the page's text.
func (p *TextBuffer) Flush() {
	if p.Err == nil {
		_, p.Err = io.WriteString(p.Output, p.String())
	}
	p.Reset()
}

// Section writes lines under a title, if there are any.
func Section(b *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s\n%s\n", title, strings.Join(lines, "\n"))
	}
}

// MaxDiffLines is how much of one diff the text shows without --verbose.
const MaxDiffLines = 60
