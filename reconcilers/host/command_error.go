package host

import (
	"fmt"
	"strconv"
	"strings"
)

// A CommandError is a command that could not be run, or that ran and failed.
type CommandError struct {
	Argv    []string
	Secret  bool   // its arguments must not be shown
	Code    int    // its exit code; -1 where it has none, or was killed
	Message string // its standard error
	Err     error
}

func (e *CommandError) Error() string {
	said := strings.Join(LastLines(e.Message), "\n")
	switch {
	case said == "":
		said = e.Err.Error()
	case IsKilled(e.Err) && !strings.Contains(said, e.Err.Error()): // a killed program's last words do not explain its end
		said = e.Err.Error() + "\n" + said
	}
	return fmt.Sprintf("run %s: %s", e.program(), said)
}

// program returns the name of the failed program. The modules call golem itself by its link in /proc.
func (e *CommandError) program() string {
	if e.Argv[0] == "/proc/self/exe" {
		return "golem"
	}
	return e.Argv[0]
}

func (e *CommandError) Unwrap() error { return e.Err }

// Limits for a program's output in error messages: the number of lines, and the runes per line.
const (
	MaxDiagnosticLines = 20
	MaxDiagnosticWidth = 400
)

// Brief returns a short form of the failed command.
func (e *CommandError) Brief() string { return Command{Argv: e.Argv, Secret: e.Secret}.Brief() }

// LastLines returns the last non-empty lines of a program's output. It shortens long lines.
func LastLines(text string) []string {
	var lines []string
	for _, line := range strings.Split(text, "\n") {
		if line = strings.TrimRight(line, "\r \t"); line != "" {
			lines = append(lines, line)
		}
	}
	lines = lines[max(0, len(lines)-MaxDiagnosticLines):]
	for i := range lines {
		lines[i] = ShortenLine(lines[i])
	}
	return lines
}

// ShortenLine cuts the middle out of an overlong line. Messages usually begin with the subject and end with the cause.
func ShortenLine(line string) string {
	if len(line) <= MaxDiagnosticWidth {
		return line
	}
	runes := []rune(strings.ToValidUTF8(line, "\uFFFD"))
	if len(runes) <= MaxDiagnosticWidth {
		return line
	}
	return string(runes[:MaxDiagnosticWidth/2]) + " … " + string(runes[len(runes)-MaxDiagnosticWidth/2+3:])
}

// IsNoise reports whether a line from apt or dpkg is only a warning or a notice.
func IsNoise(line string) bool {
	return strings.HasPrefix(line, "W: ") || strings.HasPrefix(line, "N: ") || strings.HasPrefix(line, "debconf: ")
}

// CommandText formats a command for display. It quotes arguments that are empty, contain spaces or quotes, or would look like
// a shell's operator or expansion.
func CommandText(command []string) string {
	shown := make([]string, len(command))
	for i, word := range command {
		shown[i] = word
		if word == "" || strings.ContainsAny(word, " \t\n\"'") || strings.ContainsAny(word[:1], "<>|&$~") {
			shown[i] = strconv.Quote(word)
		}
	}
	return strings.Join(shown, " ")
}
