package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"golem/internal/phrases"
	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Mark returns the symbol of an operation, like "+" for an install.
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

func (out *Printer) coloredSymbol(op state.Op) string { return out.colorize(Mark(op), Mark(op)) }

// colorize gives text the colour of a change symbol, like green for "+".
func (out *Printer) colorize(mark, text string) string {
	if style, ok := out.symbolColors[mark]; ok {
		return style(text)
	}
	return out.Faint(text)
}

// writeNote writes an escaped and wrapped paragraph after a blank line.
func (out *Printer) writeNote(b *strings.Builder, text string) {
	fmt.Fprintf(b, "\n%s\n", out.width.WrapParagraph(Printable(text)))
}

// writeAlert is writeNote in the colour of a warning. It writes nothing for "".
func (out *Printer) writeAlert(b *strings.Builder, text string) {
	if text != "" {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.WrapParagraph(Printable(text))))
	}
}

// wrapHeading wraps a heading, and makes its first words bold if they stay on one line.
func (out *Printer) wrapHeading(heading, bold string) string {
	return strings.Replace(out.width.WrapParagraph(heading), bold, out.Bold(bold), 1)
}

// row returns an item of a section: an escaped name with its text.
func (out *Printer) row(name, text string) string {
	return strings.TrimRight("  "+out.width.LabeledText(Printable(name), Printable(text), 2), " \n")
}

// writeJournalAlerts warns of another running golem, and of a journal that was restored from a backup.
func (out *Printer) writeJournalAlerts(b *strings.Builder, h *Head) {
	if h.Busy != nil {
		out.writeAlert(b, fmt.Sprintf("Another golem is running (process %d, since %s), so this plan may be out of date. "+
			"Plan again when it has ended.", h.Busy.PID, formatLocalTime(h.Busy.Since)))
	}
	if h.Lost > 0 {
		out.writeAlert(b, fmt.Sprintf("The journal lacks golem's last %s on this host: it seems to come from a backup. "+
			"golem does not know what was changed then, and cannot undo it.", Count(h.Lost, "run", "runs")))
	}
}

func (out *Printer) writeExcluded(b *strings.Builder, l *LeftOut) {
	var lines []string
	for _, sentence := range l.Sentences() {
		lines = append(lines, out.width.WrapParagraph(Printable(sentence)))
	}
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s\n", strings.Join(lines, "\n"))
	}
}

func (out *Printer) writeLeaf(b *layout.TextBuffer, v *View, leaf LeafView, unlisted *unlistedCounts) {
	if len(leaf.Changes) == 0 {
		return
	}
	title := Printable(leaf.Path) + v.removalNote(leaf)
	if len(leaf.Needs) > 0 {
		title += fmt.Sprintf(" (needs %s)", Printable(strings.Join(truncateList(leaf.Needs), ", ")))
	}
	fmt.Fprintf(b, "\n%s\n", out.wrapHeading(title, Printable(leaf.Path)))
	listed, own := out.listedChanges(leaf)
	if len(listed) == 0 {
		fmt.Fprintf(b, "  %s\n", out.width.HangingIndent(own.String()+" (--verbose lists them)", 2, 4))
		return
	}
	unlisted.files += own.files
	unlisted.recorded += own.recorded
	listed = out.withoutSizesOfDiffs(listed)
	width := out.keyColumn(listed)
	for _, c := range listed {
		out.writeChange(&b.Builder, c, width)
		b.FlushIfFull()
	}
}

// withoutSizesOfDiffs returns the changes without the old and new size of each file whose diff is shown.
func (out *Printer) withoutSizesOfDiffs(changes []port.Change) []port.Change {
	if out.style.Brief || out.style.Verbose {
		return changes
	}
	changes = slices.Clone(changes)
	for i, c := range changes {
		if c.Diff != "" && !c.IsListing {
			changes[i].Reason = phrases.WithoutSizes(c.Reason)
		}
	}
	return changes
}

// The columns of a change: its key begins at keyAt, and its reason verbColumn after its verb.
const keyAt, verbColumn = 4, 9

// keyColumn returns the width of the keys' column in a leaf.
func (out *Printer) keyColumn(changes []port.Change) int {
	width := layout.ColumnWidth(changes, func(c port.Change) scrolls.Key { return c.Key })
	if out.width == 0 || out.style.Brief {
		return width
	}
	rows := make([]layout.Row, len(changes))
	for i, c := range changes {
		rows[i] = layout.Row{Cell: runewidth.StringWidth(Printable(string(c.Key))), Rest: runewidth.StringWidth(Printable(shownReason(c)))}
	}
	return layout.Widen(rows, width, int(out.width)-keyAt-2-verbColumn)
}

// shownReason returns the text after a change's verb.
func shownReason(c port.Change) string {
	return port.JoinReasons(c.Description, c.Reason) + commitCounts(c.Commits)
}

