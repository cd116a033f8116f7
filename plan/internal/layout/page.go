package layout

import (
	"fmt"
	"io"
	"strings"
)

// A Page gathers a text that may be very long.
type Page struct {
	strings.Builder
	To  io.Writer // nil: the page keeps all of it
	Err error     // of the first write that failed
}

// pageSize is how much a page gathers before it writes.
const pageSize = 64 << 10

// FlushIfFull writes the page's text, if there is much of it.
func (p *Page) FlushIfFull() {
	if p.To != nil && p.Len() >= pageSize {
		p.Flush()
		p.Grow(pageSize + pageSize/8)
	}
}

// Flush writes the page's text.
func (p *Page) Flush() {
	if p.Err == nil {
		_, p.Err = io.WriteString(p.To, p.String())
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
