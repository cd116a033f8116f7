package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// This file warns of shell lines that may not do what they seem to.

// pipedDownload matches a download whose output a shell runs.
var pipedDownload = pattern.Of(`\b(curl|wget)\s(?:[^|;\n]|\\\n)*\|[\s\\]*(?:(?:sudo|env)\s+(?:-u \S+\s+|-\S+\s+)*)?(?:\w+=\S*\s+)*(?:\S*/)?(?:ba|da|k|z)?sh(?:\s|$|[;)])`)

// shellLineDoubts returns a warning for each download that is piped into a shell, and for each #! line without effect.
func shellLineDoubts(s *scrolls.Scroll) (all []Doubt) {
	add := func(about, g *scrolls.Glyph, attrs []scrolls.Attr) {
		for i := range attrs {
			if !attrs[i].Argv {
				continue
			}
			argv := shell.Argv(g.Attrs, attrs[i].Name)
			summary, detail := "Download is piped into a shell", describePipedDownload(argv)
			if detail == "" {
				summary, detail = "Shell line has a #! line", describeInterpreterLine(&attrs[i], g.Attrs)
			}
			if detail != "" {
				d := Doubt{Glyph: about}
				d.At, _ = g.Where(attrs[i].Name)
				d.Attr, d.Summary, d.Detail = attrs[i].Name, summary, detail
				all = append(all, d)
			}
		}
	}
	for _, d := range s.Data {
		add(nil, d.Glyph, dataKindOf(d).Attrs)
	}
	for _, leaf := range s.Leaves {
		for _, g := range leaf.Glyphs {
			if kind := port.KindOf(g.Kind); kind != nil {
				add(g, g, kind.Attrs)
			}
		}
		for _, g := range leaf.Checks {
			if at := slices.IndexFunc(checks.Kinds, func(k scrolls.Kind) bool { return k.Name == g.Kind }); at >= 0 {
				add(nil, g, checks.Kinds[at].Attrs)
			}
		}
	}
	return all
}

// describePipedDownload returns the warning for a command that pipes a download into a shell, or "".
func describePipedDownload(argv []string) string {
	text := strings.Join(argv, " ")
	found := pipedDownload().FindStringSubmatch(text)
	if found == nil || strings.Contains(text, "pipefail") {
		return ""
	}
	return fmt.Sprintf("A pipe has the exit code of its last program, so this command succeeds even if %s fails. "+
		"Declare the script as a file with source and sha256, and run that file.", found[1])
}

// describeInterpreterLine returns the warning for a list that gives sh a text whose #! line names another program, or "".
func describeInterpreterLine(attr *scrolls.Attr, a scrolls.Attrs) string {
	argv := shell.Argv(a, attr.Name)
	if givesShAText := len(argv) == 3 && argv[0] == "sh"; !givesShAText {
		return ""
	}
	_, isString := a[attr.Name].(string)
	mayObeyLine := isString || (attr.OrString && !attr.LiteralList)
	if mayObeyLine && shell.Program(argv) != "sh" {
		return ""
	}
	interpreter := shell.Interpreter(argv[2])
	if interpreter == nil || slices.Contains([]string{"sh", "dash"}, path.Base(interpreter[0])) {
		return ""
	}
	const problem = "sh runs this text, and takes its #! line for a comment."
	if attr.OrString {
		return problem + " Write the text itself, without the list."
	}
	return problem + ` Put the program into a file with mode = "0755", and run that file.`
}
