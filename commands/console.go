package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/urfave/cli/v3"

	"golem/scrolls"
)

func (a *app) consoleCommand() *cli.Command {
	return &cli.Command{
		Name: "console", Usage: "try expressions with a scroll's variables and locals", ArgsUsage: "[PATH]",
		Description: "Reads expressions and prints their values as HCL. An expression may continue over\nlines until its brackets are " +
			"closed. exit, quit or the end of the input ends it.",
		Action: a.act((*session).console),
	}
}

func (s *session) console(ctx context.Context) error {
	path, o, err := s.localScroll(ctx)
	if err != nil {
		return err
	}
	return s.consoleOn(ctx, path, o)
}

// consoleOn answers with the names of a scroll.
func (s *session) consoleOn(ctx context.Context, path string, o scrolls.Options) error {
	names, err := scrolls.OpenConsole(path, o)
	if errors.Is(err, scrolls.ErrNoScroll) && !s.Args().Present() {
		names, err = scrolls.OpenConsole("", o) // facts and functions are there without one
	}
	if err != nil {
		return err
	}
	return s.answer(ctx, names)
}

// answer evaluates what it reads, line by line. An expression goes on until its brackets are closed. After a
// mistake it goes on, but exits 1 unless a person types.
func (a *app) answer(ctx context.Context, names *scrolls.Console) error {
	asks := isatty.IsTerminal(a.stdin.Fd()) && isatty.IsTerminal(a.out.Fd())
	next := a.lineReader(asks)
	out := a.printer()
	failed := false
	text := ""
	for {
		line, err := next(ctx, map[bool]string{true: "> ", false: "… "}[text == ""])
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read expression: %w", err)
		}
		ended := err != nil
		if word := strings.TrimSpace(line); text == "" && (word == "exit" || word == "quit") {
			line, ended = "", true
		}
		if text += line; scrolls.Statement(text) {
			if !ended && !scrolls.Whole(text) {
				continue
			}
			value, err := names.Eval(text)
			if err != nil {
				a.print(err)
				failed = true
			} else if err := out.Printf("%s\n", printableLines(value)); err != nil {
				return err
			}
		}
		text = ""
		if !ended {
			continue
		}
		if !asks && failed {
			return exitCode(exitError)
		}
		return nil
	}
}
