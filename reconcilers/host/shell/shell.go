// Package shell turns a shell line, the string form of a command, into the words that golem runs (docs/design/language.md).
package shell

import (
	"strings"

	"golem/scrolls"
)

// TypeText is the type of a command's argument in the manual.
const TypeText = "string or list of string"

// Words returns the command that runs a shell line. A text with a line break runs with -e. See also Interpreted.
func Words(line string) []string {
	if strings.Contains(line, "\n") {
		return []string{"sh", "-ec", line}
	}
	return []string{"sh", "-c", line}
}

// Argv returns the words of an argument that is a list or a shell line. A blank line has no words.
func Argv(a scrolls.Attrs, attr string) (words []string) {
	switch value := a[attr].(type) {
	case string:
		if strings.TrimSpace(value) != "" {
			return Words(value)
		}
	case []any:
		for _, element := range value {
			word, _ := element.(string)
			words = append(words, word)
		}
	}
	return words
}

// Empty returns the problem of a command without a program.
func Empty(attr string) scrolls.Problem {
	return scrolls.Problem{
		Attr: attr, Summary: "Command is empty",
		Detail: "Write a shell line, or a list whose first word is the program. Perhaps a variable in it is empty.",
	}
}

// Quote returns a text as one word of the shell.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
