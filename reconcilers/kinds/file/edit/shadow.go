package edit

import (
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// In some files the first line that fits wins, so a line below it has no effect. This file has the search for such a line,
// and shadow_hosts.go and shadow_hba.go have the rules of the two formats.

// A firstWins is the format of a file whose reader takes the first line that fits.
type firstWins struct {
	// subjects returns the words under which to look for the lines that may hide a line.
	subjects func(fields []string) []string
	// whyHidden returns a harm if the line above, of that number, takes the place of a line of g, and otherwise nil.
	whyHidden func(g *scrolls.Glyph, own, above []string, number int) *port.Harm
	// allowsSeveral is true if a scroll may mean to declare both lines.
	allowsSeveral bool
}

func firstWinsOf(file string) *firstWins {
	switch {
	case file == "/etc/hosts":
		return &firstWins{hostNames, whyAddressIsHidden, true}
	case path.Base(file) == "pg_hba.conf":
		return &firstWins{func([]string) []string { return []string{""} }, whyRuleIsHidden, false}
	}
	return nil
}

// IsFirstWins reports whether Shadows knows the format of a file.
func IsFirstWins(file string) bool { return firstWinsOf(file) != nil }

// Shadows finds the declared lines of one file that an earlier line hides.
type Shadows struct {
	format       *firstWins
	lines        []string
	fields       [][]string
	bySubject    map[string][]int // indexes of lines, ascending
	own, foreign []*scrolls.Glyph
}

// NewShadows reads the planned content of a file. own and foreign are that file's glyphs in this scroll and in the others.
func NewShadows(file, content string, own, foreign []*scrolls.Glyph) *Shadows {
	s := &Shadows{format: firstWinsOf(file), bySubject: map[string][]int{}, own: own, foreign: foreign}
	if s.format == nil {
		return s
	}
	for line := range strings.Lines(content) {
		fields := fieldsOf(line)
		for _, subject := range s.format.subjects(fields) {
			s.bySubject[subject] = append(s.bySubject[subject], len(s.lines))
		}
		s.lines, s.fields = append(s.lines, strings.TrimRight(line, "\r\n")), append(s.fields, fields)
	}
	return s
}

// fieldsOf returns the words of a line before its comment.
func fieldsOf(line string) []string {
	line, _, _ = strings.Cut(line, "#")
	return strings.Fields(line)
}

// Harms returns the harm of a line or region glyph with a line that an earlier one hides, or nil. It prefers a certain harm.
func (s *Shadows) Harms(g *scrolls.Glyph) (doubtful []port.Harm) {
	if s.format == nil || OnlyRemoves(g) || port.Secret(g) {
		return nil
	}
	for line := range strings.Lines(DeclaredText(g)) {
		own := fieldsOf(line)
		for _, subject := range s.format.subjects(own) {
			for _, i := range s.bySubject[subject] {
				if slices.Equal(s.fields[i], own) {
					break
				}
				h := s.format.whyHidden(g, own, s.fields[i], i+1)
				if h == nil || s.isMeant(g, s.lines[i]) {
					continue
				}
				if s.format.allowsSeveral && slices.ContainsFunc(s.foreign, declaring(s.lines[i])) { // each cure would undo the other scroll's line
					h.Cures, h.Where = nil, "Another scroll declares that line. Write the same in both scrolls, or remove one of the lines."
				}
				if h.Argument, h.Left = "path", "it has no effect: "+h.What; !h.IsDoubtful {
					return []port.Harm{*h}
				}
				doubtful = []port.Harm{*h}
			}
		}
	}
	return doubtful
}

// DeclaredText returns the text of a line or a region.
func DeclaredText(g *scrolls.Glyph) string {
	return port.Str(g.Attrs, "line") + port.Str(g.Attrs, "content")
}

// isMeant reports whether g itself declares the line that hides one of its own, or another glyph of its scroll does where the
// format allows that.
func (s *Shadows) isMeant(g *scrolls.Glyph, line string) bool {
	declares := declaring(line)
	return declares(g) || (s.format.allowsSeveral && slices.ContainsFunc(s.own, declares))
}

// declaring returns a function that reports whether a glyph declares a line.
func declaring(line string) func(*scrolls.Glyph) bool {
	return func(g *scrolls.Glyph) bool { return slices.Contains(strings.Split(DeclaredText(g), "\n"), line) }
}

// beforeLine returns the argument that puts an edit above a line that begins with some words.
func beforeLine(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, regexp.QuoteMeta(word))
	}
	return "before = " + hcltext.Quote(`^\s*`+strings.Join(quoted, `\s+`)+`\s`)
}

// addressOf parses an IP address, and returns the invalid address for any other text.
func addressOf(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	return address
}
