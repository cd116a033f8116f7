package plan

import (
	"fmt"
	"io"
	"time"

	"golem/plan/layout"
)

// A Style holds the options for text output.
type Style struct {
	Color bool
	Width int // maximum line width in columns; 0 means no limit, as in a pipe
	// Brief prints one line per glyph. Verbose prints every detail.
	Brief, Verbose bool
	// LongDiffs shows ten times as many lines of each diff before truncating it.
	LongDiffs bool
}

// A Printer writes human-readable text. It uses only the 16 ANSI colours, which suit any terminal and background.
type Printer struct {
	w            io.Writer
	style        Style
	width        layout.Width
	symbolColors map[string]func(...string) string

	// These functions style text as a success, a failure, a warning, a highlight and a minor detail.
	Good, Bad, Warn, Bold, Faint func(...string) string
}

// NewPrinter makes a printer for a stream.
func NewPrinter(w io.Writer, style Style) *Printer {
	p := layout.NewPalette(w, style.Color)
	return &Printer{
		w: w, style: style, width: layout.Width(style.Width), symbolColors: map[string]func(...string) string{"+": p.Green, "~": p.Yellow, "!": p.Cyan, "-": p.Red},
		Good: p.Green, Bad: p.Red, Warn: p.Yellow, Bold: p.Bold, Faint: p.Faint,
	}
}

// IsVerbose reports whether the user asked for every detail.
func (out *Printer) IsVerbose() bool { return out.style.Verbose }

// Printf writes formatted text without wrapping it.
func (out *Printer) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(out.w, format, args...)
	return err
}

// Say writes a formatted sentence, wrapped to the terminal's width.
func (out *Printer) Say(format string, args ...any) error {
	return out.Printf("%s\n", out.width.WrapParagraph(fmt.Sprintf(format, args...)))
}

// Count formats n with the singular or plural noun, like "2 files".
func Count(n int, one, many string) string { return layout.Count(n, one, many) }

// Seconds formats s seconds as a duration, like "1.5s" or "2m3s". Longer durations are rounded more coarsely.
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

// Columns returns the width left for text that starts at the given column: at least 24, or 0 if there is no limit.
func (out *Printer) Columns(from int) int { return out.width.Columns(from) }

// Table writes rows under a header, with aligned columns. If there are no rows, it writes its last argument instead.
func (out *Printer) Table(header []string, rows [][]string, none string) error {
	if len(rows) == 0 {
		return out.Printf("%s\n", none)
	}
	return out.Printf("%s", out.width.Table(header, rows, out.Faint))
}

// Printable escapes control characters and invalid UTF-8, so that s cannot move the cursor or fake a line of output.
func Printable(s string) string { return layout.Printable(s) }

// Wrap breaks text at spaces into lines of at most width columns, splitting longer words. A width of 0 means no limit.
func Wrap(text string, width int) []string { return layout.Wrap(text, width) }

// Lines splits text into escaped and wrapped lines, ignoring trailing newlines.
func Lines(text string, width int) []string { return layout.WrapLines(text, width) }
