package layout

import (
	"fmt"
	"io"
	"strings"
)

// A TextBuffer collects text and writes it to Output in chunks, so that a long plan is never held in memory whole.
type TextBuffer struct {
	strings.Builder
	Output io.Writer // if nil, FlushIfFull keeps all text in memory
	Err    error     // the first write error
}

const pageSize = 64 << 10

// FlushIfFull writes the buffered text once it reaches pageSize.
func (p *TextBuffer) FlushIfFull() {
	if p.Output != nil && p.Len() >= pageSize {
		p.Flush()
		p.Grow(pageSize + pageSize/8)
	}
}

// Flush writes the buffered text to Output, unless an earlier write failed, and empties the buffer.
func (p *TextBuffer) Flush() {
	if p.Err == nil {
		_, p.Err = io.WriteString(p.Output, p.String())
	}
	p.Reset()
}

// Section writes a title followed by lines. It writes nothing if lines is empty.
func Section(b *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s\n%s\n", title, strings.Join(lines, "\n"))
	}
}

// MaxDiffLines is the number of lines of one diff that are shown without --verbose.
const MaxDiffLines = 60
