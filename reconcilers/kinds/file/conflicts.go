package file

import (
	"fmt"
	"regexp"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// conflicts finds pairs of edits in one file that undo each other, so that no run could fulfil both.
func conflicts(glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) []port.Mistake {
	on := map[string]*fileEdits{}
	var problems []port.Mistake
	for _, g := range glyphs {
		if !edits(g) {
			continue
		}
		spot, ok := spots[g]
		if !ok {
			continue
		}
		o := on[spot.Resource]
		if o == nil {
			o = &fileEdits{puts: map[string][]int{}, takes: map[string][]int{}, marks: map[string][]int{}}
			on[spot.Resource] = o
		}
		if other, p := o.with(g); other != nil {
			problems = append(problems, port.Mistake{Glyph: g, Other: other, Problem: p})
		}
		o.add(g)
	}
	return problems
}

// A fileEdits indexes the lines that the edits of one file add and remove. Each map leads from a line's text to the
// positions, in the glyphs slice, of the glyphs with that line. This avoids comparing all pairs of edits, of which
// a file may have thousands.
type fileEdits struct {
	glyphs  []*scrolls.Glyph
	puts    map[string][]int // added lines
	takes   map[string][]int
	matches []removal
	marks   map[string][]int // the marker lines of regions
}

// A removal is a glyph that removes every line that matches.
type removal struct {
	at int
	re *regexp.Regexp
}

var (
	conflictOverLine = scrolls.Problem{
		Summary: "Conflicting edits",
		Detail: "Both are about one file on this host: one puts a line there that the other takes out. Remove one of the two, " +
			"or confine each to its own section with after and before.",
	}
	conflictOverMarkers = scrolls.Problem{
		Summary: "Two blocks with the same markers",
		Detail:  "Both are in one file on this host, and neither could be told from the other. Give one other markers.",
	}
)

// with returns the first glyph that g conflicts with; nil for none.
func (o *fileEdits) with(g *scrolls.Glyph) (*scrolls.Glyph, scrolls.Problem) {
	line, block := len(o.glyphs), len(o.glyphs)
	first := func(in map[string][]int, text string, at *int) {
		i := slices.IndexFunc(in[text], func(other int) bool { return !haveOwnRanges(o.glyphs[other], g) })
		if i >= 0 {
			*at = min(*at, in[text][i])
		}
	}
	for _, text := range addedLines(g) {
		first(o.takes, text, &line)
		for _, d := range o.matches {
			if d.at < line && d.re.MatchString(text) && !haveOwnRanges(o.glyphs[d.at], g) {
				line = d.at
			}
		}
	}
	text, re := removedLines(g)
	if re != nil {
		for put := range o.puts {
			if re.MatchString(put) {
				first(o.puts, put, &line)
			}
		}
	} else if text != "" {
		first(o.puts, text, &line)
	}
	for _, mark := range marks(g) {
		first(o.marks, mark, &block)
	}
	switch {
	case line == len(o.glyphs) && block == line:
		return nil, scrolls.Problem{}
	case line <= block:
		return o.glyphs[line], conflictOverLine
	}
	return o.glyphs[block], conflictOverMarkers
}

// add indexes the lines that a glyph adds and removes.
func (o *fileEdits) add(g *scrolls.Glyph) {
	at := len(o.glyphs)
	o.glyphs = append(o.glyphs, g)
	index := func(in map[string][]int, text string) { in[text] = append(in[text], at) }
	for _, text := range addedLines(g) {
		index(o.puts, text)
	}
	if text, re := removedLines(g); re != nil {
		o.matches = append(o.matches, removal{at, re})
	} else if text != "" {
		index(o.takes, text)
	}
	for _, mark := range marks(g) {
		index(o.marks, mark)
	}
}

// addedLines returns the lines that a glyph adds to its file.
func addedLines(g *scrolls.Glyph) []string {
	var lines []string
	switch {
	case g.Kind == LineKind.Name && !port.Absent(g.Attrs):
		line, _ := edit.LineOf(g.Attrs)
		lines = append(lines, line)
	case g.Kind == RegionKind.Name:
		for _, line := range edit.RegionLines(g.Attrs) {
			lines = append(lines, string(line))
		}
	}
	return lines
}

// removedLines returns the exact text or the pattern of the lines that a glyph removes. Both are zero if it removes no
// lines.
func removedLines(g *scrolls.Glyph) (text string, re *regexp.Regexp) {
	if g.Kind != LineKind.Name || !port.Absent(g.Attrs) {
		return "", nil
	}
	line, match := edit.LineOf(g.Attrs)
	if match == "" {
		return line, nil
	}
	if re, err := regexp.Compile(match); err == nil { // checked when loaded
		return "", re
	}
	return "", nil
}

// marks returns the marker lines of a region.
func marks(g *scrolls.Glyph) []string {
	if g.Kind != RegionKind.Name {
		return nil
	}
	begin, end := edit.RegionMarkers(g.Attrs)
	return []string{begin, end}
}

// insideAbsent returns an error for each glyph that creates a path inside a directory that is declared absent, or whose
// path passes through a symlink in such a directory.
func insideAbsent(glyphs []*scrolls.Glyph, spots map[*scrolls.Glyph]port.Spot) []port.Mistake {
	var problems []port.Mistake
	for _, dir := range glyphs {
		if dir.Kind != DirectoryKind.Name || !isNothing(dir) || spots[dir].Resource == "" {
			continue
		}
		for _, g := range glyphs {
			inside := func(p string) bool { return host.Beneath(p, spots[dir].Resource) }
			createsInside := inside(spots[g].Resource) && putsSomething(g)
			passesThrough := g != dir && slices.ContainsFunc(spots[g].Via, inside)
			if createsInside || passesThrough {
				problems = append(problems, port.Mistake{Glyph: g, Other: dir, Problem: scrolls.Problem{
					Attr: "path", Summary: conflictOverLine.Summary,
					Detail: fmt.Sprintf("%s is declared absent, so nothing can be declared in it. Remove one of the two.", host.Quoted(spots[dir].Resource)),
				}})
			}
		}
	}
	return problems
}

// fstabTwins returns an error for each line glyph in /etc/fstab that has the same mount point as an fstab glyph.
func fstabTwins(glyphs []*scrolls.Glyph) []port.Mistake {
	var problems []port.Mistake
	for _, g := range glyphs {
		if g.Kind != LineKind.Name || port.Absent(g.Attrs) || pathOf(g.Attrs) != host.Fstab {
			continue
		}
		line, _ := edit.LineOf(g.Attrs)
		for _, other := range glyphs {
			if other.Kind != FstabKind.Name {
				continue
			}
			if args := edit.FstabArgumentsOf(other.Attrs); edit.FstabRow([]byte(line), args.Target, args.IsSwap()) != "" {
				problems = append(problems, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
					Attr: "line", Summary: "Two glyphs for one line",
					Detail: fmt.Sprintf("Both say how %s is mounted at boot. Remove one of the two.", args.Target),
				}})
			}
		}
	}
	return problems
}
