package scrolls

import (
	"fmt"
	"slices"

	"golem/internal/hcltext"
	"golem/scrolls/shellwords"
)

// warnOfShellWords warns of each command of g that is a list, and has a word that only a shell understands.
func (r *glyphReader) warnOfShellWords(g *Glyph, kind *kindInfo) {
	for _, w := range g.attrRanges {
		list, isList := g.Attrs[w.attr].([]any)
		if spec := kind.attrs[w.attr]; isList && spec != nil && spec.Argv {
			r.warnOfShellWord(g, spec, list, g.sourceRange(w))
		}
	}
}

func (r *glyphReader) warnOfShellWord(g *Glyph, spec *Attr, list []any, place Place) {
	argv, isSecret := make([]string, len(list)), slices.Contains(g.Secret, spec.Name)
	for i, element := range list {
		argv[i], _ = element.(string)
	}
	at, isCertain := shellwords.Find(argv, func(word string) bool { return isSecret && (g.HasSecret(word) || !shellwords.IsOperator(word)) })
	if at < 0 {
		return
	}
	line := `"…"`
	if !isSecret {
		line = hcltext.Quote(shellwords.AsLine(argv))
	}
	if !spec.OrString {
		line = `["sh", "-c", ` + line + "]"
	}
	r.log.warnOf(Mistake{
		At: place, Summary: "List has a shell's word", Cure: spec.Name + " = " + line,
		What: fmt.Sprintf("no shell reads a list, so the program gets %q as it is", argv[at]),
	}, isCertain, origin{module: r.exprs.module, at: place})
}
