package help

import (
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// Manual returns the manual pages of golem and its commands, by name.
func Manual(root *cli.Command, version string) map[string]string {
	return buildManPages(root, "golem", version, nil)
}

// buildManPages returns the manual pages of c and its subcommands. Nested commands, like golem state list, are
// described on their parent's page.
func buildManPages(c *cli.Command, name, version string, common []cli.Flag) map[string]string {
	pages := map[string]string{}
	if len(common) == 0 {
		common = c.VisibleFlags()
	}
	p := manPage{}
	p.writeMacro("TH", strings.ToUpper(name), "1", "", "golem "+version, "golem")
	p.writeMacro("SH", "NAME")
	p.writeLine(name + ` \- ` + escapeRoff(c.Usage))
	p.writeMacro("SH", "SYNOPSIS")
	p.writeSynopsis(c, name)
	if c.Description != "" {
		p.writeMacro("SH", "DESCRIPTION")
		p.writeParagraphs(c.Description)
	}
	subs := c.VisibleCommands()
	if len(subs) > 0 {
		p.writeMacro("SH", "COMMANDS")
	}
	for _, sub := range subs {
		if name == "golem" {
			full := name + "-" + sub.Name
			maps.Copy(pages, buildManPages(sub, full, version, common))
			p.writeEntry(`\fB`+escapeRoff(full)+`\fR(1)`, sub.Usage)
			continue
		}
		p.writeMacro("SS", strings.ReplaceAll(name, "-", " ")+" "+strings.TrimSpace(sub.Name+" "+sub.ArgsUsage))
		p.writeParagraphs(strings.ToUpper(sub.Usage[:1]) + sub.Usage[1:] + ".\n" + sub.Description)
		p.writeFlags(sub.VisibleFlags())
	}
	own := slices.DeleteFunc(c.VisibleFlags(), func(f cli.Flag) bool { return name != "golem" && slices.Contains(common, f) })
	if len(own) > 0 {
		p.writeMacro("SH", "OPTIONS")
		p.writeFlags(own)
	}
	if lines, ok := c.Metadata["examples"].([]string); ok {
		p.writeMacro("SH", "EXAMPLES")
		p.writeMacro("nf")
		for _, line := range lines {
			p.writeLine(escapeRoff(line))
		}
		p.writeMacro("fi")
	}
	p.writeMacro("SH", "SEE ALSO")
	if name == "golem" {
		p.writeLine(`\fBgolem explain\fR describes the language and each kind.`)
	} else {
		p.writeLine(`\fBgolem\fR(1), which has the options of every command`)
	}
	pages[name] = p.String()
	return pages
}

// A manPage builds the roff source of a manual page.
type manPage struct{ strings.Builder }

func (p *manPage) writeLine(line string) { p.WriteString(line + "\n") }

// writeMacro writes a roff macro with quoted arguments.
func (p *manPage) writeMacro(name string, args ...string) {
	p.WriteString("." + name)
	for _, arg := range args {
		p.WriteString(` "` + strings.ReplaceAll(escapeRoff(arg), `"`, `\(dq`) + `"`)
	}
	p.WriteString("\n")
}

func (p *manPage) writeSynopsis(c *cli.Command, name string) {
	usage := "[options]"
	if len(c.VisibleCommands()) > 0 {
		usage = "COMMAND [options]"
	}
	p.writeLine(`\fB` + escapeRoff(strings.Replace(name, "-", " ", 1)) + `\fR ` + escapeRoff(strings.TrimSpace(usage+" "+c.ArgsUsage)))
}

// writeParagraphs writes text whose paragraphs are separated by blank lines.
func (p *manPage) writeParagraphs(text string) {
	for i, part := range strings.Split(strings.TrimSpace(text), "\n\n") {
		if i > 0 {
			p.writeMacro("PP")
		}
		p.writeLine(escapeRoff(part))
	}
}

func (p *manPage) writeEntry(head, text string) {
	p.writeMacro("TP")
	p.writeLine(head)
	p.writeLine(escapeRoff(text))
}

func (p *manPage) writeFlags(flags []cli.Flag) {
	for _, f := range flags {
		if names := f.Names(); slices.Contains(names, "help") {
			continue
		}
		head, text, _ := strings.Cut(f.String(), "\t")
		p.writeEntry(`\fB`+escapeRoff(strings.TrimSpace(head))+`\fR`, strings.TrimSpace(text))
	}
}

func escapeRoff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
	return strings.TrimPrefix(strings.ReplaceAll("\n"+text, "\n.", "\n\\&."), "\n") // a line that begins with a dot is a macro
}
