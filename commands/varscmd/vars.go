// Package varscmd implements golem vars, which edits encrypted files of variables (docs/design/secrets.md).
//
// edit.go, show.go, set.go, merge.go and rekey.go each have one command, and check.go has rekey --check. file.go reads and
// replaces a file, keys.go finds its recipients, and editor.go runs the user's editor on a copy in memory.
// merge_recipients.go decides who reads the result of a merge. Package vartext changes and merges the clear text.
package varscmd

import (
	"slices"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
)

type options struct{ force, check bool }

// fileArgs returns a Spec.CheckArgs like command.ExactArgs, which also rejects an empty argument.
func fileArgs(n int, message string) func(*command.Env) error {
	return func(env *command.Env) error {
		if env.Args.Len() == n && slices.Contains(env.Args.Slice(), "") {
			return env.Usagef("a name is empty; perhaps a variable in it is not set")
		}
		return command.ExactArgs(n, message)(env)
	}
}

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
			Flags: flags(), CheckArgs: fileArgs(1, "it needs one file, like secrets.auto.vars.hcl"),
			NoHost: true, Run: opts.edit,
		}, {
			Name: "show", Usage: "print an encrypted file in clear text", ArgsUsage: "FILE",
			Description: "Also serves as git's textconv, for a git diff in clear text. It needs your key in --identity or GOLEM_IDENTITY.",
			CheckArgs:   fileArgs(1, "it needs one file, like secrets.auto.vars.hcl"),
			NoHost:      true, Run: opts.show,
		}, {
			Name: "set", Usage: "set one variable to the text on standard input", ArgsUsage: "FILE NAME",
			Description: "Keeps the other variables and the comments, and creates the file if needed. " +
				"A text of one line loses its final newline; a longer text keeps it.\n\n" + recipients,
			Flags: flags(), CheckArgs: fileArgs(2, "it needs a file and a variable's name, and reads the value from standard input"),
			NoHost: true, Run: opts.set,
		}, {
			Name: "merge", Usage: "merge two versions of such a file by variable, for git", ArgsUsage: "BASE OURS THEIRS",
			Description: "This is git's merge driver; golem explain secrets has the settings. It encrypts the result into OURS, " +
				"and never for a key that one side has removed. If both sides have changed a variable differently, it exits 1, " +
				"and golem vars edit shows both values.",
			CheckArgs: fileArgs(3, "it needs three files; for git, write golem vars merge %O %A %B"),
			NoHost:    true, Run: opts.merge,
		}, {
			Name: "rekey", Usage: "encrypt such files again, for today's recipients", ArgsUsage: "[PATH…]",
			Description: "A PATH is a file, or a directory to search; by default the current one. " +
				"If one of the files cannot be read, none is changed.\n\n" + recipients,
			Flags:  append(flags(), command.BoolFlag(&opts.check, "check", "change nothing, and exit 3 if a file has other recipients")),
			NoHost: true, Run: opts.rekey,
		}},
	}
}
