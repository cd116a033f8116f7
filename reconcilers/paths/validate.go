package paths

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
)

var validateAttr = scrolls.Attr{
	Name: "validate", Type: cty.List(cty.String), Exposed: scrolls.InArguments, Hint: `Write each word on its own: ["sshd", "-t", "-f", "%s"].`,
	Doc: "A command that checks the new file before golem puts it in place, each word on its own. `%s` is the path of the " +
		"new file, beside the old one. If the command exits non-zero, the leaf fails and the file stays as it was. See " +
		"[the language](../language.md#validate).",
}

// checkValidate says what is wrong with a validate command.
func checkValidate(a scrolls.Attrs) []scrolls.Problem {
	if _, ok := a["validate"]; !ok {
		return nil
	}
	argv := port.Strings(a, "validate")
	wrong := func(summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "validate", Summary: summary, Detail: detail}}
	}
	switch {
	case len(argv) == 0 || argv[0] == "":
		return wrong("Command is empty", "The first word is the program.")
	case strings.Contains(strings.Join(argv, ""), "\x00"):
		return wrong("Command holds a NUL byte", "No word of a command can hold one.")
	case strings.Contains(argv[0], host.CandidateWord):
		return wrong("Command is the new file", `The first word is the program that looks at the file, like "sshd" in ["sshd", "-t", "-f", "%s"].`)
	case !slices.ContainsFunc(argv, func(word string) bool { return strings.Contains(word, host.CandidateWord) }):
		return wrong("Command does not look at the new file", `Write %s where the new file's path is to stand: ["sshd", "-t", "-f", "%s"].`)
	}
	return nil
}

// tests returns the commands that have to accept the new file, each once. They come from all glyphs
// on the path, those of other lineages included.
func (t *turn) tests() []swap.Test {
	var tests []swap.Test
	add := func(key scrolls.Key, g *scrolls.Glyph) {
		argv := port.Strings(g.Attrs, "validate")
		if now := t.w.InForce(key); now != nil && now != g && len(argv)+len(port.Strings(now.Attrs, "validate")) > 0 && cid(now) == cid(g) {
			g = now // the scroll may name another command by now
			argv = port.Strings(g.Attrs, "validate")
		}
		if len(argv) == 0 {
			return
		}
		at := slices.IndexFunc(tests, func(known swap.Test) bool { return slices.Equal(known.Argv, argv) })
		if at < 0 {
			at = len(tests)
			tests = append(tests, swap.Test{Argv: argv, Quiet: t.secretNear(g)})
		}
		tests[at].Secret = tests[at].Secret || slices.Contains(g.Secret, "validate")
		tests[at].Keys = append(tests[at].Keys, key)
	}
	if t.base != nil {
		add(t.base.Key, t.base.Glyph)
	}
	for _, layer := range t.edits {
		add(layer.Key, layer.Glyph)
	}
	return tests
}

// tellTests names the commands in the plan: each with its own change, and those of glyphs that do not
// change with the first.
func (t *turn) tellTests(s *swap.Replacement) {
	if !s.Tested() || len(t.Changes) == 0 {
		return
	}
	told := map[string]bool{}
	say := func(c *port.Change, test swap.Test) {
		if text := test.Text(); !told[text] {
			told[text] = true
			c.Reason = strings.TrimPrefix(c.Reason+"; the new file has to pass: "+text, "; ")
		}
	}
	for _, g := range t.Set {
		for i := range t.Changes {
			for _, test := range s.Tests {
				if c := &t.Changes[i]; c.Key == g.Key && slices.Equal(test.Argv, port.Strings(g.Attrs, "validate")) {
					say(c, test)
				}
			}
		}
	}
	for _, test := range s.Tests {
		say(&t.Changes[0], test)
	}
}

// extension returns the end of a file name that says its type, like ".conf"; "" for none.
func extension(p string) string {
	_, name := host.Split(p)
	if ext := filepath.Ext(strings.TrimLeft(name, ".")); len(ext) > 1 && len(ext) < 32 {
		return ext
	}
	return ""
}
