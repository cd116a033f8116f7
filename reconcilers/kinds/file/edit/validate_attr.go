package edit

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var ValidateAttr = scrolls.Attr{
	Name: "validate", Type: cty.List(cty.String), Argv: true, OrString: true, TypeText: shell.TypeText, Exposed: scrolls.InArguments,
	Hint: `Write a shell line like "sshd -t -f %s", or a list like ["sshd", "-t", "-f", "%s"].`,
	Doc: "A command that checks the new file before golem puts it in place: a shell line, or a list of words. `%s` is the path of the " +
		"new file, beside the old one. If the command exits non-zero, the leaf fails and the file stays as it was. See " +
		"[the language](../language.md#validate).",
}

// ValidateCommand returns the words of a glyph's validate argument.
func ValidateCommand(a scrolls.Attrs) []string { return shell.Argv(a, ValidateAttr.Name) }

// ValidateLine returns a glyph's validate argument if it is a shell line, and otherwise "".
func ValidateLine(a scrolls.Attrs) string { return port.Str(a, ValidateAttr.Name) }

// CheckValidate returns the problems of a glyph's validate argument.
func CheckValidate(a scrolls.Attrs) []scrolls.Problem {
	if _, ok := a[ValidateAttr.Name]; !ok {
		return nil
	}
	const noFile = "Validation command does not name the new file"
	argv := ValidateCommand(a)
	wrong := func(summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "validate", Summary: summary, Detail: detail}}
	}
	switch {
	case len(argv) == 0 || argv[0] == "":
		return []scrolls.Problem{shell.Empty(ValidateAttr.Name)}
	case strings.Contains(strings.Join(argv, ""), "\x00"):
		return wrong("Command holds a NUL byte", "No word of a command can hold one.")
	case ValidateLine(a) != "":
		namesFile, problems := shell.CheckPlaceholders(ValidateAttr.Name, ValidateLine(a))
		if !namesFile {
			return wrong(noFile, `Write %s where the new file's path is to stand: "sshd -t -f %s".`)
		}
		return problems
	case strings.Contains(argv[0], host.CandidateWord):
		return wrong("Validation command has no program", `The first word is the program that looks at the file, like "sshd" in ["sshd", "-t", "-f", "%s"].`)
	case !slices.ContainsFunc(argv, func(word string) bool { return strings.Contains(word, host.CandidateWord) }):
		return wrong(noFile, `Write %s where the new file's path is to stand: ["sshd", "-t", "-f", "%s"].`)
	}
	return nil
}
