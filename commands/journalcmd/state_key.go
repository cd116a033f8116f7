package journalcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/internal/phrases"
	"golem/state"
)

// keyCommand defines golem state key. Its subcommands need neither a journal nor the journal's lock.
func (opts *stateOptions) keyCommand() *command.Spec {
	return &command.Spec{
		Name: "key", Usage: "export or import the key for generated secrets",
		Subcommands: []*command.Spec{
			{
				Name: "export", Usage: "print the key for generated secrets",
				CheckArgs: command.NoArgs, ReadOnly: true, SingleHost: true, Prepare: prepareKeyExport, Run: exportKey,
				Description: "Every generated secret of this host can be derived from it: encrypt it.\nIt is not printed to a terminal.",
			},
			{
				Name: "import", Usage: "use another key for generated secrets", ArgsUsage: "FILE",
				CheckArgs:  command.ExactArgs(1, "it needs a file that golem state key export or golem state backup wrote"),
				SingleHost: true, Run: opts.importKey, RunRemote: importKeyRemote,
				Flags: []cli.Flag{command.AutoApproveFlag(&opts.autoApprove, "replace a key that is in use without asking")},
				Description: "FILE is an exported key, or a backup of a journal. - is standard input.\n" +
					"With --on, FILE is on this machine. The replaced key is kept.",
			},
		},
	}
}

func prepareKeyExport(env *command.Env) error {
	if term.IsTerminal(int(env.UI.Stdout.Fd())) {
		return env.Usagef("it prints a secret, and standard output is a terminal; pipe it into age, or redirect it")
	}
	return nil
}

func exportKey(_ context.Context, env *command.Env) error {
	key, err := state.ReadKeyFile(env.JournalPath)
	if err == nil && key == nil {
		key, err = appliedKey(env)
	}
	if err != nil {
		return err
	}
	if key == nil {
		return phrases.WithHint("export the key for secrets: this host has none yet", `apply a scroll with a data "secret" block first`)
	}
	_, err = fmt.Fprintln(env.UI.Stdout, key.Hex())
	return err
}

func appliedKey(env *command.Env) (state.SecretKey, error) {
	r, err := env.OpenForeignReader()
	if err != nil {
		return nil, err
	}
	key, err := r.AppliedSecretKey()
	return key, errors.Join(err, r.Close())
}

// readKeyArgument returns the key in the file that the command line names.
func readKeyArgument(env *command.Env) (state.SecretKey, error) {
	name := env.Args.First()
	switch {
	case env.Job != nil:
		return state.ExtractSecretKey(name, env.Job.Input)
	case name == "-" && term.IsTerminal(int(env.UI.Stdin.Fd())):
		return nil, env.Usagef("- reads the key from standard input, and that is a terminal; redirect it, or name a file")
	case name == "-":
		return state.ExtractSecretKey("standard input", env.UI.Stdin)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read the key for secrets: %w", err)
	}
	defer f.Close()
	return state.ExtractSecretKey(name, f)
}

// importKeyRemote sends only the key to the host, as the command's input, and lets the host ask at the user's terminal.
func importKeyRemote(ctx context.Context, env *command.Env) error {
	f, err := remote.NewFleet(ctx, env, load.New(env), remote.NoScroll)
	if err != nil {
		return err
	}
	key, err := readKeyArgument(env)
	if err != nil {
		return err
	}
	r, w, err := os.Pipe()
	if err == nil {
		defer r.Close()
		_, err = w.WriteString(key.Hex())
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return fmt.Errorf("send the key for secrets: %w", err)
	}
	f.Screen.Stdin = r
	return remote.ExitError(f.Try(ctx))
}

func (opts *stateOptions) importKey(ctx context.Context, env *command.Env) error {
	if !env.Host.Booted {
		return env.Usagef("it does not go with --root: every copy of the tree would have the same secrets")
	}
	if env.Host.ForImage {
		return env.Usagef("it does not go with --for-image: every copy of the image would have the same secrets")
	}
	key, err := readKeyArgument(env)
	if err != nil {
		return err
	}
	if current, err := state.ReadKeyFile(env.JournalPath); err == nil && bytes.Equal(current, key) { // a damaged file is replaced
		return env.UI.PrintSentence("Nothing to do: this host has that key already.")
	}
	applied, err := appliedKey(env)
	if err != nil {
		return err
	}
	var keptApplied string
	if applied != nil && !bytes.Equal(applied, key) {
		if err := opts.approveNewKey(ctx, env); err != nil {
			return err
		}
		if keptApplied, err = state.KeepReplacedKey(env.JournalPath, applied.Hex()+"\n"); err != nil { // it may have no key file
			return err
		}
	}
	kept, err := state.ReplaceKeyFile(env.JournalPath, key)
	if err != nil {
		return err
	}
	text := "Imported: the next apply derives its secrets from this key."
	if kept = cmp.Or(kept, keptApplied); kept != "" {
		text += " The replaced key is in " + kept + "."
	}
	return env.UI.PrintSentence(text)
}

// approveNewKey asks whether to replace a key that secrets were made from. If the key was piped in, it asks at /dev/tty.
func (opts *stateOptions) approveNewKey(ctx context.Context, env *command.Env) error {
	if opts.autoApprove {
		return nil
	}
	if !env.UI.CanAsk() && term.IsTerminal(int(env.UI.Stdout.Fd())) {
		if tty, err := os.Open("/dev/tty"); err == nil {
			defer tty.Close()
			env.UI.Stdin = tty
		}
	}
	if !env.UI.CanAsk() {
		return phrases.WithHint("import the key: this host's secrets were made from another one, and there is no terminal to ask for approval",
			"--auto-approve imports it anyway; the next apply then changes every generated secret")
	}
	yes, err := env.UI.Ask(ctx, "This host's secrets were made from another key. The next apply changes them all.\nImport the key?")
	if err == nil && !yes {
		return apply.ErrDeclined
	}
	return err
}
