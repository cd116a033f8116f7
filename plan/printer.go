package plan

import (
	"fmt"
	"io"
	"time"

	"golem/plan/internal/layout"
)

// A Style says how text for people is laid out.
type Style struct {
	Color bool
	Width int // columns; 0: no limit, as in a pipe
	// Brief gives each glyph one line. Verbose leaves nothing out.
	Brief, Verbose bool
	// LongDiffs shows more of each diff, for the changes of a tried command.
	LongDiffs bool
}

// A Printer writes text for people. Its colours are the sixteen that every terminal has, whatever its background.
type Printer struct {
	w     io.Writer
	style Style
	width layout.Width
	marks map[string]func(...string) string

	// These dress a text: for what ended well, what failed, what to see before going on, what stands out,
	// and what need not be read.
	Good, Bad, Warn, Bold, Faint func(...string) string
}

// NewPrinter makes a printer for a stream.
func NewPrinter(w io.Writer, style Style) *Printer {
	p := layout.NewPalette(w, style.Color)
	return &Printer{
		w: w, style: style, width: layout.Width(style.Width), marks: map[string]func(...string) string{"+": p.Green, "~": p.Yellow, "!": p.Cyan, "-": p.Red},
		Good: p.Green, Bad: p.Red, Warn: p.Yellow, Bold: p.Bold, Faint: p.Faint,
	}
}

// Printf writes text for people.
func (out *Printer) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(out.w, format, args...)
	return err
}

// Say writes a sentence, broken at spaces where a line ends.
func (out *Printer) Say(format string, args ...any) error {
	return out.Printf("%s\n", out.width.Wrapped(fmt.Sprintf(format, args...)))
}

// Count says how many of something there are.
func Count(n int, one, many string) string { return layout.Count(n, one, many) }

// Seconds writes a length of time for people: with tenths only below ten seconds.
func Seconds(s float64) string {
	d := time.Duration(s * float64(time.Second))
	switch {
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < 10*time.Second:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// Columns returns the width to wrap text at, if it begins at a column; 0 for no limit.
func (out *Printer) Columns(from int) int { return out.width.Columns(from) }

// Table writes rows under a header, with aligned columns, or a sentence if there are none.
func (out *Printer) Table(header []string, rows [][]string, none string) error {
	if len(rows) == 0 {
		return out.Printf("%s\n", none)
	}
	return out.Printf("%s", out.width.Table(header, rows, out.Faint))
}

// Printable escapes the characters that could move the cursor or forge a line.
func Printable(s string) string { return layout.Printable(s) }

// Wrap breaks text at spaces so that no line is wider than width; 0 is no limit. A word that is wider is cut.
func Wrap(text string, width int) []string { return layout.Wrap(text, width) }

// Lines makes each line of a text printable, and wraps it. The last line's end is no line.
func Lines(text string, width int) []string { return layout.Lines(text, width) }