// writeChange writes the symbol, key, verb and reason of a change, followed by its diff. Text that does not fit beside
// the key moves to the next line. On a terminal, a key that is wider than its column gets a line of its own.
func (out *Printer) writeChange(b *strings.Builder, c port.Change, width int) {
	verb := VerbOf(c)
	if out.style.Verbose {
		c.Reason = port.JoinReasons(c.Reason, c.VerboseReason, c.Detail)
	}
	key, reason := Printable(string(c.Key)), Printable(shownReason(c))
	const indent = 6
	colorize := func(text string) string { return out.colorize(verb.symbol(), text) }
	head := "  " + colorize(verb.symbol()) + " "
	hasOwnLine := out.width != 0 && !out.style.Brief && runewidth.StringWidth(key) > width
	if hasOwnLine && out.width.Fits(keyAt+width+2, string(verb)) {
		b.WriteString(head + out.width.HangingIndent(key, keyAt, indent) + "\n")
		head, key = strings.Repeat(" ", keyAt), ""
	}
	verbAt := keyAt + max(width, runewidth.StringWidth(key)) + 2
	verbText := layout.Pad(string(verb), verbColumn-1) + " "
	comesOrGoes := verb == "create" || c.Effect == port.EffectDelete
	isBriefFile := c.Brief && comesOrGoes && !out.style.Verbose
	isBrief := out.style.Brief || isBriefFile
	switch {
	case isBrief && out.width.Fits(verbAt, verbText):
		line := layout.Pad(key, width) + "  " + verbText
		b.WriteString(strings.TrimRight(head+strings.Replace(out.width.Clip(line+reason, 4), verbText, colorize(verbText), 1), " ") + "\n")
	case out.style.Brief: // a name is never cut
		fmt.Fprintf(b, "%s%s\n%*s%s\n", head, out.width.HangingIndent(key, 4, indent), indent, "", colorize(string(verb)))
	case out.width.Fits(verbAt+runewidth.StringWidth(verbText), reason):
		b.WriteString(strings.TrimRight(head+layout.Pad(key, width)+"  "+colorize(verbText)+reason, " ") + "\n")
	case out.width.Fits(verbAt, string(verb)):
		fmt.Fprintf(b, "%s%s  %s\n%s", head, layout.Pad(key, width), colorize(string(verb)), out.width.IndentBlock(reason, indent))
	default:
		fmt.Fprintf(b, "%s%s\n%*s%s\n%s", head, out.width.HangingIndent(key, 4, indent), indent, "", colorize(string(verb)), out.width.IndentBlock(reason, indent))
	}
	out.writeServices(b, c.Services)
	if !isBrief {
		out.writeCommits(b, c.Commits)
		out.writeDiff(b, c)
	}
}

// writeServices writes a line for each service of a compose project. Even a brief plan names them all.
func (out *Printer) writeServices(b *strings.Builder, all []port.ServiceChange) {
	const indent = 6
	for _, s := range all {
		line := out.width.HangingIndent(Printable(s.Action+" "+s.Name+": "+s.Reason), indent, indent+2)
		fmt.Fprintf(b, "%*s%s\n", indent, "", strings.Replace(line, s.Action, out.colorize(Verb(s.Action).symbol(), s.Action), 1))
	}
}

