package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"golem/plan/internal/layout"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Mark is the sign of an op, for lists of what was done.
func Mark(op state.Op) string {
	switch op {
	case state.Install:
		return "+"
	case state.Replace:
		return "~"
	case state.Repair:
		return "!"
	case state.Remove:
		return "-"
	}
	return " "
}

// mark is the sign of an op in its colour.
func (out *Printer) mark(op state.Op) string { return out.dress(Mark(op), Mark(op)) }

// dress gives a text the colour of a mark.
func (out *Printer) dress(mark, text string) string {
	if style, ok := out.marks[mark]; ok {
		return style(text)
	}
	return out.Faint(text)
}

// busy tells that another golem is at work; nil for none.
func (out *Printer) busy(b *strings.Builder, h *state.Holder) {
	if h != nil {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(fmt.Sprintf(
			"Another golem is running (process %d, since %s), so this plan may be out of date. Plan again when it has ended.", h.PID, clockOf(h.Since)))))
	}
}

// lost warns of a journal that was restored from a backup.
func (out *Printer) lost(b *strings.Builder, runs int) {
	if runs > 0 {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(fmt.Sprintf("The journal lacks golem's last %s on this host: it seems to come from a backup. "+
			"golem does not know what was changed then, and cannot undo it.", Count(runs, "run", "runs")))))
	}
}

// leftOut writes what the run is not about.
func (out *Printer) leftOut(b *strings.Builder, l *LeftOut) {
	var lines []string
	for _, sentence := range l.Sentences() {
		lines = append(lines, out.width.Wrapped(Printable(sentence)))
	}
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s\n", strings.Join(lines, "\n"))
	}
}

// leaf writes one leaf's changes; a leaf without any is not mentioned.
func (out *Printer) leaf(b *layout.Page, leaf LeafView) {
	if len(leaf.Changes) == 0 {
		return
	}
	title := out.Bold(Printable(leaf.Path))
	if leaf.Gone {
		title += " (no longer in the scroll)"
	}
	if len(leaf.Needs) > 0 {
		title += fmt.Sprintf(" (needs %s)", Printable(strings.Join(leaf.Needs, ", ")))
	}
	fmt.Fprintf(b, "\n%s\n", title)
	width := layout.Column(leaf.Changes, func(c port.Change) scrolls.Key { return c.Key })
	for _, c := range leaf.Changes {
		out.change(&b.Builder, c, width)
		b.FlushIfFull()
	}
}

// change writes one glyph's part: mark, key, verb, reason, and the diff beneath. What does not fit beside the
// key stands beneath it, at full width.
func (out *Printer) change(b *strings.Builder, c port.Change, width int) {
	verb := VerbOf(c)
	key, reason := Printable(string(c.Key)), Printable(port.JoinReasons(c.Reason, out.detail(c)))
	const verbColumn, indent = 9, 6
	dress := func(text string) string { return out.dress(verb.mark(), text) }
	head := "  " + dress(verb.mark()) + " "
	verbAt := 4 + max(width, runewidth.StringWidth(key)) + 2
	does := layout.Pad(string(verb), verbColumn-1) + " "
	wantsOneLine := c.Brief && (verb == "create" || c.Effect == port.EffectDelete)
	if out.style.Brief || (wantsOneLine && !out.style.Verbose) {
		if room := out.Columns(4 + 2 + verbColumn); room > 0 { // a long key must not hide the verb
			key = runewidth.Truncate(key, room, "…")
		}
		line := layout.Pad(key, width) + "  " + does
		b.WriteString(strings.TrimRight(head+strings.Replace(out.width.Clip(line+reason, 4), does, dress(does), 1), " ") + "\n")
		return
	}
	switch {
	case out.width.Fits(verbAt+runewidth.StringWidth(does), reason):
		b.WriteString(strings.TrimRight(head+layout.Pad(key, width)+"  "+dress(does)+reason, " ") + "\n")
	case out.width.Fits(verbAt, string(verb)):
		fmt.Fprintf(b, "%s%s  %s\n%s", head, layout.Pad(key, width), dress(string(verb)), out.width.Beneath(reason, indent))
	default:
		fmt.Fprintf(b, "%s%s\n%*s%s\n%s", head, out.width.Hanging(key, 4, indent), indent, "", dress(string(verb)), out.width.Beneath(reason, indent))
	}
	for _, no := range c.Irreversible {
		b.WriteString(out.Warn(out.width.Beneath("cannot be undone: "+Printable(no), indent)))
	}
	out.diff(b, c)
}

// detail is what only --verbose tells of a change.
func (out *Printer) detail(c port.Change) string {
	if !out.style.Verbose {
		return ""
	}
	return c.Detail
}

