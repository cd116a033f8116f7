package help

import (
	"slices"

	"github.com/urfave/cli/v3"
)

// About is the description in golem's own help, wrapped for a terminal.
const About = `A scroll is an HCL file, or a directory of them, that says what a host
should have: files, packages, services, users. golem shows a plan, applies
it, and keeps each original for the undo. To begin: golem explain tutorial`

// groupsTemplate replaces urfave/cli's list of commands, which can only sort groups alphabetically.
const groupsTemplate = "{{range .CommandGroups}}\n\n{{.Heading}}:{{range .Commands}}\n   {{printf \"%-10s\" .Name}}  {{.Usage}}{{end}}{{end}}"

// shortHelpTemplate ends the short help.
const shortHelpTemplate = "{{if .IsShort}}\ngolem help COMMAND explains one command.\ngolem help --all lists all commands and options.\n{{end}}"

// Shorten limits the help of the root command to the daily commands and flags. Call it after AddExamples.
func Shorten(root *cli.Command) { root.Metadata["isShort"] = true }

// IsShort reports whether the command was passed to Shorten.
func (d templateCommand) IsShort() bool { return d.Metadata["isShort"] == true }

type commandGroup struct {
	Heading  string
	Commands []*cli.Command
}

// CommandGroups groups the visible commands by task, most used first. The last group holds all remaining commands.
func (d templateCommand) CommandGroups() []commandGroup {
	rest := d.VisibleCommands()
	take := func(heading string, names ...string) commandGroup {
		group := commandGroup{Heading: heading}
		for _, name := range names {
			if i := slices.IndexFunc(rest, func(c *cli.Command) bool { return c.Name == name }); i >= 0 {
				group.Commands = append(group.Commands, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		return group
	}
	daily := take("DAILY COMMANDS", "plan", "apply", "status", "rollback", "upgrade")
	if d.IsShort() {
		return []commandGroup{daily, take("MORE COMMANDS", "new", "explain", "destroy", "history")}
	}
	groups := []commandGroup{
		daily,
		take("COMMANDS FOR MANY HOSTS", "hosts", "exec"),
		take("COMMANDS TO WRITE A SCROLL", "new", "add", "adopt", "explain", "validate", "test", "fmt", "console", "vars"),
		take("COMMANDS TO UNDO AND TO STAY SAFE", "destroy", "try", "pause", "resume", "confirm", "recover", "backups", "restic"),
		take("COMMANDS TO INSPECT", "history", "show", "check", "output", "secret", "graph", "report", "notify", "state"),
	}
	return append(groups, commandGroup{"OTHER COMMANDS", rest})
}
