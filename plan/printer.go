package plan

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/charmbracelet/lipgloss"
	"github.com/muesli/termenv"

	"golem/scrolls"
)

// A Style says how text for people is laid out.
type Style struct {
	Color bool
	Width int // columns; 0: no limit, as in a pipe
	// Brief gives each glyph one line. Verbose leaves nothing out.
	Brief, Verbose bool
}

// A Printer writes text for people. Its colours are the sixteen that every terminal has, whatever its background.
type Printer struct {
	w     io.Writer
	style Style
	marks map[string]func(...string) string

	// These dress a text: for what ended well, what failed, what to see before going on, what stands out,
	// and what need not be read.
	Good, Bad, Warn, Bold, Faint func(...string) string
}

// NewPrinter makes a printer for a stream.
func NewPrinter(w io.Writer, style Style) *Printer {
	r := lipgloss.NewRenderer(w)
	r.SetHasDarkBackground(true) // asked for, it would wait for a terminal that may not answer
	r.SetColorProfile(termenv.ANSI)
	dressed := func(with lipgloss.Style) func(...string) string {
		if !style.Color {
			return undressed
		}
		return byLine(with)
	}
	color := func(c string) func(...string) string { return dressed(r.NewStyle().Foreground(lipgloss.Color(c))) }
	red, green, yellow := color("1"), color("2"), color("3")
	return &Printer{
		w: w, style: style, marks: map[string]func(...string) string{"+": green, "~": yellow, "!": color("6"), "-": red},
		Good: green, Bad: red, Warn: yellow, Bold: dressed(r.NewStyle().Bold(true)), Faint: dressed(r.NewStyle().Faint(true)),
	}
}

// undressed lays a text out as a style does, without colours.
func undressed(texts ...string) string {
	return strings.ReplaceAll(strings.Join(texts, " "), "\t", "    ")
}

// byLine dresses each line on its own: a style would fill them up to one width.
func byLine(style lipgloss.Style) func(...string) string {
	return func(texts ...string) string {
		lines := strings.Split(strings.Join(texts, " "), "\n")
		for i, line := range lines {
			lines[i] = style.Render(line)
		}
		return strings.Join(lines, "\n")
	}
}

// A page gathers a text that may be very long.
type page struct {
	strings.Builder
	to  io.Writer // nil: the page keeps all of it
	err error     // of the first write that failed
}

// pageSize is how much a page gathers before it writes.
const pageSize = 64 << 10

// turn writes what the page has, if that is much.
func (p *page) turn() {
	if p.to != nil && p.Len() >= pageSize {
		p.flush()
		p.Grow(pageSize + pageSize/8)
	}
}

// flush writes what the page has.
func (p *page) flush() {
	if p.err == nil {
		_, p.err = io.WriteString(p.to, p.String())
	}
	p.Reset()
}

// Printf writes text for people.
func (out *Printer) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(out.w, format, args...)
	return err
}

// Say writes a sentence, broken at spaces where a line ends.
func (out *Printer) Say(format string, args ...any) error {
	return out.Printf("%s\n", out.wrapped(fmt.Sprintf(format, args...)))
}

// Count says how many of something there are.
func Count(n int, one, many string) string { return count(n, one, many) }

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Printable escapes what could move the cursor or forge a line.
func Printable(s string) string {
	return scrolls.Escape(s, scrolls.IsControl, func(raw string) string {
		if r, size := utf8.DecodeRuneInString(raw); r != utf8.RuneError || size > 1 {
			return fmt.Sprintf(`\u%04x`, r)
		}
		return fmt.Sprintf(`\x%02x`, raw[0])
	})
}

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
