package commands

import (
	"context"

	"github.com/urfave/cli/v3"

	"golem/commands/editors"
	"golem/commands/internal/help"
	"golem/scrolls"
)

func (a *app) lspCommand() *cli.Command {
	return &cli.Command{
		Name: "lsp", Usage: "answer an editor: completion, descriptions, and what is wrong",
		Description: "An editor starts it, and talks to it by the Language Server Protocol on standard\ninput and output.",
		Flags:       []cli.Flag{&cli.BoolFlag{Name: "stdio", Hidden: true, Usage: "as editors ask for it; there is no other way"}},
		Action:      withoutArgs(a.act((*session).serveEditor)),
	}
}

func (s *session) serveEditor(ctx context.Context) error {
	language, err := help.Page("language.md")
	if err != nil {
		return err
	}
	return editors.Serve(ctx, s.stdin, s.out, editors.Golem{
		Version: version, Language: language, Settings: s.hostPolicy(),
		Explains: func(word string) bool { return help.LanguageWords()[word] != "" },
		Load: func(ctx context.Context, scroll string) error {
			_, err := scrolls.Load(scroll, s.loadOptions(ctx))
			return err
		},
	})
}
