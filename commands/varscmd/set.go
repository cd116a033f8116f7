package varscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/commands/command"
	"golem/commands/ui"
	"golem/internal/bounded"
	"golem/internal/phrases"
	"golem/scrolls"
	"golem/scrolls/vartext"
)

const maxValueSize = 1 << 20

func (opts *options) set(ctx context.Context, env *command.Env) error {
	name := env.Args.Slice()[1]
	if !hclsyntax.ValidIdentifier(name) { // not quoted, since it may be NAME=VALUE
		return env.Usagef("NAME is a variable's name, like api_token; the value goes to standard input")
	}
	keys, err := opts.readKeys(env)
	if err != nil {
		return err
	}
	f, err := readVarFile(env.Args.First())
	if err != nil {
		return err
	}
	src, err := keys.textOf(f)
	if err != nil {
		return err
	}
	text, err := vartext.Parse(f.name, src)
	if err != nil {
		return errors.Join(err, phrases.WithHint(fmt.Sprintf("set %s: %s is no valid file of variables", name, f.name), "correct it first, or name another file"))
	}
	recipients, err := keys.recipientsOf(f)
	if err != nil {
		return err
	}
	value, err := readValue(ctx, env.UI.Stdin)
	if err != nil {
		return fmt.Errorf("set %s: %w", name, err)
	}
	if !text.Set(name, value) && f.isEncrypted() {
		return env.UI.PrintSentence(f.name + " is unchanged.")
	}
	src = text.Bytes()
	if err := scrolls.CheckVariableFile(f.name, src); err != nil { // the file may now be beyond the parser's limits
		return err
	}
	if err := f.save(src, recipients); err != nil {
		return err
	}
	return env.UI.WarnIfPrintFailed(env.UI.PrintSentence(describeSaved(f, recipients)))
}

// readValue reads a variable's text from a pipe or a file.
func readValue(ctx context.Context, in *os.File) (string, error) {
	if ui.IsTerminal(in) {
		return "", phrases.WithHint("standard input is a terminal, which would show the value", "pass it through a pipe or with < FILE, or use golem vars edit")
	}
	var raw []byte
	done := make(chan error, 1)
	go func() {
		var err error
		raw, err = bounded.ReadAll(in, maxValueSize)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		if errors.As(err, new(bounded.TooLargeError)) {
			return "", phrases.WithHint(fmt.Sprintf("the value is larger than %d MiB", maxValueSize>>20), "check that standard input is the right file")
		}
		if err != nil {
			return "", phrases.WrapWithHint(err, "pass the value through a pipe or with < FILE")
		}
		return valueOf(raw)
	}
}

// valueOf decodes raw as a variable file is decoded. One line loses its newline, as echo and most generators of passwords
// write one. Several lines keep theirs, since ssh refuses a private key without it.
func valueOf(raw []byte) (string, error) {
	decoded, err := scrolls.Decoded(raw)
	value := strings.ReplaceAll(string(decoded), "\r\n", "\n")
	if line, rest, _ := strings.Cut(value, "\n"); rest == "" {
		value = line
	}
	switch {
	case err != nil || !scrolls.Spellable(value):
		return "", phrases.WithHint("the value is not UTF-8 text in Unicode's normal form C", "pipe it through base64 -w0, and use base64decode() in the scroll")
	case value == "": // the program that writes the value may have failed
		return "", phrases.WithHint("the value on standard input is empty", "check the program that writes it; golem vars edit can set an empty text")
	}
	return value, nil
}