// writeDiff writes a unified diff, cut to the terminal's width.
func (out *Printer) writeDiff(b *strings.Builder, c port.Change) {
	isMasked := c.Diff != "" && !c.IsListing
	hidesDiff := c.Secret && c.Effect == port.EffectWrite && !c.NeverHasDiff
	if hidesDiff && !isMasked {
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
	maxLines := layout.MaxDiffLines
	if out.style.LongDiffs || c.IsListing {
		maxLines *= 10
	}
	if c.IsListing && !out.style.Verbose {
		lines, maxLines = truncateListing(lines, maxLines)
	}
	for i, line := range lines {
		if i == maxLines && !out.style.Verbose {
			fmt.Fprintf(b, "      %s\n", out.Faint(omittedLinesText(len(lines)-i)))
			return
		}
		if strings.HasPrefix(line, "@@ ") && hunks == 1 {
			continue
		}
		if c.IsListing && !isBeneath(line) { // a path is never cut
			line = out.width.HangingIndent(line, 6, 8)
		} else {
			line = out.width.Clip(strings.ReplaceAll(line, "\t", "    "), 6)
		}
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

func omittedLinesText(n int) string {
	return "… " + Count(n, "more line; --verbose shows it", "more lines; --verbose shows them all")
}

// isBeneath reports whether a line of a listing belongs to the diff below a path.
func isBeneath(line string) bool {
	return line != "" && strings.HasPrefix(line[1:], port.ListingIndent)
}

// truncateListing shortens each path's diff separately, so that a long diff does not hide the paths after it. It
// returns the shortened lines, and how many of them belong to the first maxPaths paths.
func truncateListing(lines []string, maxPaths int) (short []string, taken int) {
	for paths := 0; len(lines) > 0; paths++ {
		end := 1
		for end < len(lines) && isBeneath(lines[end]) {
			end++
		}
		shown := min(end, 1+layout.MaxDiffLines)
		if short = append(short, lines[:shown]...); shown < end {
			short = append(short, port.ListingIndent+" "+omittedLinesText(end-shown))
		}
		if lines = lines[end:]; paths < maxPaths {
			taken = len(short)
		}
	}
	return short, taken
}

// Listing writes an introductory sentence, and then a listing of changed paths with their diffs.
func (out *Printer) Listing(sentence, listing string) error {
	var b strings.Builder
	out.writeNote(&b, sentence)
	out.writeDiff(&b, port.Change{Diff: listing, IsListing: true})
	return out.Printf("%s", b.String())
}

// writeByProducts lists the planned changes to by-products, like package dependencies and parent directories. Those with
// the same operation and reason share one list.
func (out *Printer) writeByProducts(b *strings.Builder, all []ByProductView) {
	var titles []string
	groups, names := map[string][]port.ByProduct{}, map[port.ByProduct][]string{}
	roles := map[string]string{} // of the new dependencies that a plan always names, like "kernel"
	for _, p := range all {
		if p.IsMinor && !out.style.Verbose {
			continue
		}
		if groups[p.Title] == nil {
			titles = append(titles, p.Title)
		}
		group := port.ByProduct{Title: p.Title, Op: p.Op, Why: p.Why}
		if p.Op == state.Install {
			roles[p.Resource], group.Why = p.Why, ""
		}
		if names[group] == nil {
			groups[p.Title] = append(groups[p.Title], group)
		}
		names[group] = append(names[group], p.Resource)
	}
	for _, title := range titles {
		var lines []string
		for _, group := range groups[title] {
			lines = append(lines, out.byProductList(group, names[group], roles))
		}
		layout.Section(b, title, lines)
	}
}

// byProductList returns a list like "- 2 to remove: a, b", and its reason. The names wrap in a pipe, too.
func (out *Printer) byProductList(group port.ByProduct, names []string, roles map[string]string) string {
	const pipeWidth, indent = 80, 6
	shown := slices.Sorted(slices.Values(names))
	if !out.style.Verbose {
		shown = layout.ElideInnerPaths(shown)
	}
	mark, list := out.coloredSymbol(group.Op), Printable(strings.Join(shown, ", "))
	switch {
	case group.Op == state.Install && len(names) > maxListedDependencies && !out.style.Verbose:
		list = fmt.Sprintf("%d to install (--verbose lists them)", len(names)) + Printable(notableText(names, roles))
	case group.Op == state.Install, group.Op == state.Remove:
		list = fmt.Sprintf("%d to %s: %s", len(names), group.Op, list)
	case group.Op == state.Noop:
		mark = out.Faint(verbRecord.symbol())
	}
	width := out.width
	if len(names) > 1 {
		width = cmp.Or(width, pipeWidth)
	}
	why := Printable(group.Why)
	text := list + "  " + why
	if !width.Fits(4, text) {
		text = width.IndentBlock(list, indent) + out.width.IndentBlock(why, indent)
	}
	return "  " + mark + " " + strings.TrimSpace(text)
}

// KeptData formats the section "Data that stays" of a plan or report after a blank line, or returns "" if no data stays.
func (out *Printer) KeptData(all []port.Remain) string {
	var b strings.Builder
	var lines []string
	for _, data := range all {
		lines = append(lines, out.row(data.Name, data.Why))
	}
	layout.Section(&b, out.Bold("Data that stays"), lines)
	return b.String()
}

func (out *Printer) writeUnits(b *strings.Builder, effects []port.UnitEffect) {
	const indent = 2 + verbColumn
	width := layout.ColumnWidth(effects, func(e port.UnitEffect) string { return e.Unit })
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
			line = "  " + verb + out.width.HangingIndent(unit, indent, indent) + "\n" + strings.TrimSuffix(out.width.IndentBlock(reason, indent), "\n")
		}
		lines = append(lines, line)
	}
	layout.Section(b, out.Bold("Units"), lines)
}

// writeLeafTotals writes one line per changed leaf, with its counts of changes.
func (out *Printer) writeLeafTotals(b *strings.Builder, leaves []LeafView) {
	leaves = slices.DeleteFunc(slices.Clone(leaves), func(l LeafView) bool { return len(l.Changes) == 0 })
	width := layout.ColumnWidth(leaves, func(l LeafView) string { return l.Path })
	var lines []string
	for _, leaf := range leaves {
		t := countByVerb(leaf.Changes)
		text := port.JoinReasons(t.Todo(), t.Rest())
		lines = append(lines, out.row(layout.Pad(leaf.Path, width), text))
	}
	layout.Section(b, out.Bold("Leaves"), lines)
}
