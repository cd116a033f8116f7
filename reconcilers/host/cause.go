package host

import (
	"strings"

	"golem/internal/pattern"
)

var (
	// complaint matches the words with which programs report a fault.
	complaint = pattern.Of(`(?i)\b(emerg|alert|crit|\w*error|fatal|panic|invalid|illegal|bad|unknown|unsupported|unexpected|cannot|can't|` +
		`could not|unable|denied|malformed|refused|missing|not found|no such|does not exist|in use|failed|line \d+)\b`)
	// harmless matches warnings and other lines that only look like errors. AH00558 is Apache's warning about a missing
	// ServerName, which has no log level. -Werror is among the compiler flags that BIND logs at each start.
	harmless = pattern.Of(`(?i)\b(\w*warning|warn|notice|info|debug|hint)[:\]]|\bdeprecated\b|\bAH00558:|^W: |-Werror\b`)
	// position matches a line like "Syntax error on line 3 of x.conf:", whose actual message follows on the next line.
	position = pattern.Of(`\bline \d+\b.*:$`)
	// bySystemd matches the lines that systemd adds to a unit's log. They say that the unit failed, and not why.
	bySystemd = pattern.Of(`^(Stopping|Stopped|Finished|Reloaded|Failed to start|Failed to reload|Reload failed for|Dependency failed for) |` +
		`^[\w@:.\\-]+\.(service|socket|timer|mount|path): `)
	// unitStart matches systemd's line before a unit's output.
	unitStart = pattern.Of(`^(Starting|Started|Reloading) `)
)

// CauseLine returns the line of a program's output or log that explains its failure, or "" if there is no output. That is
// the first line with a word like "error" or "cannot" since the program last started, or else the last line. The search
// for such words skips warnings, headings and indented lines, like those of a traceback.
func CauseLine(lines []string) string {
	said := sinceLastStart(lines)
	for i, line := range said {
		isHeading := strings.HasSuffix(line, ":") && i+1 < len(said)
		isIndented := line[0] == ' ' || line[0] == '\t'
		switch {
		case isIndented || harmless().MatchString(line):
		case isHeading && position().MatchString(line):
			return line + " " + strings.TrimSpace(said[i+1])
		case !isHeading && complaint().MatchString(line):
			return line
		}
	}
	if len(said) == 0 {
		return ""
	}
	return strings.TrimSpace(said[len(said)-1])
}

// sinceLastStart returns the lines that a program logged since its last start, without systemd's own messages. If it
// logged nothing since then, the lines come from its latest start with output.
func sinceLastStart(lines []string) []string {
	var said []string
	fresh := false
	for _, line := range lines {
		line = strings.TrimRight(line, " \t\r")
		byGolem := strings.HasPrefix(line, "(") && strings.HasSuffix(line, ")") && !strings.ContainsAny(line[:2], "0123456789")
		switch {
		case unitStart().MatchString(line):
			fresh = true
		case line == "" || byGolem || bySystemd().MatchString(line):
		case fresh:
			said, fresh = []string{line}, false
		default:
			said = append(said, line)
		}
	}
	return said
}
