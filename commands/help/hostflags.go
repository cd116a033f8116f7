package help

import (
	"io"
	"slices"

	"github.com/urfave/cli/v3"
)

// hostFlags are the flags for remote hosts. Every command accepts them, so that a shell alias can include them.
var hostFlags = []string{"on", "inventory", "sudo", "parallel"}

// supportedHostFlags lists the hostFlags that each command uses. A command without an entry uses all of them.
func supportedHostFlags() map[string][]string {
	return map[string][]string{
		"golem add": nil, "golem fmt": nil, "golem explain": nil, "golem schema": nil, "golem report": nil, "golem completion": nil, "golem version": nil,
		"golem vars": nil, "golem vars edit": nil, "golem vars show": nil, "golem vars set": nil, "golem vars merge": nil, "golem vars rekey": nil,
		"golem hosts":    {"on", "inventory"},
		"golem lsp":      {"inventory"},
		"golem test":     {"inventory"},
		"golem validate": {"on", "inventory"},
		"golem new":      {"on", "inventory", "sudo"},
		"golem try":      {"on", "inventory", "sudo"},
		"golem console":  {"on", "inventory", "sudo"},
	}
}

// relevantFlags filters out the hostFlags that a command ignores. Pass the command's full name, like "golem fmt".
func relevantFlags(command string, flags []cli.Flag) []cli.Flag {
	own, limited := supportedHostFlags()[command]
	return slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool {
		return limited && slices.Contains(hostFlags, f.Names()[0]) && !slices.Contains(own, f.Names()[0])
	})
}

// Print prints --help like urfave/cli, but groups the flags, and omits those that the command ignores.
func Print(w io.Writer, template string, data any) {
	template = withFlagGroups(withExamples(template))
	if c, ok := data.(*cli.Command); ok {
		data = templateCommand{c}
	}
	cli.DefaultPrintHelp(w, template, data)
}

// A templateCommand wraps a command to add the methods that the help templates call.
type templateCommand struct{ *cli.Command }
