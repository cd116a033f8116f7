package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/docs"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

func (a *app) explainCommand() *cli.Command {
	return &cli.Command{
		Name: "explain", Usage: "explain a kind, a function, or a word of the language", ArgsUsage: "[WORD]",
		Description: "Without a WORD it lists the kinds.",
		Action:      a.explain,
	}
}

func (a *app) explain(_ context.Context, c *cli.Command) error {
	if !c.Args().Present() {
		return a.listKinds()
	}
	if c.Args().Len() > 1 {
		return misuse(c, "it takes one name, not %d", c.Args().Len())
	}
	text, err := explained(c.Args().First())
	if err != nil {
		return err
	}
	if width := columns(a.out); width > 0 {
		text = pageAt(text, max(width, 40))
	}
	return a.printer().Printf("%s", text)
}

// explained is the text on a kind, a word of the language, or a function.
func explained(name string) (string, error) {
	if reconcilers.KindOf(name) != nil {
		return page("kinds/" + name + ".md")
	}
	if heading := words()[name]; heading != "" {
		language, err := page("language.md")
		return section(language, heading), err
	}
	if text := scrolls.ExplainFunction(name); text != "" {
		return text, nil
	}
	known := slices.Concat(kindNames(), slices.Collect(maps.Keys(words())), scrolls.FunctionNames())
	return "", port.WithHint(fmt.Sprintf("explain: there is no kind %q", name), meant(name, known, "golem explain lists the kinds there are"))
}

// words are those of the language that explain knows beside the kinds, each with the heading that it stands under in
// docs/language.md.
func words() map[string]string {
	return map[string]string{
		"scroll": "Scrolls and leaves", "leaf": "Scrolls and leaves", "needs": "Scrolls and leaves", "module": "Modules", "source": "Modules",
		"name": "The top", "locals": "The top", "output": "Modules",
		"glyph": "Glyphs", "ensure": "Glyphs", "for_each": "Glyphs", "when": "Glyphs", "protect": "Glyphs", "on_undeclare": "Glyphs", "moved_from": "Glyphs",
		"adopt": "Adopt blocks", "validate": "Validate", "variable": "Variables", "host": "Host facts", "data": "Data",
		"functions": "Functions", "policy": "Policy", "retry": "Policy", "check": "Checks",
	}
}

// page is one of the pages in docs, without the comments that are for its tests.
func page(name string) (string, error) {
	text, err := docs.Files.ReadFile(name)
	if err != nil {
		return "", fmt.Errorf("explain: %w", err)
	}
	return strings.TrimLeft(madeMark().ReplaceAllString(string(text), ""), "\n"), nil
}

// madeMark is a comment that says how a part of a page was made.
var madeMark = pattern.Of(`(?m)^<!-- (Made from .*|/?functions) -->\n`)

// section is the part of a page under a heading, with the headings below it.
func section(page, heading string) string {
	_, text, _ := strings.Cut(page, "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	return "# " + heading + "\n" + strings.TrimRight(text, "\n") + "\n"
}

// listKinds says of each kind what it is, in its first sentence.
func (a *app) listKinds() error {
	width := len(slices.MaxFunc(kindNames(), func(a, b string) int { return len(a) - len(b) }))
	beside := 0 // no limit
	if wide := columns(a.out); wide > 0 {
		beside = max(wide-width-2, 20)
	}
	out := a.printer()
	for _, kind := range reconcilers.All {
		lines := plan.Wrap(gist(kind)+".", beside)
		if err := out.Printf("%-*s  %s\n", width, kind.Name, strings.Join(lines, "\n"+strings.Repeat(" ", width+2))); err != nil {
			return err
		}
	}
	text := "golem explain KIND explains one of these. It also knows functions, like upper, and the words of the language: " +
		strings.Join(slices.Sorted(maps.Keys(words())), ", ") + "."
	return out.Printf("\n%s\n", strings.Join(plan.Wrap(text, columns(a.out)), "\n"))
}

// gist is the first sentence about a kind, without its stop.
func gist(kind *port.Kind) string {
	first, _, _ := strings.Cut(kind.Doc, ". ")
	return strings.TrimSuffix(strings.ReplaceAll(first, "`", ""), ".")
}
