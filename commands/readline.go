package commands

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"golem/commands/internal/display"
)

// lineReader returns what reads the next line. Where a person types, the line can be edited, and the arrow keys bring
// back earlier ones.
func (a *app) lineReader(asks bool) func(ctx context.Context, prompt string) (string, error) {
	if !asks || os.Getenv("TERM") == "dumb" {
		lines := bufio.NewReader(a.stdin)
		return func(ctx context.Context, prompt string) (string, error) {
			if asks {
				if _, err := fmt.Fprint(a.out, prompt); err != nil {
					return "", fmt.Errorf("ask: %w", err)
				}
			}
			return readLine(ctx, lines)
		}
	}
	keys := &keyboard{File: a.stdin}
	editor := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keys, a.out}, "")
	return func(ctx context.Context, prompt string) (string, error) { return a.edited(ctx, editor, keys, prompt) }
}

// edited reads one line. The terminal is changed only while that lasts.
func (a *app) edited(ctx context.Context, editor *term.Terminal, keys *keyboard, prompt string) (string, error) {
	was, err := term.MakeRaw(int(a.stdin.Fd()))
	if err != nil {
		return "", fmt.Errorf("prepare the terminal: %w", err)
	}
	if err := editor.SetSize(display.TerminalSize(a.out)); err != nil {
		return "", errors.Join(err, term.Restore(int(a.stdin.Fd()), was))
	}
	editor.SetPrompt(prompt)
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := editor.ReadLine()
		read <- result{line + "\n", err}
	}()
	var got result
	select {
	case got = <-read:
	case <-ctx.Done():
		got.err = ctx.Err()
	}
	if err := term.Restore(int(a.stdin.Fd()), was); err != nil {
		return "", fmt.Errorf("restore the terminal: %w", err)
	}
	if got.err != nil {
		fmt.Fprintln(a.out)
	}
	if errors.Is(got.err, io.EOF) && keys.interrupted {
		got.err = context.Canceled
	}
	if errors.Is(got.err, term.ErrPasteIndicator) {
		got.err = nil
	}
	return got.line, got.err
}

// A keyboard notes whether Ctrl-C was typed. While a line is edited that is no signal, and the editor takes it for the
// end of the input.
type keyboard struct {
	*os.File
	interrupted bool
}

func (k *keyboard) Read(p []byte) (int, error) {
	n, err := k.File.Read(p)
	k.interrupted = k.interrupted || bytes.IndexByte(p[:n], 3) >= 0
	return n, err
}
