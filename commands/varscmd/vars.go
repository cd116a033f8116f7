// Package varscmd implements golem vars, which edits encrypted files of variables (ADR 0233).
//
// edit.go and rekey.go have the two commands. file.go reads and replaces a file, keys.go finds its recipients, and
// editor.go runs the user's editor on a copy in memory.
package varscmd

import (
	"github.com/urfave/cli/v3"

	"golem/commands/command"
)

type options struct{ force bool }

// Command defines golem vars.
func Command() *command.Spec {
	var opts options
	flags := func() []cli.Flag {
		return []cli.Flag{command.BoolFlag(&opts.force, "force", "encrypt even if your key is not among the recipients")}
	}
	const recipients = "The recipients are in the nearest " + recipientsFile + ", beside the file or above it in the repository. " +
		"--identity names your own key."
	return &command.Spec{
		Name: "vars", Usage: "edit encrypted files of variables, and change who reads them",
		Subcommands: []*command.Spec{{
			Name: "edit", Usage: "edit an encrypted file of variables, or create it", ArgsUsage: "FILE",
			Description: "Opens a copy in memory with $VISUAL or $EDITOR, checks the text, and encrypts it with age. " +
				"It also encrypts a file that is still in clear text.\n\n" + recipients,
			Flags: flags(), CheckArgs: command.ExactArgs(1, "it needs one file, like secrets.auto.vars.hcl"),
			NoHost: true, Run: opts.edit,
		}, {
			Name: "rekey", Usage: "encrypt such files again, for today's recipients", ArgsUsage: "[PATH…]",
			Description: "A PATH is a file, or a directory to search; by default the current one. " +
				"If one of the files cannot be read, none is changed.\n\n" + recipients,
			Flags: flags(), NoHost: true, Run: opts.rekey,
		}},
	}
}
