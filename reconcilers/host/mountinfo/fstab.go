package mountinfo

import "strings"

// An FstabEntry is one line of /etc/fstab (fstab(5)). Source and Target are unescaped. Type and Options are "" if the line
// ends before them.
type FstabEntry struct {
	Source, Target, Type, Options string
	Line                          string // as written, without its line break
}

// ParseFstab returns the entries in the file's order. It skips comments, and lines without a target.
func ParseFstab(text string) []FstabEntry {
	var entries []FstabEntry
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		fields = append(fields, "", "")
		entries = append(entries, FstabEntry{Unescape(fields[0]), Unescape(fields[1]), fields[2], fields[3], strings.TrimRight(line, "\r\n")})
	}
	return entries
}
