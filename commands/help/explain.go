package help

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/commands/modules"
	"golem/docs"
	"golem/internal/pattern"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/othertools"
)

// Explain returns the documentation of one of golem's names, or of golem's equivalent for another tool's name. It returns
// "" for any other name.
func Explain(name string) (string, error) {
	text, err := explainOwnName(name)
	other, isOfOtherTool := othertools.Find(name)
	switch {
	case err != nil:
		return "", err
	case text == "" && isOfOtherTool:
		text, err = explainOwnName(other.Topic)
		return fmt.Sprintf("golem has no kind %q. %s\n\n%s", name, strings.TrimSpace(other.Hint+"\n"+other.Example()), text), err
	case text == "":
		return explainOwnName(name[strings.LastIndexByte(name, '.')+1:]) // like ansible.builtin.file
	case isOfOtherTool:
		return fmt.Sprintf("%s\ngolem has no kind %q. %s\n", text, name, other.Hint), nil
	}
	return text, nil
}

// explainOwnName returns the documentation of a kind, keyword, topic, module or function, or "".
func explainOwnName(name string) (string, error) {
	if port.KindOf(name) != nil {
		page, err := Page("kinds/" + name + ".md")
		return withPointers(page), err
	}
	if heading := KeywordHeadings()[name]; heading != "" {
		language, err := Page("language.md")
		return withPointers(extractSection(language, heading)), err
	}
	if name == changelogTopic {
		return withPointers(withoutToolComments(docs.Changelog)), nil
	}
	if topic, ok := topics()[name]; ok {
		return topic.text()
	}
	all, err := modules.All()
	if i := slices.IndexFunc(all, func(m modules.Module) bool { return m.Name == name }); i >= 0 {
		return all[i].Readme + "\nThis is a module. To copy it beside your scroll: golem add " + name + "\n", nil
	}
	return scrolls.ExplainFunction(name), err
}

// KeywordHeadings maps each keyword that golem explain knows to its heading in docs/language.md.
func KeywordHeadings() map[string]string {
	return map[string]string{
		"scroll": "Scrolls and leaves", "leaf": "Scrolls and leaves", "needs": "Scrolls and leaves", "needed_by": "Scrolls and leaves",
		"module": "Modules", "source": "Modules",
		"name": "The top", "locals": "The top", "output": "Modules", "claims": "Claims and preconditions", "precondition": "Claims and preconditions",
		"glyph": "Glyphs", "ensure": "Glyphs", "for_each": "Glyphs", "when": "Glyphs", "protect": "Glyphs", "on_undeclare": "Glyphs", "refuse": "Glyphs", "moved_from": "Glyphs",
		"adopt": "Adopt blocks", "validate": "Validate", "variable": "Variables", "host": "Host facts", "data": "Data",
		"functions": "Functions", "policy": "Policy", "retry": "Policy", "check": "Checks",
	}
}

// Page returns an embedded docs page, without the HTML comments for tests and generators.
func Page(name string) (string, error) {
	text, err := docs.Files.ReadFile(name)
	if err != nil {
		return "", fmt.Errorf("explain: %w", err)
	}
	return withoutToolComments(string(text)), nil
}

func withoutToolComments(page string) string {
	return strings.TrimLeft(toolCommentPattern().ReplaceAllString(page, ""), "\n")
}

// toolCommentPattern matches the HTML comments that mark generated or tested parts of a page.
var toolCommentPattern = pattern.Of(`(?m)^<!-- (Made from .*|/?functions|(run|file): .*) -->\n|<!-- (Test|script )\S+ --> ?`)

// extractSection returns the section of page under a second-level heading, including its subsections.
func extractSection(page, heading string) string {
	_, text, _ := strings.Cut(page, "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	return "# " + heading + "\n" + strings.TrimRight(text, "\n") + "\n"
}

// ListKinds prints each kind's summary, then the keywords, topics and modules that Explain accepts. Lines are wrapped
// to the given number of columns; 0 disables wrapping.
func ListKinds(out *plan.Printer, columns int) error {
	width := 0
	for _, kind := range port.Kinds() {
		width = max(width, len(kind.Name))
	}
	beside := 0 // width of the summary column; 0 means unlimited
	if columns > 0 {
		beside = max(columns-width-2, 20)
	}
	for _, kind := range port.Kinds() {
		lines := plan.Wrap(kindSummary(kind)+".", beside)
		if err := out.Printf("%-*s  %s\n", width, kind.Name, strings.Join(lines, "\n"+strings.Repeat(" ", width+2))); err != nil {
			return err
		}
	}
	all, err := modules.All()
	if err != nil {
		return err
	}
	var names []string
	for _, m := range all {
		names = append(names, m.Name)
	}
	text := "golem explain KIND explains one of these. It also knows functions, like upper, and the words of the language: " +
		strings.Join(slices.Sorted(maps.Keys(KeywordHeadings())), ", ") + ". Its topics are " + strings.Join(Topics(), ", ") +
		". The modules of golem add are " + strings.Join(names, ", ") +
		". For a module of Ansible or a type of Puppet, like ini_file or exec, it says what to write instead."
	return out.Printf("\n%s\n", strings.Join(plan.Wrap(text, columns), "\n"))
}

// kindSummary returns the first sentence of a kind's documentation, without the full stop.
func kindSummary(kind *port.Kind) string {
	first, _, _ := strings.Cut(kind.Doc, ". ")
	return strings.TrimSuffix(strings.ReplaceAll(first, "`", ""), ".")
}
