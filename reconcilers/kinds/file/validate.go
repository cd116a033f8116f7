package file

import (
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// tests returns the distinct validate commands of all glyphs on the path, including the glyphs of other scrolls.
func (t *turn) tests(r *redactor) []replace.Test {
	var tests []replace.Test
	add := func(key scrolls.Key, g *scrolls.Glyph) {
		argv, now := edit.ValidateCommand(g.Attrs), t.w.InForce(key)
		isRedeclared := now != nil && now != g
		if isRedeclared && len(argv)+len(edit.ValidateCommand(now.Attrs)) > 0 && cid(now) == cid(g) {
			g = now // use the declared glyph: the journal's copy is not updated if only the validate argument changes
			argv = edit.ValidateCommand(g.Attrs)
		}
		if len(argv) == 0 || (t.w.Host.IsAhead() && modulesteps.NeedsBoot(argv)) {
			return
		}
		line := edit.ValidateLine(g.Attrs)
		at := slices.IndexFunc(tests, func(known replace.Test) bool { return slices.Equal(known.Argv, argv) && known.Line == line })
		if at < 0 {
			at = len(tests)
			tests = append(tests, replace.Test{Argv: argv, Line: line, Quiet: r.secretNear(g)})
		}
		tests[at].Secret = tests[at].Secret || slices.Contains(g.Secret, "validate")
		tests[at].Keys = append(tests[at].Keys, key)
	}
	if t.base != nil {
		add(t.base.Key, t.base.Glyph)
	}
	if t.part != nil {
		add(t.part.Key, t.part.Glyph)
	}
	for _, layer := range t.edits {
		add(layer.Key, layer.Glyph)
	}
	if len(tests) > 0 { // a command that rejects the file may quote any of its lines
		t.w.Host.Secrets.AddText(r.lineFilter().HiddenLines(t.want.final.Data))
	}
	return tests
}

// requireValidators refuses a change whose validate command lacks its program.
func requireValidators(w *port.World, t *port.Turn) error {
	if len(t.Set) == 0 || !t.Replacement.Tested() {
		return nil
	}
	for _, test := range t.Replacement.Tests {
		if program := test.Argv[0]; !test.Secret && !strings.Contains(program, host.CandidateWord) {
			if err := programs.Require(w, t, "validate", program); err != nil {
				return err
			}
		}
	}
	return nil
}

// describeTests mentions each validate command in the plan, beside its glyph's change. The commands of unchanged glyphs are
// listed with the first change.
func (t *turn) describeTests(s *replace.Replacement) {
	if !s.Tested() || len(t.Changes) == 0 {
		return
	}
	described := map[string]bool{}
	say := func(c *port.Change, test replace.Test) {
		if text := test.Text(); !described[text] {
			described[text] = true
			c.AddNote("the new file has to pass: " + text)
		}
	}
	for _, g := range t.Set {
		for i := range t.Changes {
			for _, test := range s.Tests {
				if c := &t.Changes[i]; c.Key == g.Key && slices.Equal(test.Argv, edit.ValidateCommand(g.Attrs)) {
					say(c, test)
				}
			}
		}
	}
	for _, test := range s.Tests {
		say(&t.Changes[0], test)
	}
}

// extension returns a file name's extension, like ".conf", or "".
func extension(p string) string {
	_, name := host.Split(p)
	if ext := filepath.Ext(strings.TrimLeft(name, ".")); len(ext) > 1 && len(ext) < 32 {
		return ext
	}
	return ""
}
