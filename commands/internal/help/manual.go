package help

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// Manual returns the manual pages of golem and its commands, by name.
func Manual(root *cli.Command, version string) map[string]string {
	return manual(root, "golem", version, nil)
}

// manual returns the page of a command, and of all beneath it. A subcommand of golem state is on its page.
func manual(c *cli.Command, name, version string, common []cli.Flag) map[string]string {
	pages := map[string]string{}
	if len(common) == 0 {
		common = c.VisibleFlags()
	}
	p := manPage{}
	p.macro("TH", strings.ToUpper(name), "1", "", "golem "+version, "golem")
	p.macro("SH", "NAME")
	p.text(name + ` \- ` + roff(c.Usage))
	p.macro("SH", "SYNOPSIS")
	p.synopsis(c, name)
	if c.Description != "" {
		p.macro("SH", "DESCRIPTION")
		p.paragraphs(c.Description)
	}
	subs := c.VisibleCommands()
	if len(subs) > 0 {
		p.macro("SH", "COMMANDS")
	}
	for _, sub := range subs {
		if name == "golem" {
			full := name + "-" + sub.Name
			for file, text := range manual(sub, full, version, common) {
				pages[file] = text
			}
			p.entry(`\fB`+roff(full)+`\fR(1)`, sub.Usage)
			continue
		}
		p.macro("SS", strings.ReplaceAll(name, "-", " ")+" "+strings.TrimSpace(sub.Name+" "+sub.ArgsUsage))
		p.paragraphs(strings.ToUpper(sub.Usage[:1]) + sub.Usage[1:] + ".\n" + sub.Description)
		p.flags(sub.VisibleFlags())
	}
	own := slices.DeleteFunc(c.VisibleFlags(), func(f cli.Flag) bool { return name != "golem" && slices.Contains(common, f) })
	if len(own) > 0 {
		p.macro("SH", "OPTIONS")
		p.flags(own)
	}
	if lines, ok := c.Metadata["examples"].([]string); ok {
		p.macro("SH", "EXAMPLES")
		p.macro("nf")
		for _, line := range lines {
			p.text(roff(line))
		}
		p.macro("fi")
	}
	p.macro("SH", "SEE ALSO")
	if name == "golem" {
		p.text(`\fBgolem explain\fR describes the language and each kind.`)
	} else {
		p.text(`\fBgolem\fR(1), which has the options of every command`)
	}
	pages[name] = p.String()
	return pages
}

// A manPage is a manual page as roff reads it.
type manPage struct{ strings.Builder }

func (p *manPage) text(line string) { p.WriteString(line + "\n") }

// macro writes a request with its arguments.
func (p *manPage) macro(name string, args ...string) {
	p.WriteString("." + name)
	for _, arg := range args {
		p.WriteString(` "` + strings.ReplaceAll(roff(arg), `"`, `\(dq`) + `"`)
	}
	p.WriteString("\n")
}

func (p *manPage) synopsis(c *cli.Command, name string) {
	what := "[options]"
	if len(c.VisibleCommands()) > 0 {
		what = "COMMAND [options]"
	}
	p.text(`\fB` + roff(strings.Replace(name, "-", " ", 1)) + `\fR ` + roff(strings.TrimSpace(what+" "+c.ArgsUsage)))
}

// paragraphs writes a text whose paragraphs are parted by empty lines.
func (p *manPage) paragraphs(text string) {
	for i, part := range strings.Split(strings.TrimSpace(text), "\n\n") {
		if i > 0 {
			p.macro("PP")
		}
		p.text(roff(part))
	}
}

func (p *manPage) entry(head, text string) {
	p.macro("TP")
	p.text(head)
	p.text(roff(text))
}

// flags lists options as --help does: a name, its value, and what it is for.
func (p *manPage) flags(flags []cli.Flag) {
	for _, f := range flags {
		if names := f.Names(); slices.Contains(names, "help") {
			continue
		}
		head, text, _ := strings.Cut(f.String(), "\t")
		p.entry(`\fB`+roff(strings.TrimSpace(head))+`\fR`, strings.TrimSpace(text))
	}
}

// roff is a text that no request, escape or hyphen is read from.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
