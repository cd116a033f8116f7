package varscmd

import (
	"context"
	"fmt"

	"golem/commands/command"
)

// show prints a file's clear text. It accepts any name, and a file that is not encrypted, because git passes temporary
// copies of all versions to its textconv.
func (opts *options) show(_ context.Context, env *command.Env) error {
	keys, err := opts.readKeys(env)
	if err != nil {
		return err
	}
	f, err := readExistingFile(env.Args.First())
	if err != nil {
		return err
	}
	text, err := keys.textOf(f)
	if err != nil {
		return err
	}
	if _, err := env.UI.Stdout.Write(text); err != nil {
		return fmt.Errorf("print %s: %w", f.name, err)
	}
	return nil
}
