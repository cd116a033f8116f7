package shell

import (
	"path"
	"slices"
	"strings"
)

var shells = []string{"sh", "ash", "dash", "bash", "ksh", "mksh", "zsh"}

// runFromFile is a script for sh that writes $0 to a file, and runs its arguments with that file. The file has a directory of its
// own, because Python imports from there first. sh runs no trap for EXIT after a SIGTERM, by which systemd stops a process.
const runFromFile = `dir=$(mktemp -d) || exit; trap 'rm -rf "$dir"' EXIT; trap 'rm -rf "$dir"; trap - TERM; kill $$' TERM; ` +
	`printf %s "$0" >"$dir/script" && "$@" "$dir/script"`

// Interpreter returns the words of the #! line with which a text begins, or nil.
func Interpreter(text string) []string {
	line, isScript := strings.CutPrefix(strings.TrimLeft(text, " \t\n"), "#!")
	line, _, hasMore := strings.Cut(line, "\n")
	words := strings.Fields(line)
	if !isScript || !hasMore || len(words) == 0 {
		return nil
	}
	if path.Base(words[0]) != "env" {
		return words
	}
	rest := words[1:]
	if len(rest) > 0 && rest[0] == "-S" {
		rest = rest[1:]
	}
	if len(rest) == 0 || strings.HasPrefix(rest[0], "-") || strings.Contains(rest[0], "=") {
		return words
	}
	return rest // golem searches PATH, as env does
}

func isShell(interpreter []string) bool { return slices.Contains(shells, path.Base(interpreter[0])) }

// interpreterOf returns the Interpreter of the text that a result of Words runs. For any other list, it returns nil.
func interpreterOf(argv []string) []string {
	if len(argv) != 3 || argv[0] != "sh" || argv[1] != "-ec" {
		return nil
	}
	return Interpreter(argv[2])
}

// Program returns the program that the host needs to run a command.
func Program(argv []string) string { return append(interpreterOf(argv), argv[0])[0] }

// Interpreted returns the command to start in place of a result of Words: a text with a #! line runs in that program, and a
// shell keeps -e. A glyph keeps the result of Words, so its content id does not depend on this.
func Interpreted(argv []string) []string {
	interpreter := interpreterOf(argv)
	switch {
	case interpreter == nil:
		return argv
	case isShell(interpreter):
		endsOptions := func(word string) bool { return word == "-" || word == "--" }
		return append(slices.DeleteFunc(interpreter, endsOptions), "-ec", argv[2])
	}
	return append([]string{"sh", "-c", runFromFile, strings.TrimLeft(argv[2], " \t\n")}, interpreter...)
}
