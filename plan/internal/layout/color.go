package layout

import (
	"io"
	"strings"

	"github.com/charmbracelet/lipgloss"
	"github.com/muesli/termenv"
)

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

// A Palette dresses texts. Its colours are among the sixteen that every terminal has, whatever its background.
type Palette struct {
	Red, Green, Yellow, Cyan, Bold, Faint func(...string) string
}

// NewPalette returns the palette for a stream. Without color, it only expands tabs.
func NewPalette(w io.Writer, color bool) Palette {
	r := lipgloss.NewRenderer(w)
	r.SetHasDarkBackground(true) // asked for, it would wait for a terminal that may not answer
	r.SetColorProfile(termenv.ANSI)
	dressed := func(with lipgloss.Style) func(...string) string {
		if !color {
			return undressed
		}
		return byLine(with)
	}
	in := func(c string) func(...string) string { return dressed(r.NewStyle().Foreground(lipgloss.Color(c))) }
	return Palette{
		Red: in("1"), Green: in("2"), Yellow: in("3"), Cyan: in("6"),
		Bold: dressed(r.NewStyle().Bold(true)), Faint: dressed(r.NewStyle().Faint(true)),
	}
}