// diff writes a unified diff, cut to the terminal's width.
func (out *Printer) diff(b *strings.Builder, c port.Change) {
	isMasked := c.Diff != "" && !c.IsListing
	if c.Secret && c.Effect == port.EffectWrite && !isMasked {
		b.WriteString("      (secret)\n")
	}
	if c.Diff == "" {
		return
	}
	lines := strings.Split(strings.TrimSuffix(c.Diff, "\n"), "\n")
	hunks := 0
	for _, line := range lines {
		if strings.HasPrefix(line, "@@ ") {
			hunks++
		}
	}
	most := layout.MaxDiffLines
	if out.style.LongDiffs || c.IsListing {
		most *= 10
	}
	if c.IsListing && !out.style.Verbose {
		lines, most = shortListing(lines, most)
	}
	for i, line := range lines {
		if i == most && !out.style.Verbose {
			fmt.Fprintf(b, "      %s\n", out.Faint(moreLines(len(lines)-i)))
			return
		}
		if strings.HasPrefix(line, "@@ ") && hunks == 1 {
			continue
		}
		line = out.width.Clip(strings.ReplaceAll(line, "\t", "    "), 6)
		switch {
		case strings.HasPrefix(line, "+"):
			line = out.Good(line)
		case strings.HasPrefix(line, "-"):
			line = out.Bad(line)
		case strings.HasPrefix(line, "@@"), strings.HasPrefix(line, `\`):
			line = out.Faint(line)
		}
		if line = strings.TrimRight(line, " "); line != "" {
			b.WriteString("      ")
			b.WriteString(line)
		}
		b.WriteByte('\n')
	}
}

func moreLines(n int) string {
	return "… " + Count(n, "more line; --verbose shows it", "more lines; --verbose shows them all")
}

// shortListing cuts the diff of each path in a listing by itself, so that no long diff hides the paths after it. It also returns
// how many lines the first most paths take.
func shortListing(lines []string, most int) (short []string, taken int) {
	isBeneath := func(line string) bool { return line != "" && strings.HasPrefix(line[1:], port.ListingIndent) }
	for paths := 0; len(lines) > 0; paths++ {
		end := 1
		for end < len(lines) && isBeneath(lines[end]) {
			end++
		}
		shown := min(end, 1+layout.MaxDiffLines)
		if short = append(short, lines[:shown]...); shown < end {
			short = append(short, port.ListingIndent+" "+moreLines(end-shown))
		}
		if lines = lines[end:]; paths < most {
			taken = len(short)
		}
	}
	return short, taken
}

// Listing writes a sentence, and beneath it the changes of a command that has run.
func (out *Printer) Listing(sentence, listing string) error {
	var b strings.Builder
	b.WriteString("\n" + out.width.Wrapped(Printable(sentence)) + "\n")
	out.diff(&b, port.Change{Diff: listing, IsListing: true})
	return out.Printf("%s", b.String())
}

// byProducts names what golem made or brought beside its glyphs, and what becomes of it now.
func (out *Printer) byProducts(b *strings.Builder, all []ByProductView) {
	var titles []string
	lines := map[string][]string{}
	for _, p := range all {
		if lines[p.Title] == nil {
			titles = append(titles, p.Title)
		}
		mark := out.mark(p.Op)
		if p.Op == state.Noop {
			mark = out.Faint(record.mark())
		}
		lines[p.Title] = append(lines[p.Title], fmt.Sprintf("  %s %s", mark, out.width.Beside(Printable(p.Resource), p.Why, 4)))
	}
	for _, title := range titles {
		layout.Section(b, title, lines[title])
	}
}

// units writes every unit that is stopped, started or left.
func (out *Printer) units(b *strings.Builder, effects []port.UnitEffect) {
	const verbColumn, indent = 9, 11
	width := layout.Column(effects, func(e port.UnitEffect) string { return e.Unit })
	var lines []string
	for _, e := range effects {
		verb, unit, reason := layout.Pad(e.Do, verbColumn), Printable(e.Unit), Printable(e.Reason)
		switch e.Do {
		case "stop":
			verb = out.Bad(verb)
		case "restart":
			verb = out.Warn(verb)
		case "start", "reload":
			verb = out.Good(verb)
		}
		line := "  " + verb + layout.Pad(unit, width)
		if out.width.Fits(indent+max(width, runewidth.StringWidth(unit))+2, reason) {
			line = strings.TrimRight(line+"  "+reason, " ")
		} else {
			line = strings.TrimRight(line, " ") + "\n" + strings.TrimSuffix(out.width.Beneath(reason, indent), "\n")
		}
		lines = append(lines, line)
	}
	layout.Section(b, out.Bold("Units"), lines)
}

// sums writes what becomes of each leaf, in a few words.
func (out *Printer) sums(b *strings.Builder, leaves []LeafView) {
	leaves = slices.DeleteFunc(slices.Clone(leaves), func(l LeafView) bool { return len(l.Changes) == 0 })
	width := layout.Column(leaves, func(l LeafView) string { return l.Path })
	var lines []string
	for _, leaf := range leaves {
		t := tallyOf(leaf.Changes)
		text := port.JoinReasons(t.Todo(), t.Rest())
		lines = append(lines, "  "+out.width.Beside(layout.Pad(Printable(leaf.Path), width), text, 2))
	}
	layout.Section(b, out.Bold("Leaves"), lines)
}
