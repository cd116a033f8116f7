// Package listing decides which lines of a file a plan shows, and formats lists of changed files with their diffs; see
// port.Change.IsListing.
package listing

import (
	"bytes"
	"fmt"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

const (
	// MaxFileSize is the size of the largest file that gets a diff.
	MaxFileSize = 256 << 10
	// maxSize bounds the memory for one glyph's diffs. Further files are listed by name only.
	maxSize = 4 << 20
)

// Line returns the plan's heading for a changed path, like "+ app.ini" or "~ run.sh  0644 → 0755".
func Line(name string, before, after host.Node) string {
	mark, detail := "~", ""
	switch {
	case after.Type == host.Absent:
		mark = "-"
	case before.Type == host.Absent:
		mark = "+"
	}
	switch {
	case after.Type == host.Link:
		detail = " → " + host.Quoted(string(after.Target))
	case before.Type == after.Type && before.Mode != after.Mode:
		detail = fmt.Sprintf("  %04o → %04o", before.Mode, after.Mode)
	}
	return mark + " " + name + detail + "\n"
}

// NotShown returns the line that takes the place of a diff.
func NotShown(why string) string { return port.ListingIndent + " not shown: " + why + "\n" }

// WhyTooLarge returns why a file's diff is omitted: the file, or the output so far (size, in bytes), is too large. It
// returns "" if the diff fits.
func WhyTooLarge(before, after host.Node, size int) string {
	switch {
	case max(before.Size, after.Size) > MaxFileSize:
		return "it is too large"
	case size >= maxSize:
		return "too many files change"
	}
	return ""
}

// Diff returns the indented diff of a file's content, which the plan prints below the file's name. context is the number
// of unchanged lines around a change. A listing allows no line of a protected file, and only counts them.
func Diff(isProtected bool, context int, before, after []byte) string {
	if bytes.IndexByte(before, 0) >= 0 || bytes.IndexByte(after, 0) >= 0 {
		return port.ListingIndent + " binary content differs\n"
	}
	diff := port.UnifiedWith(context, before, after)
	if isProtected {
		return NotShown("not everybody may read it (see --show-sensitive)") + countLines(diff)
	}
	var b strings.Builder
	for line := range strings.Lines(NewFilter(isProtected, before, after).Apply(diff)) {
		if !strings.HasPrefix(line, "@@ ") {
			b.WriteString(line[:1] + port.ListingIndent + line[1:])
		} else if b.Len() > 0 && context > 0 {
			b.WriteString(port.ListingIndent + " …\n")
		}
	}
	return b.String()
}

// countLines returns an indented line with the numbers of lines that a unified diff removes and adds.
func countLines(diff string) string {
	removed, added := strings.Count(diff, "\n-"), strings.Count(diff, "\n+")
	if removed+added == 0 {
		return ""
	}
	return fmt.Sprintf("%s %s removed, %d added\n", port.ListingIndent, phrases.Counted(removed, "line"), added)
}
