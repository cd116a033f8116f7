package layout

import (
	"io"
	"strings"

	"github.com/charmbracelet/lipgloss"
	"github.com/muesli/termenv"
)

// renderPlain joins texts and expands tabs as a lipgloss style does, but without colours.
func renderPlain(texts ...string) string {
	return strings.ReplaceAll(strings.Join(texts, " "), "\t", "    ")
}

// renderByLine styles each line separately, because lipgloss would pad all lines to the same width.
func renderByLine(style lipgloss.Style) func(...string) string {
	return func(texts ...string) string {
		lines := strings.Split(strings.Join(texts, " "), "\n")
		for i, line := range lines {
			lines[i] = style.Render(line)
		}
		return strings.Join(lines, "\n")
	}
}

// A Palette holds functions that style text. It uses only the 16 ANSI colours, which suit any terminal and background.
type Palette struct {
	Red, Green, Yellow, Cyan, Bold, Faint func(...string) string
}

// NewPalette returns the palette for a stream. If color is false, the palette's functions just expand tabs.
func NewPalette(w io.Writer, color bool) Palette {
	r := lipgloss.NewRenderer(w)
	r.SetHasDarkBackground(true) // otherwise lipgloss queries the terminal, which may never answer
	r.SetColorProfile(termenv.ANSI)
	renderer := func(with lipgloss.Style) func(...string) string {
		if !color {
			return renderPlain
		}
		return renderByLine(with)
	}
	in := func(c string) func(...string) string { return renderer(r.NewStyle().Foreground(lipgloss.Color(c))) }
	return Palette{
		Red: in("1"), Green: in("2"), Yellow: in("3"), Cyan: in("6"),
		Bold: renderer(r.NewStyle().Bold(true)), Faint: renderer(r.NewStyle().Faint(true)),
	}
}
