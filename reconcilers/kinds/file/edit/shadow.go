package edit

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// In some files the first line that fits wins, so a line below it has no effect. This file has the search for such a line,
// and shadow_hosts.go and shadow_hba.go have the rules of the two formats.

// A firstWins is the format of a file whose reader takes the first line that fits.
type firstWins struct {
	// subjects returns the words under which to look for the lines that may hide a line.
	subjects func(fields []string) []string
	// whyHidden returns a warning if the line above, of that number, takes the place of a line of g, and otherwise "".
	whyHidden func(g *scrolls.Glyph, own, above []string, number int) string
}

func firstWinsOf(file string) *firstWins {
	switch {
	case file == "/etc/hosts":
		return &firstWins{hostNames, whyAddressIsHidden}
	case path.Base(file) == "pg_hba.conf":
		return &firstWins{func([]string) []string { return []string{""} }, whyRuleIsHidden}
	}
	return nil
}

// Shadows finds the declared lines of one file that an earlier line hides.
type Shadows struct {
	format    *firstWins
	lines     []string
	fields    [][]string
	bySubject map[string][]int // indexes of lines, ascending
	glyphs    []*scrolls.Glyph
	file      string
}

// NewShadows reads the planned content of a file. glyphs are all those of the scroll.
func NewShadows(file string, content []byte, glyphs []*scrolls.Glyph) *Shadows {
	s := &Shadows{format: firstWinsOf(file), bySubject: map[string][]int{}, glyphs: glyphs, file: file}
	if s.format == nil {
		return s
	}
	for line := range strings.Lines(string(content)) {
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

// Warning returns a warning about the first line of a line or region glyph that an earlier line hides, or "".
func (s *Shadows) Warning(g *scrolls.Glyph) string {
	if s.format == nil || OnlyRemoves(g) || port.Secret(g) {
		return ""
	}
	for line := range strings.Lines(declaredText(g)) {
		own := fieldsOf(line)
		for _, subject := range s.format.subjects(own) {
			for _, i := range s.bySubject[subject] {
				if slices.Equal(s.fields[i], own) {
					break
				}
				if why := s.format.whyHidden(g, own, s.fields[i], i+1); why != "" && !s.isManaged(s.lines[i]) {
					return why
				}
			}
		}
	}
	return ""
}

func declaredText(g *scrolls.Glyph) string {
	return port.Str(g.Attrs, "line") + port.Str(g.Attrs, "content")
}

// isManaged reports whether an edit of the scroll declares, replaces or removes a line. The author knows of the line then.
func (s *Shadows) isManaged(line string) bool {
	return slices.ContainsFunc(s.glyphs, func(g *scrolls.Glyph) bool {
		isEdit := g.Kind == LineKind.Name || g.Kind == RegionKind.Name
		if !isEdit || pathOf(g.Attrs) != s.file {
			return false
		}
		if slices.Contains(strings.Split(declaredText(g), "\n"), line) {
			return true
		}
		match := port.Str(g.Attrs, "match")
		matches, _ := regexp.MatchString(match, line) // checked when loaded
		return match != "" && matches
	})
}

// beforeLine returns the argument that puts an edit above a line that begins with some words.
func beforeLine(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, regexp.QuoteMeta(word))
	}
	return fmt.Sprintf("before = %q", `^\s*`+strings.Join(quoted, `\s+`)+`\s`)
}

// addressOf parses an IP address, and returns the invalid address for any other text.
func addressOf(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	return address
}
