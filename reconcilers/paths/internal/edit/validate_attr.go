package edit

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var ValidateAttr = scrolls.Attr{
	Name: "validate", Type: cty.List(cty.String), Exposed: scrolls.InArguments, Hint: `Write each word on its own: ["sshd", "-t", "-f", "%s"].`,
	Doc: "A command that checks the new file before golem puts it in place, each word on its own. `%s` is the path of the " +
		"new file, beside the old one. If the command exits non-zero, the leaf fails and the file stays as it was. See " +
		"[the language](../language.md#validate).",
}

// ValidateCommand returns the words of a glyph's validate argument.
func ValidateCommand(a scrolls.Attrs) []string { return port.Strings(a, ValidateAttr.Name) }

// CheckValidate returns the problems of a glyph's validate argument.
func CheckValidate(a scrolls.Attrs) []scrolls.Problem {
	if _, ok := a[ValidateAttr.Name]; !ok {
		return nil
	}
	argv := ValidateCommand(a)
	wrong := func(summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "validate", Summary: summary, Detail: detail}}
	}
	switch {
	case len(argv) == 0 || argv[0] == "":
		return wrong("Command is empty", "The first word is the program.")
	case strings.Contains(strings.Join(argv, ""), "\x00"):
		return wrong("Command holds a NUL byte", "No word of a command can hold one.")
	case strings.Contains(argv[0], host.CandidateWord):
		return wrong("Validation command has no program", `The first word is the program that looks at the file, like "sshd" in ["sshd", "-t", "-f", "%s"].`)
	case !slices.ContainsFunc(argv, func(word string) bool { return strings.Contains(word, host.CandidateWord) }):
		return wrong("Validation command does not name the new file", `Write %s where the new file's path is to stand: ["sshd", "-t", "-f", "%s"].`)
	}
	return nil
}
